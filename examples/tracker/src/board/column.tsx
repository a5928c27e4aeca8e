import { autoScrollForElements } from '@atlaskit/pragmatic-drag-and-drop-auto-scroll/element';
import { dropTargetForElements } from '@atlaskit/pragmatic-drag-and-drop/adapter/element-adapter';
import { combine } from '@atlaskit/pragmatic-drag-and-drop/utils/combine';
import { Circle, CircleCheck, CircleDashed, Contrast, Plus } from 'lucide-react';
import { useQuery } from 'odradek/react';
import { useEffect, useRef, useState, type ReactNode } from 'react';
import { createIssue } from '../../shared/mutations.ts';
import { TITLE_LENGTH_MAX, issues, type Status } from '../../shared/topics.ts';
import { STATUS_LABELS } from '../labels.ts';
import { Composer } from '../shell/composer.tsx';
import { GrowingList } from '../shell/growing-list.tsx';
import { useTeam } from '../team.ts';
import { Card } from './card.tsx';
import { inColumn, rankAt } from './columns.ts';
import { isFiltering, type BoardFilter } from './filter.ts';
import type { Place } from './moves.ts';

const ICONS: Record<Status, ReactNode> = {
  backlog: <CircleDashed />,
  todo: <Circle />,
  doing: <Contrast />,
  done: <CircleCheck />,
};

/** A page on plain http has no `crypto.randomUUID`. */
const newId = (): string => crypto.getRandomValues(new BigUint64Array(1))[0]!.toString(36);

interface Props {
  readonly status: Status;
  readonly filter: BoardFilter;
  /** Of all issues that pass the filter, also those that are not loaded. */
  readonly count: number;
  readonly isAdding: boolean;
  readonly onAddTo: (status: Status | undefined) => void;
}

export function Column({ status, filter, count, isAdding, onAddTo }: Props): ReactNode {
  const { board } = useTeam();
  const ref = useRef<HTMLElement>(null);
  const plus = useRef<HTMLButtonElement>(null);
  const [isOver, setOver] = useState(false);
  const column = useQuery(board, issues, inColumn(status, filter));
  const label = STATUS_LABELS[status];

  useEffect(() => {
    const list = ref.current!.querySelector('ul')!;
    const isBelowAll = (y: number): boolean =>
      y > (list.lastElementChild?.getBoundingClientRect().bottom ?? 0);
    return combine(
      autoScrollForElements({ element: list }),
      dropTargetForElements({
        element: ref.current!,
        getData: ({ input }): Place => ({
          status,
          side: isBelowAll(input.clientY) ? 'below' : 'above',
        }),
        onDragEnter: () => setOver(true),
        onDragLeave: () => setOver(false),
        onDrop: () => setOver(false),
      }),
    );
  }, [status]);

  return (
    <section
      ref={ref}
      className="column"
      aria-label={label}
      aria-busy={!column.isReady}
      data-status={status}
      data-over={isOver}
    >
      <header className="row">
        {ICONS[status]}
        <h2>{label}</h2>
        <span className="count muted grow">{count}</span>
        <button
          ref={plus}
          className="quiet"
          aria-label={`Add to ${label}`}
          onClick={() => onAddTo(status)}
        >
          <Plus />
        </button>
      </header>
      {isAdding && (
        <Composer
          name="new issue"
          label="Title"
          action="Add"
          placeholder="What needs doing?"
          maxLength={TITLE_LENGTH_MAX}
          autoFocus
          onSave={(title) =>
            board.mutate(createIssue, {
              id: newId(),
              title,
              status,
              rank: rankAt(board, status, 0),
            })
          }
          onDismiss={() => {
            onAddTo(undefined);
            plus.current?.focus();
          }}
        />
      )}
      {column.isComplete && column.rows.length === 0 && (
        <p className="empty">{isFiltering(filter) ? 'No matches' : 'No issues'}</p>
      )}
      <GrowingList className="cards" items={column.rows} query={column}>
        {(row) => <Card key={row.id} row={row} />}
      </GrowingList>
    </section>
  );
}
