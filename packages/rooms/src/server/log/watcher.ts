/** Keeps the notes of this server's watches over one partition (watch-notes.ts), and tells what all notes say about a position. */
import type { Clock } from '@odradek/ports';
import { SHARED_PRODUCER_ID } from '@odradek/protocol';
import type { RareWarnings } from '../rare-warnings.ts';
import { sharingRuns, type Changes } from '../waiting.ts';
import { secondOf, type Landmarks } from './landmarks.ts';
import type { BatchHeader, Place } from './log-port.ts';
import type { LogRecord } from './log-record.ts';
import { covers, type Watch, type WatchNotes } from './watch-notes.ts';

/** A log that advances gets one note in this time. */
const INTERVAL_MS = 10_000;
/** A running server has noted a record after this time. */
const UNNOTED_MS_MAX = INTERVAL_MS + 2000;
/** No restore is done within this time. */
const FRESH_MS = 1000;
/** A machine that resumes from a snapshot of its memory sets only its wall clock forward, by more than this. */
export const JUMP_MS = 2000;
const UNNOTED_WATCHES_MAX = 100;
/** After so many failures in a row, the next attempt waits until the log advances. */
const ATTEMPTS_MAX = 30;

interface OwnWatch extends Watch {
  from: number;
  end: number;
  /** The notes cover the offsets below. */
  notedEnd: number;
}

export interface WatcherParts {
  readonly notes: WatchNotes;
  readonly landmarks: Landmarks;
  readonly place: Place;
  readonly clock: Clock;
  readonly changes: Changes;
  readonly warnings: RareWarnings;
  recordAt(offset: number): Promise<LogRecord | undefined>;
}

/** What a page says that a server has given it. */
export interface Given {
  readonly offset: number;
  readonly boundMs: number;
  /** Whether that server has noted its watches. Those of 0.3.0 have not. */
  readonly isWatched: boolean;
}

/** A bridge ends each chunk with a record that has a `group`. A seal proves no time, because an import seals old records. */
export const isOfServer = ({ writer, mark, group }: LogRecord): boolean =>
  (writer ?? mark ?? group) !== undefined;

const isUnnoted = ({ end, notedEnd }: OwnWatch): boolean => notedEnd < end;

export class Watcher {
  readonly #parts: WatcherParts;
  /** Undefined until the server has found that the log is still the one that it knows. */
  #current: OwnWatch | undefined;
  /** Whether the current watch has seen the end of the log. Until then, it may read records from before its beginning. */
  #hasSeenEnd = false;
  /** The current watch, and earlier ones that are not noted yet. */
  #watches: OwnWatch[] = [];
  /** The end of the log in the latest watch. */
  #end = 0;
  /** The end of the log when the server began to follow it, or when the clock last jumped ahead. */
  #endAtJump = Infinity;
  #wallMs = Number.NaN;
  #monotonicMs = Number.NaN;
  #isNoting = false;
  readonly #noteAll: () => Promise<void> = sharingRuns(async () => {
    for (const watch of this.#watches.filter(isUnnoted)) await this.#note(watch);
    this.#watches = this.#watches.filter((it) => it === this.#current || isUnnoted(it));
  });

  constructor(parts: WatcherParts) {
    this.#parts = parts;
  }

  /** The log may have been replaced. */
  onAttached(): void {
    this.#current = undefined;
  }

  /** The log has lost records, or the store is built again. Either way nothing shows that the log still has what was watched. */
  onRestart(): void {
    this.#current = undefined;
    this.#watches = [];
    this.#endAtJump = Infinity;
  }

  /** Takes the batches that pages can get, before their records are applied. */
  onBatch({ baseOffset, lastOffsetDelta, producerId, maxTimestampMs }: BatchHeader): void {
    this.#readClock();
    const end = baseOffset + lastOffsetDelta + 1;
    if (this.#current === undefined) {
      const isFresh =
        producerId === SHARED_PRODUCER_ID && Math.abs(this.#wallMs - maxTimestampMs) < FRESH_MS;
      this.#hasSeenEnd = isFresh;
      if (isFresh) this.#begin(Math.min(this.#wallMs, maxTimestampMs), baseOffset);
      else this.#begin(this.#wallMs, end);
    }
    this.#advance(end);
  }

  onEnd(end: number): void {
    this.#readClock();
    if (this.#current === undefined) {
      this.#hasSeenEnd = false;
      this.#begin(this.#wallMs, end);
    }
    const isFirst = !this.#hasSeenEnd;
    this.#advance(end);
    this.#hasSeenEnd = true;
    // Pages now get the records that were written while no server was there.
    if (isFirst) void this.noteNow();
  }

  /** Never rejects. Undefined if all is noted. */
  noteNow(): Promise<void> | undefined {
    if (!this.#watches.some(isUnnoted)) return undefined;
    return this.#noteAll().catch((error: unknown) => {
      const { warnings, place, changes } = this.#parts;
      const message =
        'the state topic does not take the note of how far this server has read: after compaction, pending writes may be refused';
      if (!changes.isClosed)
        warnings.warn(message, { topic: place.topic, partition: place.partition, error });
    });
  }

  /** Whether the position must count as lost, although no record and no landmark shows a restore. `record` is the one at its offset. */
  async doubts(given: Given, record: LogRecord | undefined): Promise<boolean> {
    this.#readClock();
    if (this.#watches.some((it) => it.jumpedFrom !== undefined && isUnnoted(it)))
      await this.#noteAll();
    if (!(await this.#doubts(given, record))) return false;
    // Another server may have given the position, and be about to note it.
    const dueInMs = given.boundMs + UNNOTED_MS_MAX - this.#wallMs;
    if (dueInMs > 0) await this.#parts.changes.pause(Math.min(dueInMs, UNNOTED_MS_MAX));
    await this.#parts.notes.sync();
    return this.#doubts(given, record);
  }

  async #doubts(
    { offset, boundMs, isWatched }: Given,
    record: LogRecord | undefined,
  ): Promise<boolean> {
    const { notes } = this.#parts;
    const second = secondOf(boundMs);
    const isCover = (watch: Watch): boolean => covers(watch, offset, second);
    if (this.#watches.some(isCover)) return false;
    const earlier = await notes.upTo(second);
    if (earlier.some(isCover)) return false;
    const next = (await notes.firstAfter(second)) ?? this.#watches.find((it) => it.second > second);
    // A program can give its record any time, so only that of a server is proof.
    const lacksProof = record === undefined || !isOfServer(record);
    // A page of 0.3.0 does not say who has served it. Only a position from before the upgrade needs no note.
    if (next === undefined || offset < next.from)
      return (isWatched || earlier.length > 0) && lacksProof;
    if (next.jumpedFrom === undefined) return lacksProof;
    // No page was served in the time that the clock has skipped. Before that, the jump may have been a mere sleep of the machine.
    return second > next.jumpedFrom || record === undefined;
  }

  #begin(timeMs: number, from: number): void {
    this.#current = { second: secondOf(timeMs), from, end: from, notedEnd: 0 };
    this.#endAtJump = Math.min(this.#endAtJump, from);
    this.#add(this.#current);
  }

  #add(watch: OwnWatch): void {
    this.#watches = [...this.#watches.filter(isUnnoted).slice(1 - UNNOTED_WATCHES_MAX), watch];
  }

  #advance(end: number): void {
    const current = this.#current!;
    current.end = end;
    this.#end = end;
    if (!this.#hasSeenEnd) current.from = end;
    // It rejects only when the server leaves the partition.
    if (!this.#isNoting && isUnnoted(current)) this.#noteRegularly().catch(() => {});
  }

  #readClock(): void {
    const { clock } = this.#parts;
    const wallMs = clock.wallTimeMs();
    const monotonicMs = clock.monotonicMs();
    const passedMs = monotonicMs - this.#monotonicMs;
    const expectedMs = this.#wallMs + passedMs;
    // The clock may have been set at any moment since it was last read.
    const setToMs = wallMs - passedMs;
    this.#wallMs = wallMs;
    this.#monotonicMs = monotonicMs;
    if (wallMs - expectedMs > JUMP_MS) this.#onJump(expectedMs, setToMs);
    else if (expectedMs - wallMs > JUMP_MS && secondOf(setToMs) < (this.#current?.second ?? 0))
      this.#begin(setToMs, this.#end);
  }

  /** The machine may have resumed from a snapshot at any earlier moment, and then have refilled the log with the snapshot's time. */
  #onJump(fromMs: number, toMs: number): void {
    const from = this.#endAtJump;
    if (this.#end <= from) return;
    this.#endAtJump = this.#end;
    this.#current = undefined;
    for (const watch of this.#watches) {
      watch.from = Math.min(watch.from, from);
      watch.end = Math.min(watch.end, from);
    }
    const jumpedFrom = secondOf(fromMs);
    this.#add({ second: secondOf(toMs), from, end: this.#end, jumpedFrom, notedEnd: 0 });
  }

  async #noteRegularly(): Promise<void> {
    this.#isNoting = true;
    for (let failures = 0; failures < ATTEMPTS_MAX && this.#watches.some(isUnnoted);) {
      await this.#parts.changes.pause(INTERVAL_MS);
      const notedEnd = this.#current?.notedEnd;
      await this.noteNow();
      failures = this.#current?.notedEnd === notedEnd ? failures + 1 : 0;
    }
    this.#isNoting = false;
  }

  /** A write can wait until the cluster is back from a restore. It must not bring a lost watch there. */
  #mayNote(watch: OwnWatch): boolean {
    const isAttached = this.#current !== undefined || watch.jumpedFrom !== undefined;
    return isAttached && this.#watches.includes(watch);
  }

  async #note(watch: OwnWatch): Promise<void> {
    const { from, end, second, jumpedFrom } = watch;
    const mayNote = (): boolean => this.#mayNote(watch) && end <= watch.end;
    if (!mayNote()) return;
    if (jumpedFrom !== undefined) await this.#takeBack(watch);
    else if (watch.notedEnd === 0) await this.#noteCrashed(watch, mayNote);
    if (await this.#store({ second, from, end, jumpedFrom }, mayNote)) watch.notedEnd = end;
  }

  /** Resolves with whether the notes now cover the watch. */
  async #store(watch: Watch, mayNote: () => boolean): Promise<boolean> {
    const { notes, landmarks } = this.#parts;
    const { second, from, end } = watch;
    const earlier = await notes.upTo(second);
    if (earlier.some((it) => it.end >= end)) return true;
    // With such a landmark, an earlier note can take in this watch and yet vouch for no earlier time.
    const [, landmarkSecond = 0] = (await landmarks.at(from)) ?? [];
    const isJoinable = (it: Watch | undefined): boolean =>
      landmarkSecond >= second && it !== undefined && it.end >= from;
    const key = earlier.findLast(isJoinable)?.second ?? second;
    let isStored = false;
    await notes.change(key, (stored) => {
      isStored = mayNote() && (key === second || isJoinable(stored));
      if (!isStored || (stored?.end ?? 0) >= end) return undefined;
      return { ...(stored ?? watch), end };
    });
    for (const it of isStored ? earlier : [])
      if (it.second > key)
        await notes.change(it.second, (stored) => (stored && stored.end <= end ? null : undefined));
    return isStored;
  }

  /** Notes the last moments of a server that has crashed, as long as the log still has the records that tell their time. */
  async #noteCrashed({ second, from }: Watch, mayNote: () => boolean): Promise<void> {
    const { notes, recordAt } = this.#parts;
    const notedEnd = Math.max(0, ...(await notes.upTo(second)).map(({ end }) => end));
    if (notedEnd >= from) return;
    const first = await recordAt(notedEnd);
    const last = await recordAt(from - 1);
    if (!first || !last || !isOfServer(last)) return;
    if (Math.abs(last.timestampMs - first.timestampMs) > UNNOTED_MS_MAX) return;
    // If the first record proves no time, the last one shows by when the log had them all.
    const { timestampMs } = isOfServer(first) ? first : last;
    await this.#store(
      { second: secondOf(Math.max(0, timestampMs)), from: notedEnd, end: from },
      mayNote,
    );
  }

  /** Ends the notes from before a jump of the clock where the doubt begins. */
  async #takeBack({ second, from }: Watch): Promise<void> {
    const { notes } = this.#parts;
    for (const it of await notes.upTo(second - 1))
      await notes.change(it.second, (stored) =>
        stored && stored.end > from ? { ...stored, end: from } : undefined,
      );
  }
}
