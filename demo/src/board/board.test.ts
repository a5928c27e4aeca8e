/**
 * Tests the demo's board, on which users add, edit and move cards. This file also tests how a card gets its position, a
 * string that determines the card's place in its column.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Board, cardsIn } from './board.ts';
import type { ColumnId } from './columns.ts';
import { positionAt } from './positions.ts';

/** Returns a board whose brokers never start. So its changes are visible in the page, but are never sent. */
const openBoard = (): Board => new Board({ bus: new Promise(() => {}), headers: () => ({}) });
const textsIn = (board: Board, column: ColumnId): readonly string[] =>
  cardsIn(board.getSnapshot(), column).map(({ text }) => text);
const idOf = (board: Board, wanted: string): string =>
  board.getSnapshot().find(({ text }) => text === wanted)!.id;

describe('a board', () => {
  it('shows changes before the brokers have started', () => {
    const board = openBoard();
    for (const text of ['one', ' two ', 'three', '  ']) board.add('ideas', text);
    expect(textsIn(board, 'ideas')).toEqual(['one', 'two', 'three']);
    expect(board.getSnapshot().every(({ isUnsent }) => isUnsent)).toBe(true);
    board.move(idOf(board, 'three'), 'ideas', 0);
    expect(textsIn(board, 'ideas')).toEqual(['three', 'one', 'two']);
    board.move(idOf(board, 'three'), 'ideas', 1);
    board.move(idOf(board, 'two'), 'done', 0);
    board.write(idOf(board, 'one'), 'first');
    expect([textsIn(board, 'ideas'), textsIn(board, 'done')]).toEqual([
      ['first', 'three'],
      ['two'],
    ]);
    board.remove(idOf(board, 'three'));
    board.write(idOf(board, 'first'), ' ');
    expect(board.getSnapshot().map(({ text }) => text)).toEqual(['two']);
  });

  it('ignores changes of a deleted card', () => {
    const board = openBoard();
    board.add('ideas', 'one');
    const id = idOf(board, 'one');
    board.remove(id);
    board.move(id, 'done', 0);
    board.write(id, 'again');
    board.remove(id);
    expect(board.getSnapshot()).toEqual([]);
  });
});

it('there is a position between any two cards, also if some have the same position', async () => {
  const insertion = fc.record({
    at: fc.nat(20),
    random: fc.double({ min: 0, max: 0.999, noNaN: true }),
    isRepeated: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(insertion, { maxLength: 60 }), (insertions) => {
      let positions: readonly string[] = [];
      for (const { at, random, isRepeated } of insertions) {
        const index = Math.min(at, positions.length);
        const position = positionAt(positions, index, () => random);
        if (index > 0) expect(position > positions[index - 1]!).toBe(true);
        const below = positions.slice(index).find((each) => each !== positions[index - 1]);
        if (below !== undefined) expect(position < below).toBe(true);
        // Another person may choose the same position at the same time.
        positions = [...positions, position, ...(isRepeated ? [position] : [])].toSorted();
      }
    }),
  );
});
