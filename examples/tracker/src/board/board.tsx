import { autoScrollForElements } from '@atlaskit/pragmatic-drag-and-drop-auto-scroll/element';
import { Plus } from 'lucide-react';
import { useDeferredValue, useEffect, useRef, useState, type ReactNode } from 'react';
import { STATUSES, type Status } from '../../shared/topics.ts';
import { Toolbar } from '../shell/toolbar.tsx';
import { Column } from './column.tsx';
import { useMoves } from './moves.ts';
import './board.css';

export function Board(): ReactNode {
  const [search, setSearch] = useState('');
  const sought = useDeferredValue(search.trim().toLowerCase());
  const [addingTo, setAddingTo] = useState<Status>();
  const { announcement, onKeyDown } = useMoves();
  const ref = useRef<HTMLDivElement>(null);
  useEffect(() => autoScrollForElements({ element: ref.current! }), []);

  function addTo(status: Status | undefined): void {
    setAddingTo(status);
    setSearch('');
  }

  return (
    <>
      <Toolbar title="Board">
        <div className="board-tools row">
          <input
            className="grow"
            type="search"
            aria-label="Search"
            placeholder="Search"
            value={search}
            onChange={({ target }) => setSearch(target.value)}
          />
          <button className="primary" onClick={() => addTo('backlog')}>
            <Plus /> New issue
          </button>
        </div>
      </Toolbar>
      <div ref={ref} className="board" onKeyDown={onKeyDown}>
        {STATUSES.map((status) => (
          <Column
            key={status}
            status={status}
            sought={sought}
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
