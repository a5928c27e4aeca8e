/**
 * Encodes an application's messages as Kafka records. The caller then either sends the records directly to a broker or
 * puts them in the outbox, a local store that keeps them until a remote broker has accepted them.
 */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { HeaderInput } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/utf8';
import { SchemaMismatch } from '../errors/client-errors.ts';
import type { ProducerRecord } from '../producer/producer-options.ts';
import { RECEIVED } from '../records/received-keys.ts';
import { topic as describeTopic } from './topic.ts';
import type { Topic } from './topic.ts';
import { withVersion } from './version-header.ts';

/** A message to send. */
export interface OutgoingMessage<K, V> {
  /**
   * Records with the same key go to the same partition. Records without a key all go to one partition until the
   * producer has sent a batch to it. The producer then picks another partition at random.
   */
  readonly key?: K | null;
  readonly value: V;
  /** An object of names and values, or a list if names repeat. Strings are sent as UTF-8. */
  readonly headers?: Readonly<Record<string, string | Uint8Array | null>> | readonly HeaderInput[];
  /** Milliseconds since 1970; now when left out. */
  readonly timestampMs?: number;
  /** The partition to write to; the key decides when left out. */
  readonly partition?: number;
}

export const MESSAGE_OPTIONS: OptionTable<OutgoingMessage<unknown, unknown>> = {
  key: 'any',
  value: 'any',
  headers: ['record', 'array'],
  timestampMs: 'number',
  partition: 'numeric',
  '*': RECEIVED,
};

/**
 * Encodes a message for a topic. If the topic was described with a schema, the message is validated first. A schema can
 * validate asynchronously, so the result may then be a promise. An invalid message causes `SchemaMismatch`.
 */
export function toRecord<K, V>(
  to: Topic<K, V, unknown, unknown> | string,
  message: OutgoingMessage<NoInfer<K>, NoInfer<V>>,
  atOnce?: true,
): ProducerRecord | Promise<ProducerRecord> {
  checkOptions('a message', message, MESSAGE_OPTIONS);
  const { key, value, headers, timestampMs, partition } = message;
  const { name, key: keys, value: values, tombstones, keep, version = 1 } = asTopic<K, V>(to);
  // For a key, null and undefined mean the same. For a value only null means a tombstone.
  if (value === null && !tombstones)
    throw new SchemaMismatch(
      `${name}: a null value deletes the key in a compacted topic: set \`tombstones: true\` if you want that`,
    );
  if (key == null && keep === 'latest')
    throw new SchemaMismatch(`${name} keeps the latest record of each key: give the message a key`);
  const record: { -readonly [Name in keyof ProducerRecord]: ProducerRecord[Name] } = {
    key: null,
    value: null,
  };
  if (version > 1 && value !== null)
    record.headers = withVersion(toHeaders(headers ?? []), version);
  else if (headers !== undefined) record.headers = toHeaders(headers);
  if (timestampMs !== undefined) record.timestampMs = timestampMs;
  if (partition !== undefined) record.partition = partition;
  const encodedKey = key == null ? null : keys.encode(key, atOnce);
  // If the value throws, nobody waits for the key.
  if (encodedKey instanceof Promise) encodedKey.catch(() => {});
  const encodedValue = value === null ? null : values.encode(value, atOnce);
  if (encodedKey instanceof Promise || encodedValue instanceof Promise)
    return Promise.all([encodedKey, encodedValue]).then((both) => ({
      ...record,
      key: both[0],
      value: both[1],
    }));
  record.key = encodedKey;
  record.value = encodedValue;
  return record;
}

/** A topic that is given by name has strings as keys and JSON as values, and allows tombstones. */
export const asTopic = <K, V>(
  of: Topic<K, V, unknown, unknown> | string,
): Topic<K, V, unknown, unknown> =>
  typeof of === 'string'
    ? (describeTopic(of, { tombstones: true }) as unknown as Topic<K, V, unknown, unknown>)
    : of;

function toHeaders(
  headers: Readonly<Record<string, string | Uint8Array | null>> | readonly HeaderInput[],
): readonly HeaderInput[] {
  const named: readonly { readonly key: string; readonly value?: unknown }[] = Array.isArray(
    headers,
  )
    ? (headers as readonly HeaderInput[])
    : Object.entries(headers).map(([key, value]) => ({ key, value: value as unknown }));
  return named.map(({ key, value = null }) => {
    if (value === null || value instanceof Uint8Array) return { key, value };
    if (typeof value === 'string') return { key, value: utf8Encode(value) };
    throw new SchemaMismatch(
      `the header ${JSON.stringify(key)} is of type ${typeof value}: use a string or a Uint8Array`,
    );
  });
}
