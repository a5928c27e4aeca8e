/** What all components of a signed-in user read and write. */
import type { Room, Rooms } from 'odradek/app';
import { useQuery, useRow } from 'odradek/react';
import { createContext, use } from 'react';
import { changeIssue, type Change } from '../shared/mutations.ts';
import { issues, people, type Issue } from '../shared/topics.ts';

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
  useRow(useTeam().board, people, userId ?? '').row?.value.name ?? 'Somebody';

export function useChange(id: string): (change: Change) => Promise<unknown> {
  const { board } = useTeam();
  return (change) => board.mutate(changeIssue, { id, change });
}
