/**
 * Keeps rooms and users within their quotas of stored bytes. A tally is counted from the store once, and then only grows
 * with the log. It is counted again when it stands in the way of a write, and something may have been freed.
 */
import type { Clock } from '@odradek/ports';
import type { App } from '../../app/rules.ts';
import { quotaBytesOf, referencesIn } from '../../files/find-references.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import { storedBytesOf } from '../log/sizes.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Allowance } from './allowance.ts';
import { atKeeper, type Release, type Reserve } from './claims.ts';
import { fileUsage } from './file-bytes.ts';
import { usageCounter, type Usage, type UsageCounter, type UsageOptions } from './stored-bytes.ts';

const TALLIES_MAX = 10_000;
/** Retention, and what others write, free space without a tally's knowledge. */
const COUNT_AGE_MS_MAX = 10_000;
/** So many items of the store cost as much work as a write. */
const ITEMS_PER_WORK = 4096;

const ownerOfRoom = (room: string): string => `room|${room}`;
const ownerOfUser = (userId: string): string => `user|${userId}`;
const ownerOfFiles = (userId: string): string => `files|${userId}`;

const exceeded = (subject: string, quota: number): Refused => ({
  errorName: 'QuotaExceeded',
  reason: `${subject} ${quota} bytes`,
});
const OF_ROOM = 'a room may store';
const OF_USER = 'a user may store';
const OF_FILES = "a user's files, with those that were removed lately, may have";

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

interface Account {
  readonly owner: string;
  readonly quota: number;
  /** Peers have some of its records, so the log of this server does not show all that is written and freed. */
  readonly isShared: boolean;
  count(): Promise<Usage[]>;
}

export interface Growth {
  readonly room: string;
  readonly userId: string;
  /** They differ for a row that the user takes over from another author. */
  readonly roomBytes: number;
  readonly userBytes: number;
  /** The part of `userBytes` that is in files. */
  readonly fileBytes: number;
  /** Pays for counting. */
  readonly allowance: Allowance;
}

export const hasQuotas = ({ limits }: App): boolean =>
  Math.min(limits.roomStoredBytes, limits.user.storedBytes) < Infinity;

export class Quotas {
  /** Then a write without files needs no reservation. */
  readonly areOnlyForFiles: boolean;
  readonly #app: App;
  readonly #logs: RoomLogs;
  readonly #clock: Clock;
  readonly #reserveForUser: Reserve;
  readonly #reserveForFiles: Reserve;
  readonly #allOf: UsageCounter;
  readonly #filesOf: UsageCounter;
  /** By owner. The one that was used last comes last. */
  readonly #tallies = new Map<string, Tally>();

  constructor(options: UsageOptions, clock: Clock) {
    const { app, logs, shares } = options;
    const { storedBytes, storedFileBytes } = app.limits.user;
    const recordsOf = usageCounter(options, 'usage', (partition, userId) =>
      partition.ask(({ usage }) => usage.ofUser(userId)),
    );
    this.#filesOf = usageCounter(options, 'file usage', (partition, owner) =>
      fileUsage(app, partition, { owner }),
    );
    this.#allOf = app.hasFiles
      ? async (userId) => [...(await recordsOf(userId)), ...(await this.#filesOf(userId))]
      : recordsOf;
    const isShared = shares !== undefined;
    const reserverOf = (
      name: string,
      ownerOf: typeof ownerOfUser,
      quota: number,
      usageOf: UsageCounter,
    ): Reserve => {
      const reserve: Reserve = (userId, bytes, pay) => {
        const count = (): Promise<Usage[]> => usageOf(userId);
        return this.#reserveIn({ owner: ownerOf(userId), quota, isShared, count }, bytes, pay);
      };
      return isShared ? atKeeper(options, name, reserve) : reserve;
    };
    this.#reserveForUser = reserverOf('claim bytes', ownerOfUser, storedBytes, this.#allOf);
    this.#reserveForFiles = reserverOf('claim files', ownerOfFiles, storedFileBytes, this.#filesOf);
    this.areOnlyForFiles = !hasQuotas(app);
    // A tally misses what is written while its room or user is elsewhere.
    shares?.onChange(() => {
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
    if (this.#app.hasFiles) this.#addFiles(record);
    if (this.areOnlyForFiles) return;
    for (const owner of [ownerOfRoom(record.room), record.author && ownerOfUser(record.author)]) {
      const tally = this.#tallies.get(owner ?? '');
      if (tally === undefined) continue;
      tally.bytes += storedBytesOf(record);
      tally.mayHaveShrunk ||= hasRows;
    }
  }

  /** The files may be counted already, or be those of others. The next count finds that out. */
  #addFiles({ room, author, value }: LogRecord): void {
    const bytes = referencesIn(value).reduce((sum, { file }) => sum + quotaBytesOf(file), 0);
    if (bytes === 0) return;
    for (const tally of this.#talliesOf(room, author ?? '')) {
      tally.bytes += bytes;
      tally.mayHaveShrunk = true;
    }
  }

  #talliesOf(room: string, userId: string): Tally[] {
    const owners = [ownerOfRoom(room), ownerOfUser(userId), ownerOfFiles(userId)];
    return owners.flatMap((owner) => this.#tallies.get(owner) ?? []);
  }

  /** Counts anew, for a file whose reference has reached the log without a reservation. */
  async whyExceeded(room: string, userId: string): Promise<Refused | undefined> {
    const { roomStoredBytes, user } = this.#app.limits;
    // The user's tallies have missed the file, unless the user was the record's author.
    for (const tally of this.#talliesOf(room, userId)) tally.countedMs = Infinity;
    const accounts = [
      [OF_ROOM, roomStoredBytes, () => this.#usageIn(room)],
      [OF_USER, user.storedBytes, () => this.#allOf(userId)],
      [OF_FILES, user.storedFileBytes, () => this.#filesOf(userId)],
    ] as const;
    for (const [subject, quota, count] of accounts)
      if (quota < Infinity && (await count()).reduce((sum, it) => sum + it.bytes, 0) > quota)
        return exceeded(subject, quota);
    return undefined;
  }

  doubtAll(): void {
    for (const tally of this.#tallies.values()) tally.mayHaveShrunk = true;
  }

  /** Unless it refuses, it returns a function for when the write is in the log or has ended otherwise. */
  async reserve(growth: Growth): Promise<Refused | Release> {
    const { room, userId, roomBytes, userBytes, fileBytes, allowance } = growth;
    const { roomStoredBytes, user } = this.#app.limits;
    const pay = (work: number): void => void allowance.take('work', work);
    const wanted = [
      [OF_ROOM, roomStoredBytes, roomBytes, () => this.#reserveForRoom(room, roomBytes, pay)],
      [OF_USER, user.storedBytes, userBytes, () => this.#reserveForUser(userId, userBytes, pay)],
      [
        OF_FILES,
        user.storedFileBytes,
        fileBytes,
        () => this.#reserveForFiles(userId, fileBytes, pay),
      ],
    ] as const;
    const releases: Release[] = [];
    const release = (): void => {
      for (const each of releases.splice(0)) each();
    };
    try {
      for (const [subject, quota, bytes, reserve] of wanted) {
        if (quota === Infinity || bytes <= 0) continue;
        const reserved = await reserve();
        if (reserved === undefined) {
          release();
          return exceeded(subject, quota);
        }
        releases.push(reserved);
      }
    } catch (error) {
      release();
      throw error;
    }
    return release;
  }

  readonly #reserveForRoom: Reserve = (room, bytes, pay) => {
    const count = (): Promise<Usage[]> => this.#usageIn(room);
    const quota = this.#app.limits.roomStoredBytes;
    return this.#reserveIn({ owner: ownerOfRoom(room), quota, isShared: false, count }, bytes, pay);
  };

  async #reserveIn(
    account: Account,
    bytes: number,
    pay: (work: number) => void,
  ): Promise<Release | undefined> {
    const { owner, quota, isShared } = account;
    const tally = this.#tallyOf(owner);
    const isOver = (): boolean => tally.bytes + tally.reservedBytes + bytes > quota;
    const ageMs = this.#clock.monotonicMs() - tally.countedMs;
    const isOld = ageMs > COUNT_AGE_MS_MAX;
    const isDoubtful = isShared ? isOver() || isOld : isOver() && (tally.mayHaveShrunk || isOld);
    if (ageMs === -Infinity || isDoubtful)
      await (tally.counting ??= this.#count(tally, account, pay));
    if (isOver()) return undefined;
    tally.reservedBytes += bytes;
    return () => {
      tally.reservedBytes -= bytes;
      if (isShared) tally.bytes += bytes;
    };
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

  async #usageIn(room: string): Promise<Usage[]> {
    const logs = [...this.#app.topics.keys()].map((topic) => this.#logs.of(topic, room));
    const counts = logs.map(({ partition }) => partition.ask(({ usage }) => usage.ofRoom(room)));
    if (this.#app.hasFiles)
      counts.push(...logs.map(({ partition }) => fileUsage(this.#app, partition, { room })));
    return Promise.all(counts);
  }

  async #count(tally: Tally, account: Account, pay: (work: number) => void): Promise<void> {
    const before = tally.bytes;
    tally.mayHaveShrunk = false;
    try {
      const counts = await account.count();
      pay(counts.reduce((sum, { items }) => sum + items, 0) / ITEMS_PER_WORK);
      const bytes = counts.reduce((sum, each) => sum + each.bytes, 0);
      tally.bytes += bytes - before;
      tally.countedMs = this.#clock.monotonicMs();
    } finally {
      tally.counting = undefined;
    }
  }
}
