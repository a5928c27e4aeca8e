/** Reads the records of a room from their partition, with the rights of the operator. */
import {
  ClientClosed,
  Consumer,
  listOffsets,
  readRanges,
  type Cluster,
  type ReadRecord,
} from '@odradek/client';
import type { AbortSignalLike } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import { AUTHOR_HEADER, MARK_HEADER, WRITE_HEADER, parseRecordKey } from '../records/keys.ts';
import { deadlineIn } from './deadline.ts';
import { RoomServerError } from './questioner.ts';
import { SEAL_HEADER, TopicSeals } from '@odradek/protocol/seal';
import { headersThatCount, sealScopeOf } from '../records/passed-headers.ts';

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
  readonly key: string | null;
  readonly author: string | null;
}

export interface RoomPlace {
  readonly room: string;
  readonly topic: string;
  readonly partition: number;
}

/** Leaves out the records that retention, compaction or erasure has removed meanwhile. `offsets` are ascending. */
export async function readAt(
  cluster: Cluster,
  place: RoomPlace,
  offsets: readonly number[],
): Promise<StoredRecord[]> {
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
  const records: StoredRecord[] = [];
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
): Promise<StoredRecord[]> {
  const { topic, partition } = place;
  const [from, until] = [offsets[0]!, offsets.at(-1)! + 1];
  const wanted = new Set(offsets);
  const signal = deadlineIn(cluster.host.clock, cluster.retry.timeoutMs);
  const partitionMaxBytes = Math.min(FETCH_BYTES_MAX, (until - from) * BYTES_PER_OFFSET);
  const ranges = [{ partition, from, until }];
  const found: StoredRecord[] = [];
  try {
    for await (const records of readRanges(cluster, { topic, ranges, partitionMaxBytes, signal }))
      for (const record of records) {
        const stored = wanted.has(record.offset) ? ofRoom(place, record) : undefined;
        if (typeof stored === 'object') found.push(stored);
      }
  } catch (cause) {
    if (!(cause instanceof ClientClosed && signal.aborted)) throw cause;
    throw new RoomServerError(`${topic}-${partition} cannot be read at offset ${from}`, { cause });
  }
  return found;
}

/** Yields the room's records from an offset on, and 'deleted' where the room was deleted. */
export async function* follow(
  cluster: Cluster,
  place: RoomPlace,
  offset: number,
  signal: AbortSignalLike,
): AsyncGenerator<StoredRecord | 'deleted', void, undefined> {
  const consumer = new Consumer(cluster, { isolation: 'read_committed' });
  try {
    await consumer.assign([place], { signal });
    consumer.seek(place, offset);
    for (;;)
      for (const record of (await consumer.poll(signal))?.records ?? []) {
        const stored = ofRoom(place, record);
        if (stored !== undefined) yield stored;
      }
  } finally {
    await consumer.close();
  }
}

/** Undefined for a record of another room, or a note of the servers. */
function ofRoom(
  { room, topic }: RoomPlace,
  { partition, offset, timestampMs, key, value, headers: all }: ReadRecord,
): StoredRecord | 'deleted' | undefined {
  const names = key && parseRecordKey(key);
  if (names?.room !== room) return undefined;
  const scope = sealScopeOf(new TopicSeals(topic), { value, headers: all }, room, names.key);
  const headers = headersThatCount(all, scope);
  const textOf = (name: string): string | null => {
    const bytes = headers.findLast((header) => header.key === name)?.value;
    return bytes ? utf8Decode(bytes) : null;
  };
  if (headers.some((header) => header.key === MARK_HEADER))
    return textOf(MARK_HEADER) === 'deleted' ? 'deleted' : undefined;
  return {
    topic,
    partition,
    offset,
    timestampMs,
    key: names.key,
    author: textOf(AUTHOR_HEADER),
    value,
    headers: headers.filter(
      (header) => ![AUTHOR_HEADER, WRITE_HEADER, SEAL_HEADER].includes(header.key),
    ),
  };
}
