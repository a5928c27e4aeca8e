/**
 * Runs a handler for one partition. A server that sees work claims the partition's progress with a conditional write, and
 * gives it back when all is done. So an idle handler has no holder, and costs nothing. A holder that falls silent is
 * replaced after `LEASE_MS`, or at once by its own next run.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { readOnward } from '../log/read-onward.ts';
import { Changes, retryPauseMs } from '../waiting.ts';
import { Gaps } from './gaps.ts';
import { LostDeletions } from './lost-deletions.ts';
import { reportMissed } from './missed-records.ts';
import { startOfLaterRecords } from './later-records.ts';
import { offsetOfLeap } from './leaps.ts';
import { OpenWrites, type HandlerParts } from './open-writes.ts';
import { isErasure } from './present-state.ts';
import {
  ProgressRow,
  backlogOf,
  firstProgress,
  isHandled,
  newShelf,
  type Progress,
} from './progress.ts';

const LEASE_MS = 5000;
/** How often a holder writes the progress if that has changed, and otherwise. */
const SAVE_MS = 250;
const RENEW_MS = 1000;
/** A holder waits this long for more work, so that a trickle of writes does not cost a claim each. */
const LINGER_MS = 1000;
/** How long a server that stops waits for the calls that run. */
export const GRACE_MS = 2000;
const RETRY_MS_MAX = 5000;

export interface Lag {
  readonly records: number;
  readonly ageMs: number;
  readonly parkedRooms: number;
}

export class PartitionHandler {
  readonly parts: HandlerParts;
  readonly partition: FollowedPartition;
  readonly #row: ProgressRow;
  readonly #holder: string;
  readonly #stopping: Changes;
  /** On the wall clock: when it has last woken, or seen the progress change. */
  #movedMs: number;
  /** Set while it waits for a record or for a newer server. Tells whether it still does. */
  #rests: (() => boolean) | undefined;

  /** `holder` names this server. No two servers that run at the same time have the same. */
  constructor(parts: HandlerParts, partition: FollowedPartition, holder: string) {
    this.#movedMs = parts.services.clock.wallTimeMs();
    this.parts = parts;
    this.partition = partition;
    this.#row = new ProgressRow(parts.services.logs, parts.calls.handler.name, partition.client);
    this.#holder = holder;
    this.#stopping = new Changes(parts.services.clock);
  }

  get isIdle(): boolean {
    return this.#rests?.() === true;
  }

  get lag(): Lag {
    const { services } = this.parts;
    const { latest } = this.#row;
    const records = backlogOf(latest, this.partition);
    const ageMs = services.clock.wallTimeMs() - (latest?.oldestMs ?? this.#movedMs);
    return {
      records,
      ageMs: records > 0 ? Math.max(0, ageMs) : 0,
      parkedRooms: latest?.parked?.rooms ?? 0,
    };
  }

  /**
   * Fixes where the handler goes on. That must come before the server takes writes: a backup or a link may have the
   * progress, but not all records in front of it, and new writes would take their offsets.
   */
  async open(): Promise<void> {
    for (;;) {
      const stored = await this.#progress();
      const place = await this.#placeAfterMove(stored);
      const isSameLog = place.next === stored.next;
      if (isSameLog && this.parts.calls.handler.previous === (stored.shelf !== undefined)) return;
      const progress = isSameLog ? stored : { topicId: this.partition.topicId, ...place };
      if (await this.#row.replace(stored, { ...progress, ...this.#shelfOf(stored, isSameLog) }))
        return;
    }
  }

  /** A server that runs the handler without `previous` gives up the shelf, because that misses versions from then on. */
  #shelfOf({ shelf, hasGaps }: Progress, isSameLog: boolean): Pick<Progress, 'shelf' | 'hasGaps'> {
    const { services, calls } = this.parts;
    if (!calls.handler.previous) return { shelf: undefined, hasGaps: undefined };
    if (shelf === undefined)
      services.warnings.warn(
        'a handler has run without `previous`, so its first call for each row has `isPreviousLost`: give it a new name to begin again',
        { handler: calls.handler.name },
      );
    return {
      shelf: shelf ?? newShelf(calls.topic, services.random, false),
      hasGaps: isSameLog ? hasGaps : true,
    };
  }

  async #progress(): Promise<Progress> {
    for (;;) {
      // A partition that this server has just taken may not be read to its end.
      await this.partition.whenUpToDate();
      const first = firstProgress(
        this.parts.calls.handler,
        this.partition,
        this.parts.services.random,
      );
      const progress = (await this.#row.read()) ?? (await this.#row.replace(undefined, first));
      if (progress !== undefined) return progress;
    }
  }

  /** Resolves after `stop`. */
  async run(): Promise<void> {
    const { services, calls } = this.parts;
    for (let failures = 0; !this.#stopping.isClosed;)
      try {
        if (failures > 0)
          await this.#stopping.pause(retryPauseMs(services.random, failures, RETRY_MS_MAX));
        const claimed = await this.#claim();
        if (claimed !== undefined) await this.#work(claimed.progress, claimed.sentMs);
        failures = 0;
      } catch (error) {
        failures++;
        if (!this.#stopping.isClosed)
          services.warnings.warn('a handler cannot go on now', {
            handler: calls.handler.name,
            error,
          });
      }
  }

  stop(): void {
    this.#stopping.close();
    this.partition.changes.notify();
  }

  get #nowMs(): number {
    return this.parts.services.clock.monotonicMs();
  }

  /** Waits for work that nobody else does. Undefined if another server is faster, or this one stops. */
  async #claim(): Promise<{ progress: Progress; sentMs: number } | undefined> {
    const { partition } = this;
    const { services, calls } = this.parts;
    let seen = { revision: -1, atMs: 0 };
    let hasChanged = false;
    const unlisten = this.#row.listen('changes', () => {
      hasChanged = true;
      partition.changes.notify();
    });
    try {
      while (!this.#stopping.isClosed) {
        const { restarts } = partition;
        hasChanged = false;
        const stored = await this.#progress();
        const { next, open } = await this.#placeOf(stored);
        const { parked, holder = this.#holder } = stored;
        const isTooOld = parked !== undefined && parked.version > calls.version;
        if (stored.revision !== seen.revision) {
          seen = { revision: stored.revision, atMs: this.#nowMs };
          this.#movedMs = services.clock.wallTimeMs();
          if (parked && !isTooOld && holder !== this.#holder) await this.#row.requestClaim();
        }
        const isDone = (): boolean =>
          !stored.hasGaps &&
          open.length === (isTooOld ? parked.writes : 0) &&
          partition.nextOffset <= next;
        if (isDone() && next === stored.next)
          await this.#rest(() => isDone() && !hasChanged && partition.restarts === restarts);
        else if (holder !== this.#holder && this.#nowMs - seen.atMs < LEASE_MS)
          await this.#stopping.pause(SAVE_MS);
        // A newer server comes first.
        else if (isTooOld && stored.isOffered && this.#nowMs - seen.atMs < RENEW_MS)
          await this.#stopping.pause(SAVE_MS);
        else {
          const { topicId } = partition;
          // The other fields mean nothing in a log that has lost records.
          const isSameLog =
            next === stored.next &&
            topicId === stored.topicId &&
            (await partition.reach((stored.handled?.until ?? 0) - 1));
          const sentMs = this.#nowMs;
          const progress = await this.#row.replace(stored, {
            ...(isSameLog && stored),
            ...this.#shelfOf(stored, isSameLog),
            ...{ topicId, next, open, holder: this.#holder, isOffered: undefined },
          });
          return progress && { progress, sentMs };
        }
      }
      return undefined;
    } finally {
      unlisten();
    }
  }

  async #rest(rests: () => boolean): Promise<void> {
    this.#rests = rests;
    await this.partition.changes.until(() => !rests() || this.#stopping.isClosed);
    this.#rests = undefined;
    this.#movedMs = this.parts.services.clock.wallTimeMs();
  }

  /** The topic may have been created again, or restored from a backup. */
  async #placeOf({ topicId, next, open }: Progress): Promise<Pick<Progress, 'next' | 'open'>> {
    const { partition } = this;
    await partition.whenUpToDate();
    const end = partition.nextOffset;
    if (topicId === partition.topicId && (await partition.reach(next - 1))) return { next, open };
    if (topicId !== partition.topicId) return { next: 0, open: [] };
    return { next: end, open: open.filter((offset) => offset < end) };
  }

  /** A link may have lost the last records, and a Kafka program may have given their offsets to new ones before the app started. */
  async #placeAfterMove(stored: Progress): Promise<Pick<Progress, 'next' | 'open'>> {
    const place = await this.#placeOf(stored);
    const storedMs = await this.#row.storedMsBeforeMove();
    if (storedMs === undefined) return place;
    const range = { from: stored.start ?? 0, until: place.next };
    // The timestamps are for a link that an earlier release has promoted, without a leap.
    const byTime = await startOfLaterRecords(this.partition, range, storedMs);
    const isCopied = await this.#row.isFromBeforeLeap();
    const leap = isCopied ? await offsetOfLeap(this.partition) : undefined;
    const next = Math.min(byTime, leap ?? Infinity);
    return { next, open: place.open.filter((offset) => offset < next) };
  }

  async #work(claimed: Progress, claimedMs: number): Promise<void> {
    const { partition } = this;
    const { restarts } = partition;
    const { services, calls } = this.parts;
    const writes = new OpenWrites(this.parts, partition, claimed);
    let [stored, savedMs, savedCount, busyMs] = [
      claimed as Progress | undefined,
      claimedMs,
      0,
      claimedMs,
    ];
    let { next } = claimed;
    let ahead = { records: [] as LogRecord[], next };
    let isOffered: true | undefined;
    const gaps = new Gaps(this.parts, partition, claimed);
    const save = async (holder: string | undefined): Promise<void> => {
      [savedMs, savedCount] = [this.#nowMs, writes.doneCount];
      const progress = writes.progressAt(next);
      deletions.noteProgress(progress);
      stored = await this.#row.replace(stored, {
        ...progress,
        sinceMs: deletions.sinceMs,
        holder,
        isOffered,
        hasGaps: gaps.isDue || undefined,
      });
      this.#movedMs = services.clock.wallTimeMs();
    };
    // It repeats what is stored, because the search may come before `writes` has the unfinished ones.
    const deletions: LostDeletions = new LostDeletions(this.parts, partition, claimed, async () => {
      if (this.#stopping.isClosed) throw new Error('the server stops');
      if (stored === undefined || this.#nowMs - savedMs < RENEW_MS) return;
      savedMs = this.#nowMs;
      stored = await this.#row.replace(stored, stored);
    });
    const mayRead = (): boolean => !writes.isFull && next < partition.nextOffset;
    const isOver = (): boolean =>
      this.#stopping.isClosed || partition.restarts !== restarts || isOffered === true;
    const isWanted = (record: LogRecord): boolean =>
      calls.wants(partition, record) && !isHandled(claimed, record.offset);

    const resumed = await partition.readAll(claimed.open);
    gaps.noteResumed(resumed);
    const missing = claimed.open.filter((at) => !resumed.some(({ offset }) => offset === at));
    const expired = missing.find((at) => at < partition.logStart);
    if (expired !== undefined) await reportMissed(this.parts, partition, expired);
    else await deletions.checkOpen(missing);
    const unlisten = this.#row.listen('requests', () => {
      if ((stored?.parked?.version ?? 0) > calls.version) isOffered = true;
    });
    try {
      for (const record of resumed) writes.add(record);
      while (stored !== undefined && !isOver()) {
        writes.allowUntil(savedMs + LEASE_MS);
        writes.limitParking();
        if (!writes.isIdle || writes.doneCount !== savedCount) busyMs = this.#nowMs;
        if (this.#nowMs - savedMs >= (writes.doneCount === savedCount ? RENEW_MS : SAVE_MS))
          await save(this.#holder);
        else if (mayRead()) {
          if (ahead.records.length === 0) {
            const read = await readOnward(partition, next);
            gaps.noteRead(next, read);
            if (read.isExpired) await reportMissed(this.parts, partition, next);
            if (read.isThinned) await deletions.check(next, read.next, read.records);
            for (const { room } of read.records.filter(isErasure)) writes.unpark(room);
            ahead = { records: read.records.filter(isWanted).toReversed(), next: read.next };
          }
          const { records } = ahead;
          while (records.length > 0 && !writes.isFull) writes.add(records.pop()!);
          next = records.at(-1)?.offset ?? ahead.next;
        } else if (next >= partition.nextOffset && gaps.mayMend) gaps.mend(writes.waiting);
        else if (
          !gaps.isDue &&
          writes.isIdle &&
          next >= partition.nextOffset &&
          this.#nowMs - busyMs >= LINGER_MS
        )
          break;
        else await partition.changes.until(() => mayRead() || isOver(), SAVE_MS);
      }
    } finally {
      unlisten();
      await writes.stop(GRACE_MS);
    }
    if (stored !== undefined) await save(undefined);
  }
}
