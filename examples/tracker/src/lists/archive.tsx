import { ArchiveIcon } from 'lucide-react';
import { useQuery } from 'odradek/react';
import type { ReactNode } from 'react';
import { issues } from '../../shared/topics.ts';
import { ARCHIVED } from '../board/columns.ts';
import { STATUS_LABELS, numberOf } from '../labels.ts';
import { GrowingList } from '../shell/growing-list.tsx';
import { linkTo } from '../shell/route.ts';
import { Toolbar } from '../shell/toolbar.tsx';
import { useTeam } from '../team.ts';
import './lists.css';

export function Archive(): ReactNode {
  const archive = useQuery(useTeam().board, issues, ARCHIVED);
  return (
    <>
      <Toolbar title="Archive" />
      {archive.isComplete && archive.rows.length === 0 && (
        <p className="empty">
          <ArchiveIcon /> Archived issues stay here, and can be restored.
        </p>
      )}
      <GrowingList className="list" items={archive.rows} query={archive}>
        {({ id, value: issue }) => (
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
