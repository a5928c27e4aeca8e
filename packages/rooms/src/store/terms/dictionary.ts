/**
 * The dictionary of a block has its terms in order, cut into *pages*. With each term come the positions of the entries
 * that have it, in no order.
 *
 *     item: the length of the term (1 byte), the term in UTF-8, the count of the positions, the positions (2 bytes each)
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';

/** A page is longer only if it has a single item. */
const PAGE_BYTES = 4000;
const SPACE = 0x20;

export interface Dictionary {
  readonly pages: readonly Uint8Array[];
  /** The first term of each page. */
  readonly fences: readonly string[];
}

const numberAt = (bytes: Uint8Array, at: number): number => bytes[at]! | (bytes[at + 1]! << 8);
const endOfTerm = (page: Uint8Array, item: number): number => item + 1 + page[item]!;
const endOfItem = (page: Uint8Array, termEnd: number): number =>
  termEnd + 2 + 2 * numberAt(page, termEnd);

/** Negative if the item's term is lower than the bytes of `term` from `from` to `to`. */
function compare(page: Uint8Array, item: number, term: Uint8Array, from: number, to: number) {
  const length = page[item]!;
  const common = Math.min(length, to - from);
  for (let at = 0; at < common; at++) {
    const difference = page[item + 1 + at]! - term[from + at]!;
    if (difference !== 0) return difference;
  }
  return length - (to - from);
}

/** Visits the positions of a term, or with `isBeginning` those of all terms that begin with it. */
export function visitPositions(
  page: Uint8Array,
  term: Uint8Array,
  isBeginning: boolean,
  visit: (position: number) => void,
): void {
  for (let item = 0, end = 0; item < page.length; item = end) {
    const termEnd = endOfTerm(page, item);
    end = endOfItem(page, termEnd);
    const order = compare(page, item, term, 0, term.length);
    if (order < 0) continue;
    const start = item + 1;
    const isMatch =
      order === 0 ||
      (isBeginning &&
        page[item]! > term.length &&
        term.every((byte, at) => byte === page[start + at]));
    if (!isMatch) return;
    for (let at = termEnd + 2; at < end; at += 2) visit(numberAt(page, at));
  }
}

/** The terms of each of `count` positions, with a space on both sides of each. */
export function termsByPosition(pages: readonly Uint8Array[], count: number): string[] {
  const terms = Array.from({ length: count }, () => ' ');
  for (const page of pages)
    for (let item = 0, end = 0; item < page.length; item = end) {
      const termEnd = endOfTerm(page, item);
      const term = `${utf8Decode(page, item + 1, termEnd)} `;
      end = endOfItem(page, termEnd);
      for (let at = termEnd + 2; at < end; at += 2) terms[numberAt(page, at)] += term;
    }
  return terms;
}

/**
 * Makes the next version of a dictionary in one pass over its bytes.
 *
 * @param moves - for each old position the new one, or -1 if the entry is gone
 * @param added - the new positions of further entries, by term
 */
export function rewritten(
  pages: readonly Uint8Array[],
  moves: Int32Array,
  added: ReadonlyMap<string, readonly number[]>,
): Dictionary {
  const terms = [...added.keys()].sort();
  const termBytes = utf8Encode(`${terms.join(' ')} `);
  let size = termBytes.length;
  for (const page of pages) size += page.length;
  for (const positions of added.values()) size += 2 + 2 * positions.length;
  const writer = new Writer(size);
  // The next of `terms`, and where its bytes are.
  let next = 0;
  let from = 0;
  let to = termBytes.indexOf(SPACE);
  const takeNext = (): void => {
    writer.add(added.get(terms[next++]!)!);
    from = to + 1;
    to = termBytes.indexOf(SPACE, from);
  };
  const writeNext = (): void => {
    writer.begin(termBytes, from, to);
    takeNext();
    writer.end();
  };
  for (const page of pages)
    for (let item = 0; item < page.length;) {
      const order = next < terms.length ? compare(page, item, termBytes, from, to) : -1;
      if (order > 0) {
        writeNext();
        continue;
      }
      const termEnd = endOfTerm(page, item);
      writer.begin(page, item + 1, termEnd);
      item = endOfItem(page, termEnd);
      writer.move(page, termEnd + 2, item, moves);
      if (order === 0) takeNext();
      writer.end();
    }
  while (next < terms.length) writeNext();
  return writer.finish();
}

class Writer {
  readonly #bytes: Uint8Array;
  readonly #pageStarts: number[] = [];
  #pageStart = -PAGE_BYTES;
  #item = 0;
  #end = 0;

  constructor(size: number) {
    this.#bytes = new Uint8Array(size);
  }

  begin(term: Uint8Array, from: number, to: number): void {
    const bytes = this.#bytes;
    let end = this.#item;
    bytes[end++] = to - from;
    for (let at = from; at < to; at++) bytes[end++] = term[at]!;
    this.#end = end + 2;
  }

  move(page: Uint8Array, from: number, to: number, moves: Int32Array): void {
    const bytes = this.#bytes;
    let end = this.#end;
    for (let at = from; at < to; at += 2) {
      const position = moves[numberAt(page, at)]!;
      if (position < 0) continue;
      bytes[end++] = position;
      bytes[end++] = position >> 8;
    }
    this.#end = end;
  }

  add(positions: readonly number[]): void {
    for (const position of positions) {
      this.#bytes[this.#end++] = position;
      this.#bytes[this.#end++] = position >> 8;
    }
  }

  /** A term without positions is left out. */
  end(): void {
    const termEnd = endOfTerm(this.#bytes, this.#item);
    const count = (this.#end - termEnd - 2) >> 1;
    if (count === 0) return;
    this.#bytes[termEnd] = count;
    this.#bytes[termEnd + 1] = count >> 8;
    if (this.#end - this.#pageStart > PAGE_BYTES) {
      this.#pageStart = this.#item;
      this.#pageStarts.push(this.#item);
    }
    this.#item = this.#end;
  }

  finish(): Dictionary {
    const pages = this.#pageStarts.map((start, at, starts) =>
      this.#bytes.subarray(start, starts[at + 1] ?? this.#item),
    );
    return { pages, fences: pages.map((page) => utf8Decode(page, 1, endOfTerm(page, 0))) };
  }
}
