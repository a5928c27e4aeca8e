import { utf8Encode } from '@odradek/protocol/utf8';
import { expect, it } from 'vitest';
import { EMPTY_DIGEST, digestTimeOf, hashOfText, toggleRow } from './digest.ts';
import { VIEW_HEADER } from './keys.ts';

const timeWith = (headers: Record<string, string>, timestampMs = 5): number =>
  digestTimeOf({
    timestampMs,
    headers: Object.entries(headers).map(([key, text]) => ({ key, value: utf8Encode(text) })),
  });

it('takes the time of a row that no view has cut, whatever headers its writer has set', () => {
  expect(timeWith({})).toBe(5);
  expect(timeWith({ trace: 'x' })).toBe(5);
});

it('tells apart the forms in which views show a record', () => {
  const cut = timeWith({ [VIEW_HEADER]: 'a' });
  expect(timeWith({ trace: 'x', [VIEW_HEADER]: 'a' })).toBe(cut);
  const others = [5, timeWith({ [VIEW_HEADER]: 'b' }), timeWith({ [VIEW_HEADER]: 'a' }, 6)];
  expect(others).not.toContain(cut);
});

it('removes a row from a digest in any order', () => {
  const both = toggleRow(toggleRow(EMPTY_DIGEST, 1, 10), 2, 20);
  expect(toggleRow(both, 1, 10)).toBe(toggleRow(EMPTY_DIGEST, 2, 20));
});

// Pages store digests and checksums, and compare them with those of later servers.
it('computes the same numbers in every release', () => {
  expect([
    toggleRow(EMPTY_DIGEST, 7, 1_700_000_000_000),
    toggleRow(EMPTY_DIGEST, 2 ** 32 + 7, 1_700_000_000_000),
    timeWith({ [VIEW_HEADER]: 'a' }),
    hashOfText('{"id":1}'),
  ]).toEqual([616_294_050, 1_638_499_874, -36_807_446, 1_367_413_125]);
});
