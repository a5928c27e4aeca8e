/**
 * An outbox stores records locally and uploads them to a remote cluster, "the server". If the server refuses a record,
 * the outbox keeps the record and the reason until the application resends or discards the record. This file defines
 * the format in which refused records are stored.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { TopicSettings } from '../bus/topic-settings.ts';
import type { ProducerRecord } from '../producer/producer-options.ts';
import type { ReadRecord } from '../reader/read-options.ts';
import { toEntry, toLocalRecord } from './entry.ts';
import type { OutboxEntry } from './entry.ts';
import type { RefusedEntry } from './ledger.ts';
import { OUTBOX_PARTITION } from './topics.ts';

/** A record that the server has refused, with the reason. */
export interface RefusedLetter extends RefusedEntry {
  readonly topic: string;
  readonly partition: number | undefined;
  /** How the topic is created if it is missing. */
  readonly settings?: TopicSettings | undefined;
  readonly record: OutboxEntry['record'];
}

const REASON_HEADER = 'odradek.outbox.refused';
/**
 * The header with the key of the refused record. The stored entry has the local offset as its key, so that a tombstone
 * can delete the entry.
 */
const KEY_HEADER = 'odradek.outbox.key';

/** The local broker refuses timestamps from the future, which a record has after the clock was set back. */
export function toLetter(
  { local, errorName, reason }: RefusedEntry,
  { topic, partition, settings, record }: OutboxEntry,
  nowMs: number,
): ProducerRecord {
  const plain = {
    timestampMs: Math.min(record.timestampMs, nowMs),
    value: record.value ?? null,
    headers: record.headers ?? [],
    ...(partition !== undefined && { partition }),
  };
  const { headers = [], ...whole } = toLocalRecord(topic, plain, settings);
  return {
    ...whole,
    partition: OUTBOX_PARTITION,
    key: letterKey(local),
    // A stored entry without a value would be a tombstone. So a refused tombstone has an empty value and a header.
    value: whole.value ?? new Uint8Array(0),
    headers: [
      ...headers.slice(0, 1),
      { key: REASON_HEADER, value: utf8Encode(JSON.stringify({ errorName, reason })) },
      { key: KEY_HEADER, value: record.key ?? null },
      ...(record.value == null ? [{ key: TOMBSTONE_HEADER, value: null }] : []),
      ...headers.slice(1),
    ],
  };
}

const TOMBSTONE_HEADER = 'odradek.outbox.tombstone';

export const letterKey = (local: number): Uint8Array => utf8Encode(String(local));

/** Returns undefined for the tombstone of an entry that was resent or discarded. */
export function fromLetter(letter: ReadRecord): RefusedLetter | undefined {
  if (letter.value === null) return undefined;
  const { topic, partition, settings, record } = toEntry(letter);
  const [reasonHeader, keyHeader, ...rest] = record.headers ?? [];
  const isTombstone = rest[0]?.key === TOMBSTONE_HEADER;
  const { errorName, reason } = JSON.parse(utf8Decode(reasonHeader!.value!)) as Pick<
    RefusedEntry,
    'errorName' | 'reason'
  >;
  return {
    local: Number(utf8Decode(letter.key!)),
    errorName,
    reason,
    topic,
    partition,
    settings,
    record: {
      timestampMs: record.timestampMs,
      key: keyHeader!.value,
      value: isTombstone ? null : record.value!,
      headers: isTombstone ? rest.slice(1) : rest,
    },
  };
}
