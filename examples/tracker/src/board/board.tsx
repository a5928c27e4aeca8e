import { autoScrollForElements } from '@atlaskit/pragmatic-drag-and-drop-auto-scroll/element';
import { Plus } from 'lucide-react';
import { useTotals } from 'odradek/react';
import { useDeferredValue, useEffect, useRef, useState, type ReactNode } from 'react';
import { STATUSES, issues, type Status } from '../../shared/topics.ts';
import { Toolbar } from '../shell/toolbar.tsx';
import { useTeam } from '../team.ts';
import { Column } from './column.tsx';
import { perColumn } from './columns.ts';
import { FilterBar, useFilter } from './filter-bar.tsx';
import { NO_FILTER } from './filter.ts';
import { useMoves } from './moves.ts';
import './board.css';

/** So that no search passes the server's limit of 32 words. */
const SEARCH_LENGTH_MAX = 60;

export function Board(): ReactNode {
  const [chosen, choose] = useFilter();
  const filter = useDeferredValue(chosen);
  const { groups } = useTotals(useTeam().board, issues, perColumn(filter));
  const [addingTo, setAddingTo] = useState<Status>();
  const { announcement, onKeyDown } = useMoves(filter);
  const ref = useRef<HTMLDivElement>(null);
  useEffect(() => autoScrollForElements({ element: ref.current! }), []);

  function addTo(status: Status | undefined): void {
    setAddingTo(status);
    if (status) choose(NO_FILTER);
  }

  return (
    <>
      <Toolbar title="Board">
        <div className="board-tools row">
          <input
            className="grow"
            type="search"
            aria-label="Search"
            placeholder="Search words or #12"
            maxLength={SEARCH_LENGTH_MAX}
            value={chosen.search}
            onChange={({ target }) => choose({ search: target.value })}
          />
          <button className="primary" onClick={() => addTo('backlog')}>
            <Plus /> New issue
          </button>
        </div>
      </Toolbar>
      <FilterBar filter={chosen} onChange={choose} />
      <div ref={ref} className="board" onKeyDown={onKeyDown}>
        {STATUSES.map((status) => (
          <Column
            key={status}
            status={status}
            filter={filter}
            count={groups.get(status)?.count ?? 0}
            isAdding={status === addingTo}
            onAddTo={addTo}
          />
        ))}
      </div>
      <small id="board-keys" className="on-desktop">
        <kbd>Arrows</kbd> choose a card <kbd>Shift + arrows</kbd> move it <kbd>Enter</kbd> opens it
      </small>
      <output className="for-screen-readers">{announcement}</output>
    </>
  );
}
