/**
 * AlterClientQuotas: sets and removes quotas (KIP-546). Each entry of the request changes the quotas of one entity,
 * such as a user. If an entry is invalid, the other entries still take effect.
 */
import { ErrorCode, alterClientQuotasRequest, alterClientQuotasResponse } from '@odradek/protocol';
import { type QuotaChange, alterQuotas } from '../change-quotas.ts';
import { handler } from '../../../handlers/handler.ts';
import { parseQuotaEntity } from './quota-messages.ts';

export const alterClientQuotas = handler({
  name: 'AlterClientQuotas',
  request: alterClientQuotasRequest,
  response: alterClientQuotasResponse,
  versions: [0, 1],
  notes:
    'Every broker forwards the request to the controller. The name of an ip entity must be an address: Apache Kafka also accepts host names.',
  async handle(broker, { entries, validateOnly }) {
    const changes: QuotaChange[] = [];
    const parsed = entries.map(({ entity, ops }) => {
      const read = parseQuotaEntity(entity);
      if (!read.ok) return { entity, result: read };
      const values = ops.map(({ key, value, remove }) => ({ key, value: remove ? null : value }));
      return { entity, index: changes.push({ entity: read.value, values }) - 1 };
    });
    const altered = await alterQuotas(broker, changes, validateOnly);
    return {
      entries: parsed.map(({ entity, index, result }) => {
        const decision = result ?? (altered.ok ? altered.value[index]! : altered);
        return {
          errorCode: decision.ok ? ErrorCode.NONE : decision.errorCode,
          errorMessage: decision.ok ? null : decision.message,
          entity,
        };
      }),
    };
  },
});
