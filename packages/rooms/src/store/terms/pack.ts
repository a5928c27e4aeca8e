/** Takes the tail of a block into its packed part. A block that has grown too large is split, and a small one joins the next. */
import { utf8Decode } from '@odradek/protocol/utf8';
import type { BufferedTable } from '../table/buffered-table.ts';
import { BYTES } from '../table/codecs.ts';
import { keyAfter } from '../table/keys.ts';
import { Block, END, ENTRIES_PER_CHUNK, HEAD, blockFor, headKeyOf } from './block.ts';
import { rewritten, termsByPosition } from './dictionary.ts';
import { decodeChunk, encodeChunk, type PackedEntry, type Tail } from './records.ts';

/** The weight of an entry is the length of its key and its terms. These bound the work of packing, and keep positions small. */
const BLOCK_WEIGHT_MAX = 1_000_000;
const BLOCK_WEIGHT_MIN = BLOCK_WEIGHT_MAX / 16;
const ENTRY_WEIGHT_MIN = 250;

/** It comes from a position of the packed part, or from the tail with its terms. */
interface Entry extends PackedEntry {
  readonly source: number | string;
}

const weightOf = ({ key, termsLength }: Entry): number =>
  Math.max(ENTRY_WEIGHT_MIN, key.length + termsLength);

const weightOfAll = (entries: readonly Entry[]): number =>
  entries.reduce((sum, it) => sum + weightOf(it), 0);

const pagesOf = (block: Block): Uint8Array[] => block.fences.map((_, at) => block.page(at));

/** Returns the blocks that it has replaced. Nothing of an entry that they had lost is left, not even in the key of a head. */
export function pack(table: BufferedTable, block: Block, newId: () => number): Block[] {
  const entries = entriesOf(block, block.tail());
  const isSmall = weightOfAll(entries) < BLOCK_WEIGHT_MIN && block.last !== END;
  const next = isSmall ? blockFor(table, block.prefix, keyAfter(block.last)) : undefined;
  if (next === undefined) {
    replace(table, block, entries, newId);
    return [block];
  }
  const terms = termsByPosition(pagesOf(block), block.head.count);
  const joining = entries.map((it): Entry =>
    typeof it.source === 'string' ? it : { ...it, source: terms[it.source]! },
  );
  replace(table, block, [], newId);
  replace(table, next, [...joining, ...entriesOf(next, next.tail())], newId);
  return [block, next];
}

/** In the order of their keys. */
function entriesOf(block: Block, tail: Tail): Entry[] {
  const entries: Entry[] = [];
  const changed = [...tail.keys()].sort();
  let next = 0;
  const takeNext = (): void => {
    const key = changed[next++]!;
    const entry = tail.get(key);
    if (entry === undefined) return;
    const { keyAt, terms } = entry;
    entries.push({ key, keyAt, termsLength: terms.length, source: utf8Decode(terms) });
  };
  for (let number = 0, source = 0; number < block.chunkCount; number++)
    for (const { key, keyAt, termsLength } of decodeChunk(block.chunk(number))) {
      while (next < changed.length && changed[next]! < key) takeNext();
      if (changed[next] !== key) entries.push({ key, keyAt, termsLength, source });
      source++;
    }
  while (next < changed.length) takeNext();
  return entries;
}

/** Rows often come in the order of the index. A cut in front of the new ones then leaves a full block behind. */
function partsOf(entries: readonly Entry[]): (readonly Entry[])[] {
  const total = weightOfAll(entries);
  if (entries.length === 0) return [];
  if (total <= BLOCK_WEIGHT_MAX || entries.length === 1) return [entries];
  const firstNew = entries.findIndex(({ source }) => typeof source === 'string');
  let cut = 1;
  for (let weight = weightOf(entries[0]!); cut < entries.length - 1; cut++) {
    if (cut >= firstNew && 2 * weight >= total) break;
    weight += weightOf(entries[cut]!);
    if (weight > BLOCK_WEIGHT_MAX) break;
  }
  return [entries.slice(0, cut), entries.slice(cut)];
}

function replace(
  table: BufferedTable,
  old: Block,
  entries: readonly Entry[],
  newId: () => number,
): void {
  const { prefix, head } = old;
  const oldPages = pagesOf(old);
  const parts = partsOf(entries);
  let kept = { chunks: 0, pages: 0 };
  table.delete(headKeyOf(prefix, old.last));
  table.delete(old.keyOf('tail'));
  for (const [at, part] of parts.entries()) {
    const { pages, fences } = dictionaryOf(part, oldPages, head.count);
    const last = old.last === END && at === parts.length - 1 ? END : part.at(-1)!.key;
    const block = new Block(table, prefix, last, {
      id: at === 0 ? head.id : newId(),
      first: part[0]!.key,
      count: part.length,
      fences: fences.join(' '),
    });
    table.put(headKeyOf(prefix, last), block.head, HEAD);
    // A block that is packed again before the buffer is written then needs no more memory.
    for (const [number, page] of pages.entries())
      table.putGrowing(block.keyOf('page', number), page, BYTES);
    for (let number = 0; number < block.chunkCount; number++) {
      const start = number * ENTRIES_PER_CHUNK;
      const chunk = part.slice(start, start + ENTRIES_PER_CHUNK);
      const isUnchanged =
        at === 0 &&
        chunk.length === ENTRIES_PER_CHUNK &&
        chunk.every(({ source }, index) => source === start + index);
      if (!isUnchanged) table.putGrowing(block.keyOf('chunk', number), encodeChunk(chunk), BYTES);
    }
    if (at === 0) kept = { chunks: block.chunkCount, pages: pages.length };
  }
  for (let at = kept.chunks; at < old.chunkCount; at++) table.delete(old.keyOf('chunk', at));
  for (let at = kept.pages; at < oldPages.length; at++) table.delete(old.keyOf('page', at));
}

function dictionaryOf(
  entries: readonly Entry[],
  oldPages: readonly Uint8Array[],
  oldCount: number,
): ReturnType<typeof rewritten> {
  const moves = new Int32Array(oldCount).fill(-1);
  const added = new Map<string, number[]>();
  entries.forEach(({ source }, position) => {
    if (typeof source === 'number') moves[source] = position;
    else
      for (const term of source.slice(1, -1).split(' ')) {
        const positions = added.get(term);
        if (positions === undefined) added.set(term, [position]);
        else positions.push(position);
      }
  });
  return rewritten(oldPages, moves, added);
}
