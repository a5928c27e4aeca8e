/** The server keeps the issues in order, and the page asks for the top of each column. */
import { query, type Query, type Room, type RoomMessage } from 'odradek/app';
import { rankBetween } from '../../shared/ranks.ts';
import { issues, type Issue, type Status } from '../../shared/topics.ts';

export type IssueRow = RoomMessage<Issue>;

export const ARCHIVED = { index: 'byColumn', where: { isArchived: true } } as const;
export const inColumn = (status: Status) =>
  ({ index: 'byColumn', where: { isArchived: false, status } }) as const;

export const columnOf = (board: Room, status: Status): Query<Issue> =>
  query(board, issues, inColumn(status));

export const cardsIn = (board: Room, status: Status): readonly IssueRow[] =>
  columnOf(board, status).getSnapshot().rows;

/** The rank for the gap above a position. */
export function rankAt(board: Room, status: Status, position: number): string {
  const cards = cardsIn(board, status);
  return rankBetween(cards[position - 1]?.value.rank, cards[position]?.value.rank);
}
