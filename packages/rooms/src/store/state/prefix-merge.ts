/**
 * Merges the parts of an index behind several prefixes. Between two steps of a scan it keeps the next few places of each part,
 * its *head*. So a step seeks only in the parts whose heads it uses up, and in those whose heads a write has changed.
 */
import { countInFront, type IndexRange } from '../../queries/ranges.ts';
import type { EntryChanges } from './entry-changes.ts';

/** A head has so many places at most, and ends with the one by which it has so many bytes. At first it has one. */
const HEAD_PLACES_MAX = 8;
const HEAD_BYTES_MAX = 1024;
/** Of a place without its text. */
const PLACE_BYTES = 96;

/** `keyAt` is where the row's key begins. It is undefined for a place in the order that has no row. */
export type Place = readonly [
  indexKey: string,
  keyAt?: number | undefined,
  isHiddenPlace?: boolean,
  /** Set if the row has one entry for its whole list, and so may lack the item. */
  isOfAnyItem?: boolean,
];

export interface MergeStep {
  /** Without them the merge serves only this step. */
  readonly changes: EntryChanges | undefined;
  /** The prefix of the index and the room. */
  readonly ofRoom: string;
  /** Stands for all else that decides which places there are. */
  readonly variant: string;
  /** The result is ascending. */
  prefixes(): readonly string[];
  readonly range: IndexRange;
  readonly isDescending: boolean;
  /** The places behind one prefix, without that. At least `count` of them are going to be taken. */
  open(prefix: string, range: IndexRange, count: number): Iterator<Place>;
  /** Called for each further prefix behind which a row has its place. */
  onRepeat(): void;
}

interface Head {
  readonly prefix: string;
  /** At least one. */
  readonly places: Place[];
}

const bytesOf = ([indexKey]: Place): number => PLACE_BYTES + 2 * indexKey.length;

/** It serves one selection. */
export class PrefixMerge {
  bytes = 0;
  #isDescending = false;
  #prefixes: readonly string[] = [];
  /** By their first places. The next one comes last. */
  #heads: Head[] = [];
  readonly #byPrefix = new Map<string, Head>();
  /** The prefixes whose heads have to be read. One that is neither here nor has a head has no more places. */
  #unread = new Set<string>();
  /** What it has yet to pass. */
  #rest: IndexRange = ['', ''];
  #source: { changes: EntryChanges; mark: number; name: string } | undefined;

  /** The caller may stop after any place. */
  *places(step: MergeStep): Generator<Place> {
    const count = this.#goesOn(step) ? HEAD_PLACES_MAX : 1;
    const lists = new Map<string, Iterator<Place>>();
    for (;;) {
      for (const prefix of this.#unread) {
        if (!lists.has(prefix)) lists.set(prefix, step.open(prefix, this.#rest, count));
        this.#read(prefix, lists.get(prefix)!, count);
        this.#unread.delete(prefix);
      }
      if (this.#heads.length === 0) return;
      let place = this.#take();
      while (this.#heads.at(-1)?.places[0]![0] === place[0]) {
        const same = this.#take();
        if (place[1] === undefined) place = same;
        step.onRepeat();
      }
      const [from, to] = this.#rest;
      this.#rest = this.#isDescending ? [from, place[0]] : [`${place[0]}\u0000`, to];
      yield place;
    }
  }

  /** Brings the heads up to date. Returns false if it has to begin anew. */
  #goesOn(step: MergeStep): boolean {
    const { changes, ofRoom, range } = step;
    const name = ofRoom + step.variant;
    const source = this.#source;
    const isSame =
      source?.name === name &&
      source.changes === changes &&
      range[0] === this.#rest[0] &&
      range[1] === this.#rest[1];
    const changed = isSame ? source.changes.since(source.mark, ofRoom) : undefined;
    this.#source = changes && { changes, mark: changes.mark(), name };
    for (const indexKey of changed ?? []) this.#onChange(indexKey);
    if (changed) return true;
    this.#isDescending = step.isDescending;
    this.#prefixes = step.prefixes();
    this.#heads = [];
    this.#byPrefix.clear();
    this.#unread = new Set(this.#prefixes);
    this.#rest = range;
    this.bytes = 0;
    return false;
  }

  #onChange(changed: string): void {
    const prefix = this.#prefixes[countInFront(this.#prefixes, (it) => it <= changed) - 1];
    if (prefix === undefined || !changed.startsWith(prefix)) return;
    const indexKey = changed.slice(prefix.length);
    if (indexKey < this.#rest[0] || indexKey >= this.#rest[1]) return;
    const head = this.#byPrefix.get(prefix);
    if (head && this.#isBehind(indexKey, head.places.at(-1)![0])) return;
    this.#unread.add(prefix);
    if (head === undefined) return;
    this.#heads.splice(this.#heads.lastIndexOf(head), 1);
    this.#byPrefix.delete(prefix);
    for (const place of head.places) this.bytes -= bytesOf(place);
  }

  #read(prefix: string, list: Iterator<Place>, count: number): void {
    const head: Head = { prefix, places: [] };
    const bytesMax = this.bytes + HEAD_BYTES_MAX;
    while (head.places.length < count && this.bytes < bytesMax) {
      const place: Place | undefined = list.next().value;
      if (place === undefined) break;
      head.places.push(place);
      this.bytes += bytesOf(place);
    }
    if (head.places.length === 0) return;
    this.#byPrefix.set(prefix, head);
    this.#sortIn(head);
  }

  #take(): Place {
    const head = this.#heads.pop()!;
    const place = head.places.shift()!;
    this.bytes -= bytesOf(place);
    if (head.places.length > 0) this.#sortIn(head);
    else {
      this.#byPrefix.delete(head.prefix);
      this.#unread.add(head.prefix);
    }
    return place;
  }

  #sortIn(head: Head): void {
    const [indexKey] = head.places[0]!;
    const at = countInFront(this.#heads, ({ places }) => !this.#isBehind(indexKey, places[0]![0]));
    this.#heads.splice(at, 0, head);
  }

  #isBehind(indexKey: string, other: string): boolean {
    return this.#isDescending ? indexKey < other : indexKey > other;
  }
}
