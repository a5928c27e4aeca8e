/**
 * Decodes a record with the key decoder and the value decoder of its topic. The result is a promise only if one of the
 * decoders is asynchronous, for example because it validates against a schema.
 */
import type { Message, Topic } from '@odradek/client';
import { SchemaMismatch, messageOf } from '@odradek/client/client-errors';
import { asCreated } from '@odradek/client/created-at';
import { lifted, type Versioned } from '@odradek/client/versions';

export interface EncodedRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: Message['headers'];
}

/** A message, and the bytes of its value. These are a view of a larger buffer, so copy what you keep. */
export interface Decoded<K, V> {
  readonly message: Message<K, V | null>;
  readonly bytes: Uint8Array | null;
}

export type Place = Pick<Message, 'partition' | 'offset' | 'timestampMs'>;

/** Throws or rejects with `SchemaMismatch` if the record does not fit the topic. A tombstone has the value null. */
export function decode<K, V>(
  topic: Topic<never, never, K, V | null>,
  record: EncodedRecord,
  { partition, offset, timestampMs }: Place,
): Decoded<K, V> | Promise<Decoded<K, V>> {
  const { key, value: bytes, headers } = topic.version ? liftedRecord(topic, record) : record;
  const withParts = (decodedKey: K | null, decodedValue: V | null): Decoded<K, V> => ({
    message: {
      topic: topic.name,
      partition,
      offset,
      key: decodedKey,
      value: decodedValue,
      ...asCreated({ timestampMs, headers }),
    },
    bytes,
  });
  const decodedKey = key === null ? null : topic.key.decode(key);
  const decodedValue = bytes === null ? null : topic.value.decode(bytes);
  return decodedKey instanceof Promise || decodedValue instanceof Promise
    ? Promise.all([decodedKey, decodedValue]).then((both) => withParts(...both))
    : withParts(decodedKey, decodedValue);
}

function liftedRecord(topic: Versioned, record: EncodedRecord): EncodedRecord {
  try {
    return lifted(topic, record);
  } catch (cause) {
    throw new SchemaMismatch(messageOf(cause), { cause });
  }
}
