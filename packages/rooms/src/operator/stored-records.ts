/** Reads the records of a room from their partition, with the rights of the operator. A server's store says which. */
import {
  ClientClosed,
  Consumer,
  listOffsets,
  readRanges,
  type Cluster,
  type ReadRecord,
} from '@odradek/client';
import { versionOf } from '@odradek/client/versions';
import type { AbortSignalLike } from '@odradek/ports';
import { TopicSeals } from '@odradek/protocol/seal';
import { keyInTable, tableOfKey } from '../queries/tables.ts';
import type { Adoption } from '../server/log/adopted-rows.ts';
import { isFollowed, type FollowedSources } from '../server/log/followed-rows.ts';
import { withEdit } from '../server/log/change-marks.ts';
import { LogRecord, type TopicFormat } from '../server/log/log-record.ts';
import { deadlineIn } from './deadline.ts';
import { RoomServerError } from './questioner.ts';

/** Offsets that are closer than this are read by one fetch. */
const GAP_MAX = 32;
const PARALLEL_FETCHES_MAX = 16;
/** A broker returns at least one batch. */
const BYTES_PER_OFFSET = 512;
const FETCH_BYTES_MAX = 1024 * 1024;
const EARLIEST = -2;

/** A record of a room. Its key is that within the room, and the servers' own headers are left out. */
export interface StoredRecord extends Omit<ReadRecord, 'key' | 'leaderEpoch'> {
  readonly topic: string;
  /** Set for the row of a table, within which the key is then. */
  readonly table?: string;
  readonly key: string | null;
  readonly author: string | null;
  /** Of its value. Only the app has the migrations. */
  readonly version: number;
  /** Set for a row that follows a table of a database, if its place has `followed`. */
  readonly isFollowed?: true;
  /** Set for a row that a server of rooms has written, and no import or Kafka program, if its place has `tellsOrigin`. */
  readonly isOfServer?: true;
  /** The record with the value of an edited event. */
  readonly edit?: { readonly offset: number; readonly timestampMs: number };
}

export interface RoomPlace {
  readonly room: string;
  readonly topic: string;
  /** Empty for all records of the topic. */
  readonly table: string;
  /** The key of an event names no table, whatever it looks like. */
  readonly hasRows: boolean;
  readonly partition: number;
  readonly followed?: FollowedSources | undefined;
  readonly adopted?: readonly Adoption[] | undefined;
  readonly tellsOrigin?: boolean;
}

/** Leaves out the records that retention, compaction or erasure has removed meanwhile. */
export async function readAt(
  cluster: Cluster,
  place: RoomPlace,
  offsets: readonly number[],
  edits: ReadonlyMap<number, number>,
): Promise<StoredRecord[]> {
  const all = [...offsets, ...edits.values()].sort((a, b) => a - b);
  const found = new Map((await readAll(cluster, place, all)).map((it) => [it.offset, it]));
  return offsets.flatMap((at) => {
    const [record, latest] = [found.get(at), found.get(edits.get(at) ?? at)];
    if (record === undefined || latest === undefined || record.mark !== undefined) return [];
    if (latest === record) return storedOf(place, record);
    const { offset, timestampMs } = latest;
    return { ...storedOf(place, withEdit(record, latest)), edit: { offset, timestampMs } };
  });
}

async function readAll(
  cluster: Cluster,
  place: RoomPlace,
  offsets: readonly number[],
): Promise<LogRecord[]> {
  const { topic, partition } = place;
  // A lookup of offsets would take a missing right for a missing leader, and wait.
  await cluster.topic(topic);
  const start = (await listOffsets(cluster, topic, [partition], EARLIEST)).get(partition) ?? 0;
  const runs: number[][] = [];
  for (const offset of offsets.filter((each) => each >= start)) {
    const run = runs.at(-1);
    if (run !== undefined && offset - run.at(-1)! <= GAP_MAX) run.push(offset);
    else runs.push([offset]);
  }
  const records: LogRecord[] = [];
  for (let at = 0; at < runs.length; at += PARALLEL_FETCHES_MAX) {
    const some = runs.slice(at, at + PARALLEL_FETCHES_MAX);
    records.push(...(await Promise.all(some.map((run) => readRun(cluster, place, run)))).flat());
  }
  return records;
}

async function readRun(
  cluster: Cluster,
  place: RoomPlace,
  offsets: readonly number[],
): Promise<LogRecord[]> {
  const { topic, partition } = place;
  const [from, until] = [offsets[0]!, offsets.at(-1)! + 1];
  const wanted = new Set(offsets);
  const signal = deadlineIn(cluster.host.clock, cluster.retry.timeoutMs);
  const partitionMaxBytes = Math.min(FETCH_BYTES_MAX, (until - from) * BYTES_PER_OFFSET);
  const ranges = [{ partition, from, until }];
  const found: LogRecord[] = [];
  const format = formatOf(place);
  try {
    for await (const records of readRanges(cluster, { topic, ranges, partitionMaxBytes, signal }))
      for (const record of records)
        if (wanted.has(record.offset)) found.push(new LogRecord(record, format));
  } catch (cause) {
    if (!(cause instanceof ClientClosed && signal.aborted)) throw cause;
    throw new RoomServerError(`${topic}-${partition} cannot be read at offset ${from}`, { cause });
  }
  return found.filter(({ room }) => room === place.room);
}

/** Yields the room's records from an offset on, and 'deleted' where the room was deleted. */
export async function* follow(
  cluster: Cluster,
  place: RoomPlace,
  offset: number,
  signal: AbortSignalLike,
): AsyncGenerator<StoredRecord | 'deleted', void, undefined> {
  const format = formatOf(place);
  const consumer = new Consumer(cluster, { isolation: 'read_committed' });
  try {
    await consumer.assign([place], { signal });
    consumer.seek(place, offset);
    for (;;)
      for (const each of (await consumer.poll(signal))?.records ?? []) {
        const record = new LogRecord(each, format);
        if (record.room !== place.room) continue;
        const isWanted = place.table === '' || place.table === tableOfKey(record.key);
        if (record.mark === undefined && isWanted) yield storedOf(place, record);
        else if (record.mark === 'deleted') yield 'deleted';
      }
  } finally {
    await consumer.close();
  }
}

const formatOf = ({ topic }: RoomPlace): TopicFormat => ({
  hasRows: false,
  seals: new TopicSeals(topic),
});

function storedOf(
  { topic, partition, hasRows, followed, adopted, tellsOrigin }: RoomPlace,
  record: LogRecord,
): StoredRecord {
  const { offset, timestampMs, key, author, value, headers } = record;
  const isOfServer = record.writer !== undefined || record.group !== undefined;
  const table = hasRows ? tableOfKey(key) : '';
  return {
    topic,
    partition,
    offset,
    timestampMs,
    key,
    ...(table && { table, key: keyInTable(key!) }),
    author,
    value,
    headers,
    version: versionOf(record),
    ...(followed && isFollowed(followed, record, adopted) && { isFollowed: true }),
    ...(tellsOrigin && hasRows && isOfServer && { isOfServer: true }),
  };
}
