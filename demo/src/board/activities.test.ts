import { expect, it } from 'vitest';
import { NO_HISTORY, withChange } from './activities.ts';

type Change = Parameters<typeof withChange>[1];

const [A, B] = ['aaaaaaaa', 'bbbbbbbb'];
const record = (key: string, value: unknown, timestampMs: number): Change => ({
  key,
  value,
  timestampMs,
  headers: [],
  offset: 0,
});
const text = (card: string, atMs: number): Change => record(`${card}/text`, 'a text', atMs);
const place = (card: string, atMs: number, column = 'ideas'): Change =>
  record(`${card}/place`, { column, position: 'a0' }, atMs);

const movesOf = (changes: readonly Change[]): readonly string[] =>
  changes
    .reduce(withChange, NO_HISTORY)
    .activities.flatMap(({ card, column }) => (column === undefined ? [] : `${card} ${column}`));

it.each<[string, readonly Change[]]>([
  ['two people add a card at the same time', [text(A, 1), text(B, 1), place(A, 1), place(B, 1)]],
  ['the place is stored before the text', [place(A, 1), text(A, 1)]],
  ['a record comes again', [text(A, 1), place(A, 1), text(B, 2), place(B, 2), place(A, 1)]],
  ['compaction has removed the first text', [place(A, 1), text(B, 2), place(B, 2), text(A, 3)]],
])('no move is listed if %s', (_, changes) => {
  expect(movesOf(changes)).toEqual([]);
});

it('a move is listed once, also right after the card was written', () => {
  const move = place(A, 2, 'done');
  expect(movesOf([text(A, 1), place(A, 1), move, move])).toEqual([`${A} done`]);
});

it('a deleted card is forgotten', () => {
  const changes = [text(A, 1), place(A, 1), record(`${A}/text`, null, 2)];
  expect(changes.reduce(withChange, NO_HISTORY).placedMs).toEqual({});
});
