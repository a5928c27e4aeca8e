/** What all components of a signed-in user read and write. */
import type { Room, Rooms } from 'odradek/app';
import { useQuery, useRow, useRows, useTotals } from 'odradek/react';
import { createContext, use } from 'react';
import { changeIssue, type Change } from '../shared/mutations.ts';
import { issues, people, type Issue } from '../shared/topics.ts';
import { PER_LABEL } from './board/columns.ts';

export const UNKNOWN_NAME = 'Somebody';

export interface Team {
  readonly rooms: Rooms;
  readonly board: Room;
  readonly userId: string;
}

export const TeamContext = createContext<Team | undefined>(undefined);
export const useTeam = (): Team => use(TeamContext)!;

export const useIssue = (id: string): Issue | undefined =>
  useQuery(useTeam().board, issues, { key: id }).rows[0]?.value;

export const useName = (userId: string | null | undefined): string =>
  useRow(useTeam().board, people, userId ?? '').row?.value.name ?? UNKNOWN_NAME;

/** The ids and names of those who can be assigned, in the order of the names. */
export function useAssignees(): (readonly [id: string, name: string])[] {
  return [...useRows(useTeam().board, people).rows]
    .filter(([, { value }]) => !value.isGuest)
    .map(([userId, { value }]) => [userId, value.name] as const)
    .sort(([, one], [, other]) => one.localeCompare(other));
}

/** The labels on the board in alphabetical order, each with the number of its issues. */
export function useLabels(): (readonly [label: string, count: number])[] {
  return [...useTotals(useTeam().board, issues, PER_LABEL).groups]
    .flatMap(([label, { count }]) => (typeof label === 'string' ? [[label, count] as const] : []))
    .sort(([one], [other]) => one.localeCompare(other));
}

export function useChange(id: string): (change: Change) => Promise<unknown> {
  const { board } = useTeam();
  return (change) => board.mutate(changeIssue, { id, change });
}
