import { topic } from '@odradek/client';
import { expect, it } from 'vitest';
import { selectionOf } from '../../../queries/selection.ts';
import { LocalIndexes } from './local-indexes.ts';

it('keeps each index that the last render has used, however many there are, and few others', () => {
  const rows = topic('rows', { keep: 'latest' });
  const indexes = new LocalIndexes();
  function render(count: number) {
    indexes.trim();
    return Array.from({ length: count }, (_, n) =>
      indexes.of(rows, selectionOf(rows, { filter: { n } })),
    );
  }
  const first = render(200);
  const keptOf = (later: typeof first): number => later.filter((it, at) => it === first[at]).length;
  expect(keptOf(render(200))).toBe(200);
  render(150);
  expect(keptOf(render(200))).toBe(200);
  render(10);
  expect(keptOf(render(200))).toBe(10);
});
