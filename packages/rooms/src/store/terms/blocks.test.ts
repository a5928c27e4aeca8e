/** Compares blocks of terms with a map, while they are packed, split and joined. */
import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { createMemoryEngine } from '../engine/memory.ts';
import { BufferedTable } from '../table/buffered-table.ts';
import { BYTES } from '../table/codecs.ts';
import { keysUnder, textKey } from '../table/keys.ts';
import { BlockWriter, encodeTerms } from './block-writer.ts';
import { ANY_TERM, headKeyOf } from './block.ts';
import { TermSearch } from './term-search.ts';

const PLACE = { prefix: 'b', remains: '!' };
const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);
/** They make an entry heavy, so that a few hundred fill a block. */
const FILLERS = upTo(20).map((n) => `${n}`.padEnd(160, 'f'));

async function start() {
  const table = new BufferedTable(await createMemoryEngine().open('t'));
  let lastId = 0;
  const writer = new BlockWriter(table, () => ++lastId);
  const model = new Map<string, string[]>();
  const under = (prefix: string) => [...table.entries(keysUnder(prefix), BYTES, 500)];
  return {
    ...{ table, model },
    set(key: string, terms: string[] | undefined): void {
      if (model.delete(key)) writer.set(PLACE, textKey(key), undefined);
      if (terms === undefined) return;
      model.set(key, terms);
      writer.set(PLACE, textKey(key), { keyAt: key.length, terms: encodeTerms(terms, 1)! });
    },
    removeRemains: () => [...writer.removeRemains(PLACE.remains)],
    blockCount: () => under(headKeyOf(PLACE.prefix, '')).length,
    text: () =>
      under('')
        .map(([key, value]) => key + new TextDecoder().decode(value))
        .join(),
  };
}

it.each(seeds(1))('finds what a map has, and keeps nothing else, with seed %i', async (seed) => {
  const random = seededRandom(seed);
  const below = (end: number): number => random.uint32() % end;
  const pick = <T>(all: readonly T[]): T => all[below(all.length)]!;
  const word = (): string => pick([`a${below(3)}`, `a${below(2000)}`, `é${below(30)}`, '\ud840']);
  const anyKey = (): string => `${pick(['k', 'k', '\u0001', '😀'])}${1000 + below(900)}.`;
  const { table, model, set, removeRemains, blockCount, text } = await start();
  const counts: number[] = [];
  for (const round of upTo(6)) {
    if (round >= 4) for (const key of model.keys()) if (below(20) > 0) set(key, undefined);
    for (const at of upTo(round < 4 ? 500 : 5)) {
      const key = round === 1 ? `k1500.${1000 + at}.` : anyKey();
      const terms = [...new Set([...upTo(below(40)).map(word), `own${key.slice(-5)}`, ...FILLERS])];
      set(key, below(6) === 0 ? undefined : below(100) === 0 ? [ANY_TERM] : terms);
    }
    if (round >= 3) removeRemains();
    if (round % 2 === 0) await table.write(() => {});
    counts.push(blockCount());
    for (const _ of upTo(25)) {
      const whole = upTo(below(3)).map(word);
      const beginning =
        whole.length > 0 && below(3) === 0 ? undefined : word().slice(0, 1 + below(4));
      const [from, to] = pick([['', '\uffff'], [anyKey(), anyKey()].sort()]) as [string, string];
      const isDescending = below(2) === 0;
      const search = new TermSearch(table, { whole, beginning }, isDescending);
      const places = [...search.candidates(PLACE.prefix, [from, to])];
      const inOrder = (keys: string[]): string[] => {
        const sorted = keys.filter((key) => from <= key && key < to).sort();
        return isDescending ? sorted.reverse() : sorted;
      };
      const matches = (terms: string[]): boolean =>
        terms[0] === ANY_TERM ||
        (whole.every((it) => terms.includes(it)) &&
          terms.some((it) => it.startsWith(beginning ?? '')));
      const right = inOrder([...model.keys()].filter((key) => matches(model.get(key)!)));
      const found = places.filter(([key, keyAt]) => keyAt === key.length);
      expect(found.map(([key]) => key)).toEqual(right);
      const passed = places.map(([key]) => key);
      expect(passed).toEqual(inOrder([...new Set(passed)]));
    }
  }
  expect(counts[3]).toBeGreaterThan(4);
  expect(counts[5]).toBeLessThan(counts[3]! - 1);
  const kept = new Set([...model.keys()].map((key) => key.slice(-5)));
  const numbers = text().match(/(?<=own|k)1\d{3}\.(?!1\d{3}\.)/g)!;
  expect(numbers.filter((it) => !kept.has(it))).toEqual([]);
  for (const key of model.keys()) set(key, undefined);
  removeRemains();
  expect(text()).toBe('');
});

it('takes keys that are heavier than a block', async () => {
  const { table, set } = await start();
  const keys = ['b', 'a'].map((it) => it.repeat(1_000_001));
  for (const key of keys) set(key, ['word']);
  const search = new TermSearch(table, { whole: ['word'], beginning: undefined }, false);
  const found = Array.from(search.candidates(PLACE.prefix, ['', 'z']), ([key]) => key[0]);
  expect(found).toEqual(['a', 'b']);
});
