/**
 * Keeps rooms and users within their quotas of stored bytes. A tally is counted from the index once, and then only grows
 * with the log. It is counted again when it stands in the way of a write, and something may have been freed.
 */
import type { Clock } from '@odradek/ports';
import type { App } from '../../app/rules.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import { ownerOfRoom, ownerOfUser, resultBytesOf, resultsOf, storedBytesOf } from '../log/sizes.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Allowance } from './allowance.ts';

const TALLIES_MAX = 10_000;
/** Retention, and what others write, free space without a tally's knowledge. */
const COUNT_AGE_MS_MAX = 10_000;
/** So many entries of the index, and so many records of the log, cost as much work as a write. */
const ENTRIES_PER_WORK = 4096;
const RECORDS_PER_WORK = 256;
const OFFSETS_PER_READ = 500;
/** Compaction leaves a mark or a deletion in the log for so long. */
const RESULT_AGE_MS_MAX = 7 * 86_400_000;

interface Tally {
  /** At least what is stored. */
  bytes: number;
  /** Of accepted writes that are not in the log yet. */
  reservedBytes: number;
  /** Infinity before the first count. */
  countedMs: number;
  mayHaveShrunk: boolean;
  counting: Promise<void> | undefined;
}

export interface Growth {
  readonly room: string;
  readonly userId: string;
  /** They differ for a row that the user takes over from another author. */
  readonly roomBytes: number;
  readonly userBytes: number;
  /** Pays for counting. */
  readonly allowance: Allowance;
}

export const hasQuotas = ({ limits }: App): boolean =>
  Math.min(limits.roomStoredBytes, limits.user.storedBytes) < Infinity;

export class Quotas {
  readonly #app: App;
  readonly #logs: RoomLogs;
  readonly #clock: Clock;
  /** By owner. The one that was used last comes last. */
  readonly #tallies = new Map<string, Tally>();

  constructor(app: App, logs: RoomLogs, clock: Clock) {
    this.#app = app;
    this.#logs = logs;
    this.#clock = clock;
  }

  /** Takes each record of the app's topics, and each deletion of a room. */
  applied(record: LogRecord, hasRows: boolean): void {
    if (record.mark === 'deleted') return this.doubtAll();
    for (const owner of [ownerOfRoom(record.room), record.author && ownerOfUser(record.author)]) {
      const tally = this.#tallies.get(owner ?? '');
      if (tally === undefined) continue;
      tally.bytes += storedBytesOf(record);
      tally.mayHaveShrunk ||= hasRows;
    }
  }

  doubtAll(): void {
    for (const tally of this.#tallies.values()) tally.mayHaveShrunk = true;
  }

  /** Unless it refuses, it returns a function for when the write is in the log or has ended otherwise. */
  async reserve(growth: Growth): Promise<Refused | (() => void)> {
    const { room, userId, roomBytes, userBytes, allowance } = growth;
    const { roomStoredBytes, user } = this.#app.limits;
    const wanted = [
      { owner: ownerOfRoom(room), room, quota: roomStoredBytes, bytes: roomBytes },
      { owner: ownerOfUser(userId), room: undefined, quota: user.storedBytes, bytes: userBytes },
    ].filter(({ quota, bytes }) => quota < Infinity && bytes > 0);
    const reserved: (readonly [tally: Tally, bytes: number])[] = [];
    const release = (): void => {
      for (const [tally, bytes] of reserved.splice(0)) tally.reservedBytes -= bytes;
    };
    try {
      for (const each of wanted) {
        const { bytes } = each;
        const tally = this.#tallyOf(each.owner);
        const isOver = (): boolean => tally.bytes + tally.reservedBytes + bytes > each.quota;
        const ageMs = this.#clock.monotonicMs() - tally.countedMs;
        if (ageMs === -Infinity || (isOver() && (tally.mayHaveShrunk || ageMs > COUNT_AGE_MS_MAX)))
          await (tally.counting ??= this.#count(tally, each, bytes, allowance));
        if (isOver()) {
          release();
          const subject = each.room === undefined ? 'a user' : 'a room';
          return { errorName: 'QuotaExceeded', reason: `${subject} may store ${each.quota} bytes` };
        }
        tally.reservedBytes += bytes;
        reserved.push([tally, bytes]);
      }
    } catch (error) {
      release();
      throw error;
    }
    return release;
  }

  #tallyOf(owner: string): Tally {
    const tally = this.#tallies.get(owner) ?? {
      ...{ bytes: 0, reservedBytes: 0, countedMs: Infinity },
      ...{ mayHaveShrunk: false, counting: undefined },
    };
    this.#tallies.delete(owner);
    for (const [name, { reservedBytes, counting }] of this.#tallies) {
      if (this.#tallies.size < TALLIES_MAX) break;
      if (reservedBytes === 0 && counting === undefined) this.#tallies.delete(name);
    }
    this.#tallies.set(owner, tally);
    return tally;
  }

  async #count(
    tally: Tally,
    { owner, room, quota }: { owner: string; room: string | undefined; quota: number },
    wantedBytes: number,
    allowance: Allowance,
  ): Promise<void> {
    const partitions = [...this.#app.topics.keys()]
      .flatMap((topic) =>
        room === undefined ? this.#logs.partitionsOf(topic) : this.#logs.of(topic, room),
      )
      .map(({ partition }) => partition);
    const before = tally.bytes;
    tally.mayHaveShrunk = false;
    try {
      const sizes = await Promise.all(
        partitions.map((it) => it.ask((index) => index.sizes(owner))),
      );
      const entries = sizes.reduce((sum, { offsets }) => sum + offsets.length, 0);
      let bytes = sizes.reduce((sum, each) => sum + each.bytes, 0);
      allowance.take('work', entries / ENTRIES_PER_WORK);
      // The index does not tell a user's entries when their room is deleted, or somebody else replaces their row.
      if (room === undefined && bytes + tally.reservedBytes + wantedBytes > quota) {
        allowance.take('work', entries / RECORDS_PER_WORK);
        bytes = 0;
        for (const [at, { offsets }] of sizes.entries())
          bytes += await bytesInUse(partitions[at]!, offsets);
      }
      const sinceMs = this.#clock.wallTimeMs() - RESULT_AGE_MS_MAX;
      for (const partition of partitions)
        if (partition.hasRows) bytes += await bytesOfResults(partition, owner, sinceMs, allowance);
      tally.bytes += bytes - before;
      tally.countedMs = this.#clock.monotonicMs();
    } finally {
      tally.counting = undefined;
    }
  }
}

async function bytesInUse(partition: FollowedPartition, offsets: Float64Array): Promise<number> {
  let bytes = 0;
  for (let at = 0; at < offsets.length;) {
    const some = Array.from(offsets.subarray(at, at + OFFSETS_PER_READ));
    const { records, count } = await partition.readSome(some);
    for (const record of records) {
      const { room, key, offset } = record;
      const isInUse = await partition.ask(async (index) =>
        partition.hasRows
          ? (await index.row(room, key!)) === offset
          : (await index.deletedAt(room)) < offset,
      );
      if (isInUse) bytes += storedBytesOf(record);
    }
    at += count;
  }
  return bytes;
}

/** The index has no times, so this reads back from the latest result. */
async function bytesOfResults(
  partition: FollowedPartition,
  owner: string,
  sinceMs: number,
  allowance: Allowance,
): Promise<number> {
  const { offsets } = await partition.ask((index) => index.sizes(resultsOf(owner)));
  let [bytes, isRecent] = [0, true];
  for (let end = offsets.length; end > 0 && isRecent; end -= OFFSETS_PER_READ) {
    const unread = Array.from(offsets.subarray(Math.max(0, end - OFFSETS_PER_READ), end));
    allowance.take('work', unread.length / RECORDS_PER_WORK);
    while (unread.length > 0) {
      const { records, count } = await partition.readSome(unread);
      unread.splice(0, count);
      for (const { room, offset, timestampMs, group } of records)
        if (timestampMs < sinceMs) isRecent = false;
        else if ((await partition.ask((index) => index.deletedAt(room))) < offset)
          bytes += resultBytesOf(group?.result);
    }
  }
  return bytes;
}
