/**
 * Computes the position of a "lifted" card: one that the user has picked up on the demo's task board and has not
 * dropped yet. These functions do not touch the DOM.
 */
import { cardsIn } from '../board/board.ts';
import type { Card } from '../board/board.ts';
import { COLUMNS } from '../board/columns.ts';
import type { ColumnId } from '../board/columns.ts';

export interface LiftedCard {
  readonly id: string;
  readonly column: ColumnId;
  /** The position among the column's other cards. */
  readonly index: number;
}

export type Direction = 'ArrowLeft' | 'ArrowRight' | 'ArrowUp' | 'ArrowDown';

export const isDirection = (key: string): key is Direction => key.startsWith('Arrow');

export const lift = (cards: readonly Card[], id: string): LiftedCard | undefined => {
  const card = cards.find((each) => each.id === id);
  if (card === undefined) return undefined;
  const { column } = card.place;
  return { id, column, index: cardsIn(cards, column).indexOf(card) };
};

export function step(cards: readonly Card[], lifted: LiftedCard, direction: Direction): LiftedCard {
  const at = COLUMNS.findIndex(({ id }) => id === lifted.column);
  const aside = direction === 'ArrowLeft' ? -1 : direction === 'ArrowRight' ? 1 : 0;
  const column = COLUMNS[at + aside]?.id ?? lifted.column;
  const down = direction === 'ArrowUp' ? -1 : direction === 'ArrowDown' ? 1 : 0;
  const end = othersIn(cards, column, lifted.id).length;
  return { ...lifted, column, index: Math.min(Math.max(lifted.index + down, 0), end) };
}

/** Returns the cards of a column, with the lifted card at its new position. */
export function arranged(
  cards: readonly Card[],
  column: ColumnId,
  lifted: LiftedCard | undefined,
): readonly Card[] {
  const moved = lifted && cards.find(({ id }) => id === lifted.id);
  if (moved === undefined || lifted === undefined) return cardsIn(cards, column);
  const others = othersIn(cards, column, lifted.id);
  return lifted.column === column ? others.toSpliced(lifted.index, 0, moved) : others;
}

const othersIn = (cards: readonly Card[], column: ColumnId, id: string): readonly Card[] =>
  cardsIn(cards, column).filter((card) => card.id !== id);
