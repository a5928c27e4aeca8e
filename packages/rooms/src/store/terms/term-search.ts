/** Finds the candidates of a search in the order of its index, block by block (block.ts). */
import { utf8Encode } from '@odradek/protocol/utf8';
import { countInFront, type IndexRange } from '../../queries/ranges.ts';
import type { SoughtTerms } from '../../queries/search/terms.ts';
import type { BufferedTable } from '../table/buffered-table.ts';
import { textIn, textKey } from '../table/keys.ts';
import { ANY_TERM, Block, ENTRIES_PER_CHUNK, HEAD, blockFor, headKeyOf } from './block.ts';
import { visitPositions } from './dictionary.ts';
import { entryInChunk, type PackedEntry, type Tail } from './records.ts';

/** Further terms would seldom rule out a row, and the filter checks all words anyway. */
const INTERSECTED_MAX = 6;
const HEADS_FIRST = 2;

/** Without `keyAt` no candidate is there, but the search has passed that key. */
type Place = readonly [key: string, keyAt?: number];

interface Term {
  readonly text: string;
  readonly bytes: Uint8Array;
  readonly isBeginning: boolean;
  /** What the terms of an entry in a tail must contain. */
  readonly needle: Uint8Array;
  /** By the byte that lies under the needle's last one: how far the needle can move on (Horspool's algorithm). */
  readonly shifts: Uint8Array;
}

/** What a search has found in one block. */
interface Findings {
  readonly tail: Tail;
  /** Ascending: the candidates in the packed part, which the tail may overrule. */
  readonly positions: readonly number[];
  readonly chunks: (Uint8Array | undefined)[];
}

function termOf(given: string, isBeginning: boolean): Term {
  const text = textKey(given);
  const needle = utf8Encode(isBeginning ? ` ${text}` : ` ${text} `);
  const shifts = new Uint8Array(256).fill(needle.length);
  for (let at = 0; at < needle.length - 1; at++) shifts[needle[at]!] = needle.length - 1 - at;
  return { text, bytes: utf8Encode(text), isBeginning, needle, shifts };
}

function contains(terms: Uint8Array, { needle, shifts }: Term): boolean {
  const { length } = needle;
  for (let at = 0; at + length <= terms.length; at += shifts[terms[at + length - 1]!]!) {
    let same = 0;
    while (same < length && terms[at + same] === needle[same]) same++;
    if (same === length) return true;
  }
  return false;
}

/** It serves one step of a scan, in which the table does not change. */
export class TermSearch {
  /** The work so far: the reads of the table, and the entries of tails. */
  seeks = 0;
  entries = 0;
  readonly #table: BufferedTable;
  readonly #terms: Term[];
  readonly #any = termOf(ANY_TERM, false);
  readonly #isDescending: boolean;
  /** By the id of the block, because several ranges can lie in one. */
  readonly #findings = new Map<number, Findings>();

  constructor(table: BufferedTable, { whole, beginning }: SoughtTerms, isDescending: boolean) {
    this.#table = table;
    this.#terms = whole.slice(0, INTERSECTED_MAX).map((it) => termOf(it, false));
    if (beginning !== undefined) this.#terms.push(termOf(beginning, true));
    this.#isDescending = isDescending;
  }

  /** It also gives a key of each block without `keyAt`, so that a step can end although it finds nothing. */
  *candidates(prefix: string, range: IndexRange): Generator<Place> {
    const from = textKey(range[0]);
    const to = textKey(range[1]);
    for (const block of this.#blocks(prefix, from, to))
      for (const [key, keyAt] of this.#placesIn(block, from, to))
        yield keyAt === undefined ? [textIn(key)] : [textIn(key), keyAt];
  }

  *#blocks(prefix: string, from: string, to: string): Generator<Block> {
    const isBackward = this.#isDescending;
    this.seeks++;
    const highest = isBackward ? blockFor(this.#table, prefix, to) : undefined;
    if (highest) yield highest;
    const end = headKeyOf(prefix, isBackward ? to : '\ud7ff');
    const range = { from: headKeyOf(prefix, from), to: end, isBackward };
    for (const entry of this.#table.entries(range, HEAD, HEADS_FIRST)) {
      const block = Block.at(this.#table, prefix, entry);
      yield block;
      if (block.last >= to) return;
    }
  }

  *#placesIn(block: Block, from: string, to: string): Generator<Place> {
    const findings = this.#findings.get(block.head.id) ?? this.#search(block);
    const { tail, positions } = findings;
    const entryAt = (position: number): PackedEntry => this.#entryAt(block, findings, position);
    const countBelow = (key: string): number =>
      countInFront(positions, (it) => entryAt(it).key < key);
    const { first } = block.head;
    const start = first === undefined || first >= from ? 0 : countBelow(from);
    const end = block.last < to ? positions.length : countBelow(to);
    const others = this.#unpackedIn(tail, first).filter(([key]) => key >= from && key < to);
    // The last one comes first.
    others.sort(([one], [other]) => (this.#isInFront(one, other) ? 1 : -1));
    for (let passed = 0; passed < end - start; passed++) {
      const { key, keyAt } = entryAt(
        positions[this.#isDescending ? end - 1 - passed : start + passed]!,
      );
      if (tail.has(key)) continue;
      while (others.length > 0 && this.#isInFront(others.at(-1)![0], key)) yield others.pop()!;
      if (others.at(-1)?.[0] === key) others.pop();
      yield [key, keyAt];
    }
    yield* others.reverse();
  }

  /** The candidates in the tail, and the block's first key. */
  #unpackedIn(tail: Tail, first: string | undefined): Place[] {
    const places: Place[] = [];
    for (const [key, entry] of tail) {
      if (entry === undefined) continue;
      const hasAll = this.#terms.every((term) => contains(entry.terms, term));
      if (hasAll || entry.terms[1] === this.#any.bytes[0]) places.push([key, entry.keyAt]);
    }
    if (first !== undefined && !places.some(([key]) => key === first)) places.push([first]);
    return places;
  }

  #isInFront(key: string, other: string): boolean {
    return this.#isDescending ? key > other : key < other;
  }

  #search(block: Block): Findings {
    const findings = { tail: block.tail(), positions: this.#positionsIn(block), chunks: [] };
    this.seeks++;
    this.entries += findings.tail.size;
    this.#findings.set(block.head.id, findings);
    return findings;
  }

  #positionsIn(block: Block): number[] {
    const { fences } = block;
    // For each entry: how many of the terms it has, up to the first that it lacks.
    const counts = new Uint8Array(block.head.count);
    let positions: number[] = [];
    for (const [at, term] of this.#terms.entries()) {
      const found: number[] = [];
      this.#visit(block, fences, term, (position) => {
        if (counts[position] !== at) return;
        counts[position] = at + 1;
        found.push(position);
      });
      positions = found;
      if (found.length === 0) break;
    }
    this.#visit(block, fences, this.#any, (position) => positions.push(position));
    return positions.sort((one, other) => one - other);
  }

  #visit(
    block: Block,
    fences: readonly string[],
    { text, bytes, isBeginning }: Term,
    visit: (position: number) => void,
  ): void {
    const behind = countInFront(fences, (it) => it <= text);
    const hasIt = (at: number): boolean =>
      at < behind || (isBeginning && fences[at]?.startsWith(text) === true);
    for (let at = Math.max(0, behind - 1); hasIt(at); at++) {
      this.seeks++;
      visitPositions(block.page(at), bytes, isBeginning, visit);
    }
  }

  #entryAt(block: Block, { chunks }: Findings, position: number): PackedEntry {
    const number = Math.floor(position / ENTRIES_PER_CHUNK);
    if (chunks[number] === undefined) this.seeks++;
    chunks[number] ??= block.chunk(number);
    return entryInChunk(chunks[number], position % ENTRIES_PER_CHUNK);
  }
}
