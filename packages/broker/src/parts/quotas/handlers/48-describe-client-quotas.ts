/** DescribeClientQuotas: returns the quotas that match a filter (KIP-546). */
import {
  ErrorCode,
  describeClientQuotasRequest,
  describeClientQuotasResponse,
} from '@odradek/protocol';
import { handler } from '../../../handlers/handler.ts';
import { parseQuotaFilter } from './quota-messages.ts';

export const describeClientQuotas = handler({
  name: 'DescribeClientQuotas',
  request: describeClientQuotasRequest,
  response: describeClientQuotasResponse,
  versions: [0, 1],
  handle({ image }, { components, strict }) {
    const filter = parseQuotaFilter(components, strict);
    if (!filter.ok)
      return { errorCode: filter.errorCode, errorMessage: filter.message, entries: null };
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      entries: image.quotas
        .entries()
        .filter(({ entity }) => filter.value(entity))
        .map(({ entity, values }) => ({
          entity: Object.entries(entity).map(([entityType, entityName]) => ({
            entityType,
            entityName,
          })),
          values: Object.entries(values).map(([key, value]) => ({ key, value })),
        })),
    };
  },
});
