/**
 * Generates valid and damaged requests for fuzzing a broker, for every supported API and version. The requests name
 * existing topics and groups, so that they get past the broker's first checks. For a given request, `expectationOf`
 * tells whether the broker must answer it.
 */
import { handlers } from '@odradek/broker';
import {
  MalformedFrame,
  ZERO_UUID,
  decode,
  decodeRequestHeader,
  encodeRequest,
  type Message,
  type Uuid,
} from '@odradek/protocol';
import { arbitraryBody, damaged, type Randomness } from '@odradek/protocol/testing';
import { damagedBatch, validBatch, type BatchTools } from './batches.ts';

export const TOPICS = ['fuzz-0', 'fuzz-1', 'fuzz-compacted'] as const;
const GROUPS = ['group-0', 'group-1', 'group-2'] as const;
const MEMBERS = ['', 'member-0', 'member-1'] as const;
const KEYS = [
  'retention.ms',
  'cleanup.policy',
  'segment.bytes',
  'max.message.bytes',
  'nothing',
] as const;

const LENGTH_BYTES = 4;
const TEMPLATES_PER_VERSION = 20;

export interface ExistingNames {
  /** The ids of the existing topics. */
  readonly topicIds: readonly Uuid[];
  readonly tools: BatchTools;
}

/** An endless sequence of requests, without their length prefix. */
export class Requests {
  readonly #randomness: Randomness;
  readonly #templates: readonly Uint8Array[];

  constructor(randomness: Randomness, existing: ExistingNames) {
    this.#randomness = randomness;
    const templates: Uint8Array[] = [];
    for (const { request, versions } of handlers) {
      for (let version = versions[0]; version <= versions[1]; version++) {
        for (let n = 0; n < TEMPLATES_PER_VERSION; n++)
          templates.push(template(request, version, randomness, existing));
      }
    }
    this.#templates = templates;
  }

  next(): Uint8Array {
    const randomness = this.#randomness;
    const bytes = randomness.pick(this.#templates);
    if (randomness.oneIn(3)) return bytes.slice();
    if (randomness.oneIn(10)) {
      // Combines the start of one request with the end of another.
      const other = randomness.pick(this.#templates);
      return Buffer.concat([
        bytes.subarray(0, randomness.below(bytes.length)),
        other.subarray(randomness.below(other.length)),
      ]);
    }
    return damaged(bytes, randomness);
  }
}

const template = (
  request: Message,
  version: number,
  randomness: Randomness,
  existing: ExistingNames,
): Uint8Array => {
  for (;;) {
    const body = withExistingNames(
      arbitraryBody(request, version, randomness),
      '',
      randomness,
      existing,
    );
    const identity = {
      correlationId: randomness.uint32() | 0,
      clientId: randomness.pick([null, 'fuzz']),
    };
    const bytes = Buffer.concat(encodeRequest(request, version, identity, body as never)).subarray(
      LENGTH_BYTES,
    );
    return new Uint8Array(bytes);
  }
};

/**
 * Replaces values in a request body with names and numbers that exist in the broker, such as topics and partitions. The
 * name of a field determines its new value.
 */
const withExistingNames = (
  value: unknown,
  field: string,
  randomness: Randomness,
  existing: ExistingNames,
): unknown => {
  if (Array.isArray(value))
    return value.map((it) => withExistingNames(it, field, randomness, existing));
  if (value instanceof Uint8Array) {
    if (field !== 'records') return value;
    return randomness.oneIn(3)
      ? validBatch(randomness, existing.tools)
      : damagedBatch(randomness, existing.tools);
  }
  if (typeof value === 'object' && value !== null) {
    return Object.fromEntries(
      Object.entries(value).map(([name, it]) => [
        name,
        withExistingNames(it, name, randomness, existing),
      ]),
    );
  }
  if (randomness.oneIn(6)) return value;
  if (typeof value === 'string') return existingText(value, field, randomness, existing);
  if (typeof value === 'number') return plausibleNumber(value, field, randomness);
  return value;
};

const existingText = (
  value: string,
  field: string,
  randomness: Randomness,
  existing: ExistingNames,
): string => {
  if (/topicid/i.test(field))
    return randomness.oneIn(5) ? ZERO_UUID : randomness.pick(existing.topicIds);
  if (/group|coordinatorKeys|^key$/i.test(field)) return randomness.pick(GROUPS);
  if (/member/i.test(field)) return randomness.pick(MEMBERS);
  if (/config|keys/i.test(field)) return randomness.pick(KEYS);
  if (/name|topic/i.test(field))
    return randomness.pick([...TOPICS, `new-${randomness.below(40)}`, ...KEYS]);
  if (/protocol/i.test(field)) return randomness.pick(['consumer', 'range']);
  if (field === 'value') return randomness.pick(['1000', 'compact', '1048576', '-1', value]);
  return value;
};

const plausibleNumber = (value: number, field: string, randomness: Randomness): number => {
  if (/maxWait/.test(field)) return randomness.below(4);
  if (/timeoutMs$/i.test(field)) return randomness.pick([0, 10, 6_000, 10_000]);
  if (/bytes$/i.test(field)) return randomness.pick([0, 1, 1_000, 1_000_000]);
  if (/partitions?(index|indexes|id)?$|^index$/i.test(field)) return randomness.below(3);
  if (/numPartitions|count/i.test(field)) return randomness.below(5);
  if (/replicationFactor/i.test(field)) return randomness.pick([1, -1]);
  if (/offset|timestamp/i.test(field)) return randomness.pick([-2, -1, 0, 1, 5, 1_000_000]);
  if (/acks/.test(field)) return randomness.pick([-1, 1, 0]);
  if (/replicaId|replicaState/.test(field)) return -1;
  if (/epoch|generation/i.test(field)) return randomness.pick([-1, 0, 1]);
  if (/type$|operation/i.test(field)) return randomness.pick([0, 1, 2, 3, 4]);
  if (/session/i.test(field)) return randomness.pick([0, -1, 1]);
  return value;
};

export interface Expectation {
  /** Undefined if the broker does not support the API or the version. */
  readonly apiKey: number | undefined;
  readonly apiVersion: number;
  readonly correlationId: number;
  /** A valid Produce with acks=0 gets no response. */
  readonly isSilent: boolean;
  /** The broker may delay the response until there are records or group members. */
  readonly mayWait: boolean;
}

const byKey = new Map(handlers.map((it) => [it.key, it]));
/** API key, version, correlation id. */
const FIXED_HEADER_BYTES = 8;
const PRODUCE = 0;
const JOIN_GROUP = 11;
const SYNC_GROUP = 14;

export const expectationOf = (bytes: Uint8Array): Expectation => {
  const isTooShort = bytes.length < FIXED_HEADER_BYTES;
  const head = new DataView(bytes.buffer, bytes.byteOffset);
  const apiKey = isTooShort ? -1 : head.getInt16(0);
  const apiVersion = isTooShort ? -1 : head.getInt16(2);
  const correlationId = isTooShort ? 0 : head.getInt32(4);
  const handler = byKey.get(apiKey);
  const isKnown =
    handler !== undefined && apiVersion >= handler.versions[0] && apiVersion <= handler.versions[1];
  const mayWait = isKnown && (handler.isLongPoll || apiKey === JOIN_GROUP || apiKey === SYNC_GROUP);
  const isSilent =
    isKnown && apiKey === PRODUCE && acksOf(handler.request, apiVersion, bytes) === 0;
  return { apiKey: isKnown ? apiKey : undefined, apiVersion, correlationId, isSilent, mayWait };
};

const acksOf = (request: Message, apiVersion: number, bytes: Uint8Array): number | undefined => {
  try {
    return (decode(request, apiVersion, decodeRequestHeader(bytes).body) as { acks: number }).acks;
  } catch (error) {
    if (error instanceof MalformedFrame) return undefined;
    throw error;
  }
};

export const responseOf = (apiKey: number): Message | undefined => byKey.get(apiKey)?.response;
