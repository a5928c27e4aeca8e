/** The server keeps the issues in order, and the page asks for the top of each column. */
import {
  parent,
  query,
  type Query,
  type RelatedMessages,
  type Room,
  type RoomMessage,
} from 'odradek/app';
import { rankBetween } from '../../shared/ranks.ts';
import { issues, people, type Issue, type Status } from '../../shared/topics.ts';
import { NO_FILTER, matching, type BoardFilter } from './filter.ts';

const ON_A_CARD = { assignee: parent(people, 'assignment.to') };

export type IssueRow = RoomMessage<Issue> & RelatedMessages<typeof ON_A_CARD>;

export const ARCHIVED = { index: 'byColumn', where: { isArchived: true } } as const;
export const PER_LABEL = { ...matching(NO_FILTER), by: 'labels[]' } as const;
export const perColumn = (filter: BoardFilter) => ({ ...matching(filter), by: 'status' }) as const;
export const inColumn = (status: Status, filter: BoardFilter) => ({
  ...matching(filter, status),
  with: ON_A_CARD,
});

export const columnOf = (
  board: Room,
  status: Status,
  filter = NO_FILTER,
): Query<Issue, typeof ON_A_CARD> => query(board, issues, inColumn(status, filter));

/** The rank for the gap above a position among the cards that a filter shows. */
export function rankAt(board: Room, status: Status, position: number, filter = NO_FILTER): string {
  const cards = columnOf(board, status, filter).getSnapshot().rows;
  return rankBetween(cards[position - 1]?.value.rank, cards[position]?.value.rank);
}
