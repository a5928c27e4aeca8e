import { expect, it } from 'vitest';
import { hashOfText } from '../../records/digest.ts';
import { seenBy } from './seen-basis.ts';
import type { SentWrite } from './validate-form.ts';

const read = (origin: string) => seenBy({ origin } as SentWrite);

it('reads what the first pages that said so have stored', () => {
  expect(read('[7,1767225600000,[[718772166,5,1767225599123,3]],null]')).toEqual([
    7,
    1_767_225_600_000,
    [[hashOfText('a'), 5, 1_767_225_599_123, 3]],
    null,
  ]);
});

it('reads that a server which notes its watches has given the offset', () => {
  expect(read('[7,1767225600000,[],null,1]')).toEqual([7, 1_767_225_600_000, [], null, 1]);
});

it('reads the earlier pending writes of a row', () => {
  expect(read('[7,0,[[1,5,0,30,29,-2]],null]')).toEqual([7, 0, [[1, 5, 0, 30, 29, -2]], null]);
});

it.each([
  '[',
  '[]',
  '[-2,0,[],null]',
  '[0.5,0,[],null]',
  '[1,"0",[],null]',
  '[1,0,[[1,2,3]],null]',
  `[1,0,[[${Array(14).fill(1)}]],null]`,
  '[1,0,[],[[1,1e300,0,0]]]',
  `[1,0,[${Array(33).fill('[0,0,0,0]')}],null]`,
  '[1,0,[],null,2]',
  '[1,0,[],null,1,0.5]',
])('cannot read %s', (origin) => expect(read(origin)).toBe('unreadable'));

it('reads the last undone write behind an origin of the first pages', () => {
  expect(read('[7,0,[[1,5,0,3]],null,null,2]')).toEqual([7, 0, [[1, 5, 0, 3]], null, 0, 2]);
});

it.each(['[0]', '[-1]', '[1767225600000,7]', '[Infinity,7]'])('finds no rows in %s', (origin) =>
  expect(read(origin)).toBeUndefined(),
);
