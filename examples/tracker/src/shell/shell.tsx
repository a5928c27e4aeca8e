import { ArchiveIcon, InboxIcon, SquareKanban } from 'lucide-react';
import { usePresence, useUnread } from 'odradek/react';
import { useEffect, useMemo, type ReactNode } from 'react';
import { inboxOf, issues, notices } from '../../shared/topics.ts';
import { Account } from '../account/account.tsx';
import { Board } from '../board/board.tsx';
import { Columns } from '../board/columns.ts';
import { IssuePanel } from '../issue/issue-panel.tsx';
import { Archive } from '../lists/archive.tsx';
import { Inbox } from '../lists/inbox.tsx';
import { useTeam } from '../team.ts';
import { Banners } from './banners.tsx';
import { Brand } from './brand.tsx';
import { linkTo, useRoute, type View } from './route.ts';
import './shell.css';

export function Shell(): ReactNode {
  const { rooms, board, userId } = useTeam();
  const { view, issueId } = useRoute();
  const inbox = rooms.room(inboxOf(userId));
  const unread = useUnread(inbox, notices);
  const columns = useMemo(() => new Columns(board.rows(issues)), [board]);
  useEffect(() => columns.follow(), [columns]);
  // The browser copies only what is in use, and the inbox should open offline.
  useEffect(() => inbox.timeline(notices).subscribe(() => {}), [inbox]);
  usePresence(board, {});
  return (
    <div className="shell">
      <nav>
        <Brand />
        <Link to="board">
          <SquareKanban /> Board
        </Link>
        <Link to="inbox">
          <InboxIcon /> Inbox {unread > 0 && <span className="badge">{unread}</span>}
        </Link>
        <Link to="archive">
          <ArchiveIcon /> Archive
        </Link>
        <Account />
      </nav>
      <main>
        {!issueId && <Banners />}
        {view === 'board' && <Board columns={columns} />}
        {view === 'inbox' && <Inbox room={inbox} />}
        {view === 'archive' && <Archive columns={columns} />}
        {issueId && (
          <IssuePanel
            key={issueId}
            id={issueId}
            columns={columns}
            onClose={() => location.assign(linkTo(view))}
          />
        )}
      </main>
    </div>
  );
}

function Link({ to, children }: { to: View; children: ReactNode }): ReactNode {
  const { view } = useRoute();
  return (
    <a className="nav-item" href={linkTo(to)} aria-current={to === view && 'page'}>
      {children}
    </a>
  );
}
