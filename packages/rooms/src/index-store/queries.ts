/** The queries of `PartitionIndex`, on the entries that an index had at one moment. */
import type { WorkSlices } from '@odradek/ports';
import { EMPTY_DIGEST, toggleRow } from '../records/digest.ts';
import {
  changesOf,
  DELETION,
  EVENT,
  inverted,
  isFlagged,
  isRemoved,
  isSameGroup,
  KEY_WORDS,
  kindAt,
  numberAt,
  offsetAt,
  OWNER_BITS,
  putGroup,
  putNumber,
  ROW,
  STAMP,
  SUB_KEY,
  summaryOf,
  VALUE,
  WORD_MAX,
  WRITE,
  type Kind,
} from './entries.ts';
import type { Hashes } from './keyed-hash.ts';
import type {
  Between,
  EarlierWrite,
  IndexedRoom,
  LastChanges,
  RowsOfRoom,
  Sizes,
} from './partition-index.ts';
import { allKeys, NO_WORDS, scan, type KeyRange, type Run, type Visit } from './scan.ts';

export interface RoomsPage {
  readonly rooms: readonly IndexedRoom[];
  readonly next: string | undefined;
}

/** The group of the last room of a page. */
const PAGE_END = /^(\d{1,10})-(\d{1,10})-(\d{1,10})$/;

/** All keys of one kind in a group. */
function keysOf(group: Uint32Array, kind: Kind): KeyRange {
  const low = new Uint32Array(KEY_WORDS);
  putGroup(low, 0, group, kind);
  return { low, high: low.slice().fill(WORD_MAX, SUB_KEY) };
}

const nameAt = (words: Uint32Array, at: number): string => `${words[at]} ${words[at + 1]}`;

export class Queries {
  readonly #runs: readonly Run[];
  readonly #logStart: number;
  readonly #hashes: Hashes;
  readonly #slices: WorkSlices;

  constructor(runs: readonly Run[], logStart: number, hashes: Hashes, slices: WorkSlices) {
    this.#runs = runs;
    this.#logStart = logStart;
    this.#hashes = hashes;
    this.#slices = slices;
  }

  deletedAt(room: string): Promise<number> {
    return this.#deletedAt(this.#groupOf(room));
  }

  async lastChanges(room: string, author: string | undefined): Promise<LastChanges> {
    const { changedAt, erasures } = await this.#summary(this.#groupOf(room));
    let erasedAt = -1;
    if (author !== undefined) erasedAt = erasures.get(nameAt(this.#hashes.name(author), 0)) ?? -1;
    else for (const offset of erasures.values()) erasedAt = Math.max(erasedAt, offset);
    return { changedAt, erasedAt };
  }

  async changes(room: string, range: Between, count: number): Promise<number[]> {
    const group = this.#groupOf(room);
    const offsets: number[] = [];
    if ((await this.#summary(group)).changedAt > range.after)
      await this.#scanBetween(group, keysOf(changesOf(group), EVENT), range, (words, at) => {
        return offsets.push(offsetAt(words, at)) < count;
      });
    return offsets;
  }

  async edits(room: string, range: Between): Promise<ReadonlyMap<number, number>> {
    const group = this.#groupOf(room);
    const edits = new Map<number, number>();
    if ((await this.#summary(group)).changedAt > range.after)
      await this.#scanBetween(group, keysOf(changesOf(group), ROW), range, (words, at) => {
        edits.set(numberAt(words, at + SUB_KEY), offsetAt(words, at));
        return true;
      });
    return edits;
  }

  async events(room: string, range: Between, count: number, isNewest: boolean): Promise<number[]> {
    const offsets: number[] = [];
    if (count > 0)
      await this.#scanEvents(
        this.#groupOf(room),
        range,
        isNewest,
        (words, at) => offsets.push(offsetAt(words, at)) < count,
      );
    return isNewest ? offsets.toReversed() : offsets;
  }

  async hasEvent(room: string, offset: number, timestampMs: number): Promise<boolean> {
    const group = this.#groupOf(room);
    const range = { after: offset - 1, before: offset + 1 };
    let isFound = false;
    const visit: Visit = (words, at) => {
      isFound = words[at + STAMP] === timestampMs >>> 0;
      return false;
    };
    await this.#scanBetween(group, keysOf(group, EVENT), range, visit);
    if (!isFound) await this.#scanBetween(group, keysOf(changesOf(group), EVENT), range, visit);
    return isFound;
  }

  async countEvents(room: string, after: number, except: string, max: number): Promise<number> {
    const [author0, author1] = this.#hashes.name(except);
    let count = 0;
    if (max > 0)
      await this.#scanEvents(
        this.#groupOf(room),
        { after, before: Infinity },
        false,
        (words, at) => {
          if (words[at + VALUE] !== author0 || words[at + VALUE + 1] !== author1) count++;
          return count < max;
        },
      );
    return count;
  }

  async row(room: string, key: string, orTombstone: boolean): Promise<number | undefined> {
    const { low } = keysOf(this.#hashes.room(room), ROW);
    low.set(this.#hashes.name(key), SUB_KEY);
    const entry = await this.#first({ low, high: low });
    if (entry === undefined || (isFlagged(entry, 0) && !orTombstone)) return undefined;
    return offsetAt(entry, 0) < (await this.#startOf(room)) ? undefined : offsetAt(entry, 0);
  }

  async rows(room: string, after: number): Promise<RowsOfRoom> {
    const start = await this.#startOf(room);
    const offsets: number[] = [];
    let digest = EMPTY_DIGEST;
    await scan(this.#runs, keysOf(this.#hashes.room(room), ROW), this.#slices, (words, at) => {
      const offset = offsetAt(words, at);
      if (offset < start) return true;
      const exists = !isFlagged(words, at);
      if (exists) digest = toggleRow(digest, offset, words[at + STAMP]!);
      if (offset > after && (exists || after >= 0)) offsets.push(offset);
      return true;
    });
    return { offsets: new Float64Array(offsets).sort(), digest };
  }

  async allRows({ after, before }: Between, count: number): Promise<Float64Array> {
    const range = allKeys();
    range.high[1] = OWNER_BITS[1] - 1;
    const entries = this.#runs.reduce((sum, run) => sum + run.count, 0);
    const offsets = new Float64Array(Math.min(entries, 2 * count));
    let deletion: Uint32Array = NO_WORDS;
    let [found, end] = [0, before];
    await scan(this.#runs, range, this.#slices, (words, at) => {
      const [kind, offset] = [kindAt(words, at), offsetAt(words, at)];
      if (kind === DELETION) deletion = words.subarray(at);
      if (kind !== ROW || isFlagged(words, at)) return true;
      if (offset <= after || offset >= end || offset < this.#logStart) return true;
      if (isSameGroup(words, at, deletion, 0) && offset < offsetAt(deletion, 0)) return true;
      offsets[found++] = offset;
      if (found === 2 * count) [found, end] = [count, offsets.sort()[count]!];
      return true;
    });
    return offsets.subarray(0, found).sort().subarray(0, count);
  }

  async write(room: string, writer: string, sequence: number): Promise<EarlierWrite> {
    // Backwards from the sequence, the first entry is the write itself, or the next later one.
    const { low, high } = keysOf(this.#hashes.writer(room, writer), WRITE);
    putNumber(high, SUB_KEY, inverted(sequence));
    const entry = await this.#first({ low, high, isBackward: true });
    if (entry === undefined) return undefined;
    if (numberAt(entry, SUB_KEY) !== inverted(sequence)) return 'passed';
    return isFlagged(entry, 0) ? 'refused' : { offset: offsetAt(entry, 0) };
  }

  async lastWrite(room: string, writer: string): Promise<number> {
    const entry = await this.#first(keysOf(this.#hashes.writer(room, writer), WRITE));
    return entry === undefined ? -1 : inverted(numberAt(entry, SUB_KEY));
  }

  async sizes(owner: string): Promise<Sizes> {
    const group = this.#hashes.owner(owner);
    const range = { low: keysOf(group, DELETION).low, high: keysOf(group, ROW).high };
    const offsets: number[] = [];
    let [start, bytes] = [this.#logStart, 0];
    await scan(this.#runs, range, this.#slices, (words, at) => {
      const [kind, offset] = [kindAt(words, at), offsetAt(words, at)];
      if (kind === DELETION) start = Math.max(start, offset + 1);
      if (offset < start || isFlagged(words, at)) return true;
      offsets.push(offset);
      bytes += words[at + STAMP]!;
      return true;
    });
    return { offsets: new Float64Array(offsets).sort(), bytes };
  }

  async rooms(after: string | undefined, count: number): Promise<RoomsPage> {
    const range = allKeys();
    range.high[1] = OWNER_BITS[1] - 1;
    if (after !== undefined) {
      const group = PAGE_END.exec(after)?.slice(1);
      if (group === undefined)
        throw new RangeError('"after" must be the "next" of a list of rooms');
      range.low.set(keysOf(Uint32Array.from(group, Number), WRITE).high);
    }
    const rooms: { lastOffset: number; count: number }[] = [];
    const withEvents = new Map<IndexedRoom, Uint32Array>();
    let room: (typeof rooms)[number] | undefined;
    let group: Uint32Array = NO_WORDS;
    let start = 0;
    let listed = after;
    let next: string | undefined;
    await scan(this.#runs, range, this.#slices, (words, at) => {
      const kind = kindAt(words, at);
      if (kind === WRITE) return true;
      if (group === NO_WORDS || !isSameGroup(words, at, group, 0)) {
        group = words.subarray(at, at + SUB_KEY);
        start = this.#logStart;
        room = undefined;
      }
      const offset = offsetAt(words, at);
      if (kind === DELETION) start = Math.max(start, offset + 1);
      if (offset < start || (kind === ROW && isFlagged(words, at))) return true;
      if (kind === EVENT && isRemoved(words, at)) return true;
      if (room === undefined) {
        if (rooms.length >= count) {
          next = listed ?? '0-0-0';
          return false;
        }
        rooms.push((room = { lastOffset: offset, count: 0 }));
        listed = group.join('-');
        if (kind === EVENT) withEvents.set(room, group);
      }
      room.count++;
      room.lastOffset = Math.max(room.lastOffset, offset);
      return true;
    });
    const shown: IndexedRoom[] = [];
    for (const each of rooms) {
      const ofEvents = withEvents.get(each);
      const rest = ofEvents === undefined ? each : await this.#withoutErased(each, ofEvents);
      if (rest !== undefined) shown.push(rest);
    }
    return { rooms: shown, next };
  }

  /** A copy, because the hashes share their memory. */
  #groupOf(room: string): Uint32Array {
    return this.#hashes.room(room).slice();
  }

  async #deletedAt(group: Uint32Array): Promise<number> {
    const runs = this.#runs.filter((run) => run.hasDeletions);
    if (runs.length === 0) return -1;
    const entry = await this.#first(keysOf(group, DELETION), runs);
    return entry === undefined ? -1 : offsetAt(entry, 0);
  }

  /** `erasures` has the offset of each author's last one, by `nameAt`. */
  async #summary(
    group: Uint32Array,
  ): Promise<{ changedAt: number; erasures: ReadonlyMap<string, number> }> {
    const runs = this.#runs.filter((run) => run.hasDeletions);
    const summary = { changedAt: -1, erasures: new Map<string, number>() };
    if (runs.length > 0)
      await scan(runs, keysOf(summaryOf(group), DELETION), this.#slices, (words, at) => {
        const offset = offsetAt(words, at);
        if (words[at + SUB_KEY] === 0 && words[at + SUB_KEY + 1] === 0) summary.changedAt = offset;
        else summary.erasures.set(nameAt(words, at + SUB_KEY), offset);
        return true;
      });
    return summary;
  }

  /** The lowest offset at which a record of the room counts. */
  async #startOf(room: string): Promise<number> {
    return Math.max(this.#logStart, (await this.deletedAt(room)) + 1);
  }

  /** Leaves out removed and erased events. */
  async #scanEvents(
    group: Uint32Array,
    range: Between,
    isBackward: boolean,
    visit: Visit,
  ): Promise<void> {
    const { erasures } = await this.#summary(group);
    const isErased = (words: Uint32Array, at: number): boolean =>
      erasures.size > 0 && offsetAt(words, at) < (erasures.get(nameAt(words, at + VALUE)) ?? -1);
    await this.#scanBetween(
      group,
      { ...keysOf(group, EVENT), isBackward },
      range,
      (words, at) => isRemoved(words, at) || isErased(words, at) || visit(words, at),
    );
  }

  /** For keys that end with an offset in the room of `group`. */
  async #scanBetween(
    group: Uint32Array,
    keys: KeyRange,
    { after, before }: Between,
    visit: Visit,
  ): Promise<void> {
    const first = Math.max(after + 1, this.#logStart, (await this.#deletedAt(group)) + 1);
    const last = Math.min(before - 1, Number.MAX_SAFE_INTEGER);
    if (!(first <= last)) return;
    putNumber(keys.low, SUB_KEY, first);
    putNumber(keys.high, SUB_KEY, last);
    await scan(this.#runs, keys, this.#slices, visit);
  }

  /** Undefined if all its events are erased. */
  async #withoutErased(room: IndexedRoom, group: Uint32Array): Promise<IndexedRoom | undefined> {
    if ((await this.#summary(group)).erasures.size === 0) return room;
    const rest = { lastOffset: -1, count: 0 };
    await this.#scanEvents(group, { after: -1, before: Infinity }, false, (words, at) => {
      [rest.lastOffset, rest.count] = [offsetAt(words, at), rest.count + 1];
      return true;
    });
    return rest.count > 0 ? rest : undefined;
  }

  async #first(range: KeyRange, runs = this.#runs): Promise<Uint32Array | undefined> {
    let entry: Uint32Array | undefined;
    await scan(runs, range, this.#slices, (words, at) => {
      entry = words.subarray(at);
      return false;
    });
    return entry;
  }
}
