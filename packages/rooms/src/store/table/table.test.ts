import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { createMemoryEngine } from '../engine/memory.ts';
import { BufferedTable } from './buffered-table.ts';
import { keysUnder, numberKey, textIn, textKey } from './keys.ts';
import { Lists } from './lists.ts';

it('keeps the order of numbers and of any texts in keys that every engine takes', () => {
  const numbers = [0, 1, 63, 64, 4095, 4096, 2 ** 32, Number.MAX_SAFE_INTEGER].map(numberKey);
  expect(numbers.join(' ')).toBe('0 11 1o 210 2oo 3100 6400000 9Ooooooooo');
  expect([...new Set(numbers)].toSorted()).toEqual(numbers);
  const units = [
    '',
    '\0',
    '\u0001',
    '\u0002',
    '0000',
    'é',
    '\ud7fd',
    '\ud7fe',
    '\ud7ff',
    '\ud83d',
    '😀',
    '\uffff',
  ];
  const texts = units.flatMap((first) => units.map((second) => first + second)).toSorted();
  const keys = texts.map(textKey);
  expect(keys.toSorted().map(textIn)).toEqual(texts);
  expect(
    keys
      .join('')
      .split('')
      .filter((unit) => unit === '\0' || unit >= keysUnder('').to),
  ).toEqual([]);
});

it.each(seeds(4))(
  'has lists that answer as sorted arrays, while writes succeed and fail (seed %i)',
  async (seed) => {
    const random = seededRandom(seed);
    const below = (limit: number): number => random.uint32() % limit;
    const inner = await createMemoryEngine().open('t');
    const write = inner.write.bind(inner);
    inner.write = (puts) => (below(3) === 0 ? Promise.reject(new Error('full')) : write(puts));
    const table = new BufferedTable(inner);
    const lists = new Lists<readonly [number, number]>(table, 'l', 2);
    const models = { a: new Map<number, number>(), b: new Map<number, number>() };
    for (let step = 0, top = 100; step < 1500; step++) {
      const name = below(4) === 0 ? 'a' : 'b';
      const first = below(2) === 0 ? (top += 1 + below(3)) : top - below(below(2) ? top : 5);
      if (first > Math.max(...models[name].keys()) && below(2) === 0)
        lists.append(name, [first, step]);
      else lists.put(name, [first, step]);
      models[name].set(first, step);
      if (below(60) === 0) await table.write(() => {}).catch(() => {});
      if (below(100) === 0) {
        const from = below(top);
        const isNeeded = (at: number): boolean => at < from || at > from + 70;
        Array.from(lists.prune(([at]) => isNeeded(at)));
        for (const model of Object.values(models))
          for (const at of model.keys()) if (!isNeeded(at)) model.delete(at);
      }
      const after = below(2) === 0 ? below(top) - 1 : top - below(20);
      const [before, count, isBackward] = [after + below(400), 1 + below(80), below(2) === 0];
      const expected = [...models[name]]
        .filter(([at]) => at > after && at < before)
        .sort((a, b) => (isBackward ? b[0] - a[0] : a[0] - b[0]));
      expect(lists.read(name, { after, before }, count, isBackward).join(' ')).toBe(
        expected.slice(0, count).join(' '),
      );
    }
  },
);
