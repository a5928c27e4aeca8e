/**
 * An outbox stores records on a local broker, for example in a browser tab, until they can be sent to a server. This
 * module defines how they are stored: each one gets an extra header that names its destination topic on the server.
 * `toLocalRecord` adds this header. `toEntry` does the reverse, and returns the original record and its destination.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { HeaderInput, RecordInput } from '@odradek/protocol';
import { checkSettings } from '../bus/topic-settings.ts';
import type { TopicSettings } from '../bus/topic-settings.ts';
import { ProtocolViolation } from '../errors/errors.ts';
import type { ProducerRecord } from '../producer/producer-options.ts';
import type { ReadRecord } from '../reader/read-options.ts';

export interface OutboxEntry {
  readonly localOffset: number;
  readonly topic: string;
  /** Undefined if the plan chooses the partition, by the key if there is one. */
  readonly partition: number | undefined;
  /** How the server creates the topic if it is missing. */
  readonly settings?: TopicSettings | undefined;
  /** The record as it is sent. */
  readonly record: RecordInput;
  readonly sizeBytes: number;
}

interface Route {
  readonly topic: string;
  readonly partition?: number;
  /** Earlier versions do not write it, and ignore it. */
  readonly settings?: TopicSettings;
}

const ROUTE_HEADER = 'odradek.outbox.route';
/** Kafka's rule for names of topics. A wrong name is rejected here, not by a server much later. */
const TOPIC_NAME = /^(?!\.{1,2}$)[A-Za-z0-9._-]{1,249}$/;
/** About the size of a record without key, value and headers. */
const OVERHEAD_BYTES = 32;

/** Throws RangeError for a name or settings that no broker accepts. */
export function toLocalRecord(
  topic: string,
  record: ProducerRecord,
  { keep, partitions }: TopicSettings = {},
): ProducerRecord {
  if (!TOPIC_NAME.test(topic))
    throw new RangeError(
      `${JSON.stringify(topic)}: a topic's name has up to 249 letters, digits, dots, hyphens and underscores`,
    );
  const { partition, headers = [], ...rest } = record;
  const hasSettings = keep !== undefined || partitions !== undefined;
  checkSettings(topic, { keep, partitions });
  const route: Route = {
    topic,
    ...(partition !== undefined && { partition }),
    ...(hasSettings && { settings: { keep, partitions } }),
  };
  const own: HeaderInput = { key: ROUTE_HEADER, value: utf8Encode(JSON.stringify(route)) };
  return { ...rest, headers: [own, ...headers] };
}

/** Copies the bytes, because an entry is needed for longer than the fetched data. */
export function toEntry({ offset, timestampMs, key, value, headers }: ReadRecord): OutboxEntry {
  const [own, ...others] = headers;
  if (own?.key !== ROUTE_HEADER || own.value === null)
    throw new ProtocolViolation(`local offset ${offset} is not an entry of an outbox`);
  const { topic, partition, settings } = JSON.parse(utf8Decode(own.value)) as Route;
  const copy = (bytes: Uint8Array | null): Uint8Array | null => bytes?.slice() ?? null;
  const record = {
    timestampMs,
    key: copy(key),
    value: copy(value),
    headers: others.map((header) => ({ key: header.key, value: copy(header.value) })),
  };
  return { localOffset: offset, topic, partition, settings, record, sizeBytes: sizeOf(record) };
}

const sizeOf = ({ key, value, headers }: RecordInput): number =>
  OVERHEAD_BYTES +
  (key?.length ?? 0) +
  (value?.length ?? 0) +
  (headers ?? []).reduce((sum, each) => sum + each.key.length + (each.value?.length ?? 0) + 4, 0);
