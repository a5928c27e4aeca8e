/**
 * Keeps rooms and users within their quotas of stored bytes. A tally is counted from the store once, and then only grows
 * with the log. It is counted again when it stands in the way of a write, and something may have been freed.
 */
import type { Clock } from '@odradek/ports';
import type { App } from '../../app/rules.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import { storedBytesOf } from '../log/sizes.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Allowance } from './allowance.ts';
import { usageCounter, type Usage, type UsageOptions } from './stored-bytes.ts';

const TALLIES_MAX = 10_000;
/** Retention, and what others write, free space without a tally's knowledge. */
const COUNT_AGE_MS_MAX = 10_000;
/** For how long a server with peers trusts the count of a user, who may also write to their rooms. */
const SHARED_AGE_MS_MAX = 2000;
/** So many items of the store cost as much work as a write. */
const ITEMS_PER_WORK = 4096;

const ownerOfRoom = (room: string): string => `room|${room}`;
const ownerOfUser = (userId: string): string => `user|${userId}`;

interface Tally {
  /** At least what is stored. */
  bytes: number;
  /** Of accepted writes that are not in the log yet. */
  reservedBytes: number;
  /** Infinity before the first count. */
  countedMs: number;
  countedBytes: number;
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
  readonly #shares: UsageOptions['shares'];
  readonly #usageOf: (userId: string) => Promise<Usage[]>;
  /** By owner. The one that was used last comes last. */
  readonly #tallies = new Map<string, Tally>();

  constructor(options: UsageOptions, clock: Clock) {
    const { app, logs, shares } = options;
    this.#shares = shares;
    this.#usageOf = usageCounter(options);
    // A room's tally misses what is written while the room is elsewhere.
    shares?.onRelease(() => {
      for (const tally of this.#tallies.values()) tally.countedMs = Infinity;
    });
    this.#app = app;
    this.#logs = logs;
    this.#clock = clock;
  }

  /** Takes each record and mark of the app's topics. */
  applied(record: LogRecord, hasRows: boolean): void {
    const { mark } = record;
    if (mark === 'deleted' || mark === 'erased') return this.doubtAll();
    if (mark !== undefined && mark !== 'edited' && mark !== 'called') return;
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
        const isDoubtful = isOver() && (tally.mayHaveShrunk || ageMs > COUNT_AGE_MS_MAX);
        if (
          ageMs === -Infinity ||
          isDoubtful ||
          (each.room === undefined && this.#needsPeers(tally, bytes, ageMs))
        )
          await (tally.counting ??= this.#count(tally, each.room, userId, allowance));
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

  /** Between two counts, each server may use only its part of what the user had left. */
  #needsPeers(tally: Tally, bytes: number, ageMs: number): boolean {
    if (this.#shares === undefined) return false;
    const leftBytes = this.#app.limits.user.storedBytes - tally.countedBytes;
    const usedBytes = tally.bytes + tally.reservedBytes + bytes - tally.countedBytes;
    return (
      ageMs > SHARED_AGE_MS_MAX || usedBytes > leftBytes / (2 * (this.#shares.peers().length + 1))
    );
  }

  #tallyOf(owner: string): Tally {
    const tally = this.#tallies.get(owner) ?? {
      ...{ bytes: 0, reservedBytes: 0, countedMs: Infinity, countedBytes: 0 },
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

  async #usageIn(room: string): Promise<Usage[]> {
    const logs = [...this.#app.topics.keys()].map((topic) => this.#logs.of(topic, room));
    return Promise.all(
      logs.map(({ partition }) => partition.ask(({ usage }) => usage.ofRoom(room))),
    );
  }

  /** Without `room` it counts the user's bytes. */
  async #count(
    tally: Tally,
    room: string | undefined,
    userId: string,
    allowance: Allowance,
  ): Promise<void> {
    const before = tally.bytes;
    tally.mayHaveShrunk = false;
    try {
      const counts = await (room === undefined ? this.#usageOf(userId) : this.#usageIn(room));
      allowance.take('work', counts.reduce((sum, { items }) => sum + items, 0) / ITEMS_PER_WORK);
      const bytes = counts.reduce((sum, each) => sum + each.bytes, 0);
      tally.bytes += bytes - before;
      tally.countedBytes = bytes;
      tally.countedMs = this.#clock.monotonicMs();
    } finally {
      tally.counting = undefined;
    }
  }
}
