/** The names of Kafka's quotas, such as `producer_byte_rate`, and the valid values of each quota. */
import type { QuotaEntity } from './entity.ts';

export type ClientQuotaKey =
  | 'producer_byte_rate'
  | 'consumer_byte_rate'
  | 'request_percentage'
  | 'controller_mutation_rate';
export type QuotaKey = ClientQuotaKey | 'connection_creation_rate';

interface Range {
  readonly isWhole: boolean;
  readonly max: number;
}

const LONG_MAX = 2 ** 63;
const INT_MAX = 2 ** 31 - 1;
const CLIENT_KEYS: Readonly<Record<ClientQuotaKey, Range>> = {
  producer_byte_rate: { isWhole: true, max: LONG_MAX },
  consumer_byte_rate: { isWhole: true, max: LONG_MAX },
  request_percentage: { isWhole: false, max: Number.MAX_VALUE },
  controller_mutation_rate: { isWhole: false, max: Number.MAX_VALUE },
};
const IP_KEYS = { connection_creation_rate: { isWhole: true, max: INT_MAX } };
/** Kafka accepts whole numbers that a client has calculated with a small error. */
const ROUNDING_ERROR_MAX = 1e-6;

/** The reason why the entity cannot have this quota; undefined for a valid one. */
export function quotaProblem(entity: QuotaEntity, key: string, value: number): string | undefined {
  const keys: Readonly<Record<string, Range>> = entity.ip === undefined ? CLIENT_KEYS : IP_KEYS;
  if (!Object.hasOwn(keys, key))
    return `${key} is not a quota of this entity: use ${Object.keys(keys).join(', ')}`;
  const { isWhole, max } = keys[key]!;
  if (!(value > 0)) return `${key} must be greater than 0`;
  if (value > max) return `${key} must be at most ${max}`;
  return isWhole && Math.abs(value - Math.round(value)) > ROUNDING_ERROR_MAX
    ? `${key} must be a whole number`
    : undefined;
}
