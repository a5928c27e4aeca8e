/** Lists and changes the quotas of clients (KIP-546). */
import {
  alterClientQuotasRequest,
  alterClientQuotasResponse,
  describeClientQuotasRequest,
  describeClientQuotasResponse,
} from '@odradek/protocol';
import { api } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { asController, check } from './asking.ts';

/** What a quota is for. Null is the default for all names that have no quota of their own. */
export interface QuotaEntity {
  readonly user?: string | null;
  readonly 'client-id'?: string | null;
  readonly ip?: string | null;
}

export interface Quotas {
  readonly entity: QuotaEntity;
  /** By Kafka's keys, such as `producer_byte_rate`. */
  readonly values: Readonly<Record<string, number>>;
}

const [EXACT, DEFAULT] = [0, 1];

const describeQuotasApi = /*@__PURE__*/ api(
  describeClientQuotasRequest,
  describeClientQuotasResponse,
);
const alterQuotasApi = /*@__PURE__*/ api(alterClientQuotasRequest, alterClientQuotasResponse);

/** Returns the quotas whose entity has these names. An empty filter selects all quotas. */
export async function listQuotas(
  cluster: Cluster,
  filter: QuotaEntity = {},
): Promise<readonly Quotas[]> {
  const answer = await cluster.askAny(describeQuotasApi, {
    components: partsOf(filter).map(([entityType, match]) => ({
      entityType,
      matchType: match === null ? DEFAULT : EXACT,
      match,
    })),
    strict: false,
  });
  check(answer.errorCode, { api: 'DescribeClientQuotas', detail: answer.errorMessage });
  return (answer.entries ?? []).map(({ entity, values }) => ({
    entity: Object.fromEntries(entity.map((it) => [it.entityType, it.entityName])),
    values: Object.fromEntries(values.map((it) => [it.key, it.value])),
  }));
}

/** Sets quotas of one entity. Null removes a quota. Other quotas of the entity stay. */
export const alterQuotas = (
  cluster: Cluster,
  entity: QuotaEntity,
  values: Readonly<Record<string, number | null>>,
): Promise<void> =>
  asController(cluster, async () => {
    const { entries } = await cluster.askController(alterQuotasApi, {
      entries: [
        {
          entity: partsOf(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
          ops: Object.entries(values).map(([key, value]) => ({
            key,
            value: value ?? 0,
            remove: value === null,
          })),
        },
      ],
      validateOnly: false,
    });
    for (const { errorCode, errorMessage } of entries)
      check(errorCode, { api: 'AlterClientQuotas', detail: errorMessage });
  });

const partsOf = (entity: QuotaEntity): readonly (readonly [type: string, name: string | null])[] =>
  Object.entries(entity);
