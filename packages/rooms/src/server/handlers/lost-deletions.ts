/**
 * Notices, during one claim, that compaction has removed a tombstone before a handler without `previous` got it. Most records
 * that compaction removes are replaced versions, whose loss does no harm. The store tells them apart, because it keeps
 * tombstones for longer than the log.
 */
import { REMEMBERED_MS } from '../../store/state/room-store.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { LogRecord } from '../log/log-record.ts';
import { reportMissed, type Loss } from './missed-records.ts';
import type { HandlerParts } from './open-writes.ts';
import { isHandled, type Progress } from './progress.ts';

const TOMBSTONES_PER_STEP = 128;
/** A backlog with more is searched in several parts. */
const TOMBSTONES_MAX = 100_000;

export class LostDeletions {
  /** As in `Progress`. */
  sinceMs: number;
  readonly #parts: HandlerParts;
  readonly #partition: FollowedPartition;
  readonly #claimed: Progress;
  readonly #renew: () => Promise<void>;
  /** The offsets of the store's tombstones below `end`, in their order. */
  #listed = { offsets: [] as number[], end: 0 };
  #isReported = false;

  /** `renew` keeps the claim during a long search. */
  constructor(
    parts: HandlerParts,
    partition: FollowedPartition,
    claimed: Progress,
    renew: () => Promise<void>,
  ) {
    this.#parts = parts;
    this.#partition = partition;
    this.#claimed = claimed;
    this.#renew = renew;
    this.sinceMs = claimed.sinceMs ?? this.#nowMs;
  }

  get #nowMs(): number {
    return Math.floor(this.#parts.services.clock.wallTimeMs());
  }

  noteProgress({ next, oldestMs }: Progress): void {
    const reachedMs = oldestMs ?? (next >= this.#partition.nextOffset ? this.#nowMs : 0);
    this.sinceMs = Math.max(this.sinceMs, Math.min(reachedMs, this.#nowMs));
  }

  /** Takes a range of offsets in which the log lacks records, and those that it has. The progress may pass them afterwards. */
  async check(from: number, end: number, found: readonly LogRecord[]): Promise<void> {
    const present = new Set(found.map(({ offset }) => offset));
    await this.#check(from, end, (offset) => !present.has(offset));
  }

  /** Takes the offsets of unfinished writes that the log lacks. */
  async checkOpen(missing: readonly number[]): Promise<void> {
    if (missing.length === 0) return;
    const end = Math.max(...missing) + 1;
    await this.#check(Math.min(...missing), end, (offset) => missing.includes(offset));
  }

  async #check(from: number, end: number, isMissing: (offset: number) => boolean): Promise<void> {
    const partition = this.#partition;
    const ageMs = this.#nowMs - this.sinceMs;
    if (this.#isReported || !partition.hasRows || this.#claimed.shelf !== undefined) return;
    if (ageMs < partition.tombstonesMs) return;
    for (let at = from; at < end; at = this.#listed.end) {
      if (at >= this.#listed.end) this.#listed = await this.#list(at);
      const lost = this.#listed.offsets.find((it) => it >= at && it < end && isMissing(it));
      if (lost !== undefined) return this.#report(lost, 'deletions');
    }
    if (from < partition.wholeFrom || ageMs >= REMEMBERED_MS) await this.#report(from, 'unknown');
  }

  async #report(from: number, loss: Loss): Promise<void> {
    await reportMissed(this.#parts, this.#partition, from, loss);
    this.#isReported = true;
  }

  async #list(from: number): Promise<{ offsets: number[]; end: number }> {
    const partition = this.#partition;
    const offsets: number[] = [];
    let end = Math.max(partition.nextOffset, from + 1);
    for (
      let room = await this.#roomAfter('');
      room !== undefined;
      room = await this.#roomAfter(room)
    )
      for (let after = from - 1, isDone = false; !isDone; await this.#renew()) {
        const options = { count: TOMBSTONES_PER_STEP, ofTombstones: true };
        const range = { after, before: end };
        const some = await partition.ask(({ rows }) => rows.between(room!, range, options));
        for (const row of some.rows) {
          const record = new LogRecord({ room, row });
          if (this.#isWanted(record)) offsets.push(record.offset);
          after = record.offset;
        }
        isDone = some.isAll;
        if (offsets.length > 2 * TOMBSTONES_MAX)
          end = offsets.sort(ascending).splice(TOMBSTONES_MAX)[0]!;
      }
    return { offsets: offsets.sort(ascending), end };
  }

  #roomAfter(room: string): Promise<string | undefined> {
    return this.#partition.ask(({ rooms }) => {
      const [name] = rooms.names(room);
      return name;
    });
  }

  #isWanted(record: LogRecord): boolean {
    return (
      this.#parts.calls.wants(this.#partition, record) && !isHandled(this.#claimed, record.offset)
    );
  }
}

const ascending = (one: number, other: number): number => one - other;
