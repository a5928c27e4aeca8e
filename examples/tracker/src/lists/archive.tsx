import { ArchiveIcon } from 'lucide-react';
import { useSyncExternalStore, type ReactNode } from 'react';
import type { Columns } from '../board/columns.ts';
import { STATUS_LABELS, numberOf } from '../labels.ts';
import { GrowingList } from '../shell/growing-list.tsx';
import { linkTo } from '../shell/route.ts';
import { Toolbar } from '../shell/toolbar.tsx';
import './lists.css';

export function Archive({ columns }: { columns: Columns }): ReactNode {
  const { archive } = useSyncExternalStore(columns.subscribe, columns.getSnapshot);
  return (
    <>
      <Toolbar title="Archive" />
      {columns.isReady && archive.length === 0 && (
        <p className="empty">
          <ArchiveIcon /> Archived issues stay here, and can be restored.
        </p>
      )}
      <GrowingList className="list" items={archive}>
        {({ id, issue }) => (
          <li key={id}>
            <a className="row" href={linkTo('archive', id)}>
              <p className="grow clipped">
                {numberOf(issue)} {issue.title}
              </p>
              <small>{STATUS_LABELS[issue.status]}</small>
            </a>
          </li>
        )}
      </GrowingList>
    </>
  );
}
