/** A received record, with its key and value decoded. */
import type { ConsumerRecord } from '../consumer/fetched.ts';
import { asCreated } from '../records/created-at.ts';
import { SchemaMismatch, asError } from '../errors/errors.ts';
import type { Topic } from './topic.ts';
import type { lifted } from './versions.ts';

/** A message that a consumer has received. */
export interface Message<K = unknown, V = unknown> {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /**
   * When the record was created, in milliseconds since 1970, by the clock of its writer. With
   * `message.timestamp.type=LogAppendTime`, this is the time when the broker appended the record, unless the message
   * has `sentAtMs`.
   */
  readonly timestampMs: number;
  /**
   * The server's time when an outbox sent the record. Retention and searches by time use it. It is absent unless the
   * record has waited in the outbox, or the clock of its writer was wrong.
   */
  readonly sentAtMs?: number;
  /** Null for a record without a key. */
  readonly key: K | null;
  readonly value: V;
  /** Headers in the order in which they were sent. Their values are bytes. */
  readonly headers: ConsumerRecord['headers'];
}

let versions: { readonly lifted: typeof lifted } | undefined;

/** Throws `SchemaMismatch`. The message names the partition and the offset. */
export async function decodeMessage<K, V>(
  topic: Topic<never, never, K, V>,
  stored: ConsumerRecord,
): Promise<Message<K, V>> {
  const { partition, offset } = stored;
  // A topic that names no version takes the bytes as they are, as any Kafka program does, and needs no code for it.
  const loaded = topic.version
    ? (versions = versions ?? (await import('./versions.ts')))
    : undefined;
  try {
    const record = loaded?.lifted(topic, stored) ?? stored;
    const key = record.key === null ? null : await topic.key.decode(record.key);
    const value =
      record.value === null ? (withoutValue(topic) as V) : await topic.value.decode(record.value);
    return { topic: topic.name, partition, offset, key, value, ...asCreated(record) };
  } catch (cause) {
    throw new SchemaMismatch(
      `${topic.name}-${partition} at offset ${offset}: ${asError(cause).message}`,
      { cause },
    );
  }
}

function withoutValue({ tombstones }: { readonly tombstones: boolean }): null {
  if (!tombstones)
    throw new SchemaMismatch(
      'the value is null: set `tombstones: true` if this topic has tombstones',
    );
  return null;
}
