/** Moves cards with the pointer and the keyboard. */
import { monitorForElements } from '@atlaskit/pragmatic-drag-and-drop/adapter/element-adapter';
import { useCallback, useEffect, useRef, useState, type KeyboardEvent } from 'react';
import { flushSync } from 'react-dom';
import { changeIssue } from '../../shared/mutations.ts';
import { STATUSES, type Status } from '../../shared/topics.ts';
import { STATUS_LABELS } from '../labels.ts';
import { report } from '../shell/problem.ts';
import { useTeam } from '../team.ts';
import { columnOf, rankAt, type IssueRow } from './columns.ts';
import type { BoardFilter } from './filter.ts';

/** Above or below a card, or without one, at the top or the bottom of the column. */
export type Place = { status: Status; side: 'above' | 'below'; beside?: string };

const ARROWS: Record<string, readonly [across: number, down: number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/** The keys follow the page and not the data, because a column renders only its first cards. */
const linksIn = (status: Status): HTMLElement[] => [
  ...document.querySelectorAll<HTMLElement>(`[data-status=${status}] [data-issue]`),
];
const rowOf = (id: string, status: Status): number =>
  linksIn(status).findIndex((link) => link.dataset.issue === id);

function focus(link: HTMLElement | undefined): void {
  link?.focus({ preventScroll: true });
  link?.closest('li')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
}

function focusNext(id: string, status: Status, across: number, down: number): void {
  const filled = STATUSES.filter((it) => linksIn(it).length > 0);
  const links = linksIn(filled[filled.indexOf(status) + across] ?? status);
  focus(links[Math.min(rowOf(id, status) + down, links.length - 1)]);
}

function nextPlace(id: string, from: Status, across: number, down: number): Place | undefined {
  const status = STATUSES[STATUSES.indexOf(from) + across];
  if (across !== 0) return status && { status, side: 'above' };
  const beside = linksIn(from)[rowOf(id, from) + down]?.dataset.issue;
  return beside ? { status: from, side: down < 0 ? 'above' : 'below', beside } : undefined;
}

export function useMoves(filter: BoardFilter): {
  announcement: string;
  onKeyDown(event: KeyboardEvent): void;
} {
  const { board } = useTeam();
  const [announcement, announce] = useState('');
  const lastMove = useRef(Promise.resolve());

  const cardsIn = useCallback(
    (status: Status): readonly IssueRow[] => columnOf(board, status, filter).getSnapshot().rows,
    [board, filter],
  );

  const move = useCallback(
    async (id: string, { status, side, beside }: Place): Promise<void> => {
      if (beside === id) return;
      const cards = cardsIn(status);
      const neighbor = cards.findIndex(({ key }) => key === beside);
      const [above, below] = neighbor < 0 ? [0, cards.length] : [neighbor, neighbor + 1];
      const rank = rankAt(board, status, side === 'above' ? above : below, filter);
      // The card moves before the call is stored, and the focus has to follow before the next key.
      const stop = columnOf(board, status, filter).subscribe(() => {
        const now = cardsIn(status);
        const moved = now.find(({ key, value }) => key === id && value.rank === rank);
        if (!moved) return;
        const position = now.indexOf(moved) + 1;
        // In another column the card is a new element, which must exist before it gets the focus.
        flushSync(() =>
          announce(`Moved ${moved.value.title} to ${STATUS_LABELS[status]}, position ${position}`),
        );
        focus(linksIn(status)[rowOf(id, status)]);
      });
      await board.mutate(changeIssue, { id, change: { type: 'move', status, rank } }).finally(stop);
    },
    [board, filter, cardsIn],
  );

  useEffect(
    () =>
      monitorForElements({
        onDrop({ source, location }) {
          const [target] = location.current.dropTargets;
          if (target) void move(source.data.id as string, target.data as Place);
        },
      }),
    [move],
  );

  function onKeyDown(event: KeyboardEvent): void {
    const id = (event.target as HTMLElement).dataset.issue;
    const arrow = ARROWS[event.key];
    if (!id || !arrow || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    // A key that comes quickly starts where the one before has left the card.
    lastMove.current = lastMove.current
      .then(async () => {
        const status = STATUSES.find((it) => cardsIn(it).some(({ key }) => key === id));
        if (status === undefined) return;
        if (!event.shiftKey) return focusNext(id, status, ...arrow);
        const place = nextPlace(id, status, ...arrow);
        if (place) await move(id, place);
      })
      .catch(report);
  }

  return { announcement, onKeyDown };
}
