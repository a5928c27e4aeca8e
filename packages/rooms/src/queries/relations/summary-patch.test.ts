import { expect, it } from 'vitest';
import { patchOf, patched, type Patch } from './summary-patch.ts';

const textOf = (links: readonly unknown[]): string => JSON.stringify({ links });
const overWire = (patch: Patch): Patch => JSON.parse(JSON.stringify(patch)) as Patch;

it('makes each text from each other', () => {
  const lists = [
    [],
    [['a']],
    [['a'], ['a']],
    [
      ['a', 1],
      ['[', '],['],
    ],
    [['😀']],
    [['😁'], ['a', 11]],
  ];
  const texts = ['', ...lists.map(textOf)];
  for (const before of texts)
    for (const after of texts)
      expect(patched(before, overWire(patchOf(before, after)))).toBe(after);
});

it('is short if a few links change, however far apart they are', () => {
  const links = Array.from({ length: 2000 }, (_, at) => [`issue-${at}`, at % 3]);
  const after = textOf([...links.slice(1, 900), ['issue-900', 7], ...links.slice(901), ['new', 0]]);
  const patch = patchOf(textOf(links), after);
  expect(patched(textOf(links), patch)).toBe(after);
  expect(JSON.stringify(patch).length).toBeLessThan(200);
});
