/** Writes checked records into their rooms as a Kafka program does, with the operator's rights. */
import { Producer, type Cluster, type ProducerRecord } from '@odradek/client';
import { withVersion } from '@odradek/client/versions';
import { SEAL_HEADER, TopicSeals } from '@odradek/protocol/seal';
import type { App } from '../app/rules.ts';
import { isEventTable, topicOrTable } from '../app/tables.ts';
import {
  EVENT_KEY,
  EVENT_KEYS_END,
  joinName,
  numberInEventKey,
  sortableNumber,
  splitName,
  storedKeyOf,
} from '../queries/tables.ts';
import { EDITED_HEADER, ID_HEADER } from '../records/changes.ts';
import { AUTHOR_HEADER, recordKeyOf } from '../records/keys.ts';
import { textHeader } from '../server/log/log-record.ts';
import type { CarriedRecord } from './carried-record.ts';
import type { RoomPart } from './whole-rooms.ts';

/** A server or an export fetches a whole batch to read one of its records, so rooms that alternate need small batches. */
const SMALL_BATCH_BYTES = 8 * 1024;
/** Each batch costs the broker a request and a flush, so long runs of one room's records get large ones. */
const LARGE_BATCH_BYTES = 128 * 1024;
/** The average number of a room's consecutive records from which a run counts as long. */
const LONG_RUN_RECORDS = 200;
export const KEY_SUFFIX_DIGITS = 9;

/** Whether it is added to its room, as an event of a topic or a table is. A row replaces the one with its key. */
export function isEvent(app: App, { topic: name }: CarriedRecord): boolean {
  const topic = topicOrTable(app, name);
  if (topic === undefined) return false;
  return topic.keep !== 'latest' || isEventTable(topic);
}

/** Whether a server or an import has made this key of a table's event, so that it follows the order of the events. */
export const isOrderedKey = (key: string): boolean => key < EVENT_KEYS_END && EVENT_KEY.test(key);

export interface ImportedRecord extends CarriedRecord {
  /** An event of a table needs it if it has no key. It ends the new key, and has `KEY_SUFFIX_DIGITS` digits in base 36. */
  readonly keySuffix?: string;
}

interface Partition {
  readonly number: number;
  /** The next record gets at least this offset. */
  nextOffset: number;
}

export class ImportWriter {
  readonly #smallBatches: Producer;
  readonly #largeBatches: Producer;
  /** By `TOPIC|NUMBER`, and by `TOPIC|ROOM`. */
  readonly #partitions = new Map<string, Partition>();
  readonly #ofRooms = new Map<string, Partition>();
  /** By `TOPIC/TABLE|ROOM`: the number in the last key of a table whose keys are ahead of its log. */
  readonly #lastKeys = new Map<string, number>();

  constructor(cluster: Cluster) {
    const producerOf = (batchBytes: number): Producer =>
      new Producer(cluster, { batchBytes, deliveryTimeoutMs: cluster.retry.timeoutMs });
    this.#smallBatches = producerOf(SMALL_BATCH_BYTES);
    this.#largeBatches = producerOf(LARGE_BATCH_BYTES);
  }

  /** Only a server knows a room's partition, because partitions may have been added. Call this before the first `write`. */
  locate(room: string, topic: string, { partition: number, nextOffset, records }: RoomPart): void {
    const partition = this.#partitions.get(`${topic}|${number}`) ?? { number, nextOffset };
    partition.nextOffset = Math.max(partition.nextOffset, nextOffset);
    this.#partitions.set(`${topic}|${number}`, partition);
    this.#ofRooms.set(`${topic}|${room}`, partition);
    for (const { table, key } of records)
      if (table) this.#noteKey(joinName(topic, table), room, key!, nextOffset);
  }

  /** Resolves when all are stored. The records of a room and topic keep their order. One call must end before the next. */
  async write(records: readonly ImportedRecord[]): Promise<void> {
    const byTopic = new Map<string, ImportedRecord[]>();
    for (const record of records) {
      const [topic] = splitName(record.topic);
      if (!byTopic.has(topic)) byTopic.set(topic, []);
      byTopic.get(topic)!.push(record);
    }
    await Promise.all(Array.from(byTopic, ([topic, list]) => this.#send(topic, list)));
  }

  async close(): Promise<void> {
    await Promise.all([this.#smallBatches.close(), this.#largeBatches.close()]);
  }

  #send(topic: string, records: readonly ImportedRecord[]): Promise<unknown> {
    const seals = new TopicSeals(topic);
    const runs = records.filter(({ room }, at) => room !== records[at - 1]?.room).length;
    const hasLongRuns = records.length >= runs * LONG_RUN_RECORDS;
    const producer = hasLongRuns ? this.#largeBatches : this.#smallBatches;
    return producer.send(
      topic,
      records.map((record) => this.#kafkaRecordOf(record, seals)),
    );
  }

  #noteKey(table: string, room: string, key: string, offset: number): void {
    if (!isOrderedKey(key)) return;
    const number = numberInEventKey(key);
    const name = `${table}|${room}`;
    if (number >= offset && number > (this.#lastKeys.get(name) ?? -1))
      this.#lastKeys.set(name, number);
  }

  /** As the key that a server would make, it lies behind all events of its table. */
  #newKey({ topic, room, keySuffix }: ImportedRecord, offset: number): string {
    const last = this.#lastKeys.get(`${topic}|${room}`) ?? -1;
    return sortableNumber(Math.max(offset, last + 1)) + keySuffix!;
  }

  #kafkaRecordOf(record: ImportedRecord, seals: TopicSeals): ProducerRecord {
    const { room, author, value, timestampMs, editedMs, id } = record;
    const [topic, table] = splitName(record.topic);
    const partition = this.#ofRooms.get(`${topic}|${room}`)!;
    const offset = partition.nextOffset++;
    const own = record.key ?? (table ? this.#newKey(record, offset) : null);
    if (table) this.#noteKey(record.topic, room, own!, offset);
    const key = own === null ? null : storedKeyOf(table, own);
    const headers = withVersion(record.headers, record.version);
    // The edit has no record of its own, so no offset follows the time.
    if (editedMs !== undefined) headers.push(textHeader(EDITED_HEADER, `${editedMs}@`));
    if (id !== undefined) headers.push(textHeader(ID_HEADER, id));
    if (author !== null) headers.push(textHeader(AUTHOR_HEADER, author));
    headers.push(textHeader(SEAL_HEADER, seals.sealOf(room, key, value)));
    return {
      key: recordKeyOf(room, key),
      value,
      headers,
      partition: partition.number,
      ...(timestampMs !== undefined && { timestampMs }),
    };
  }
}
