import { ArchiveIcon, InboxIcon, SquareKanban } from 'lucide-react';
import { query, totals } from 'odradek/app';
import { usePresence, useUnread } from 'odradek/react';
import { useEffect, type ReactNode } from 'react';
import { STATUSES, inboxOf, issues, notices } from '../../shared/topics.ts';
import { Account } from '../account/account.tsx';
import { Board } from '../board/board.tsx';
import { ARCHIVED, PER_LABEL, columnOf, perColumn } from '../board/columns.ts';
import { NO_FILTER } from '../board/filter.ts';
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
  // The browser copies only what is in use, and every view should open offline.
  useEffect(() => {
    const stops = [
      ...STATUSES.map((it) => columnOf(board, it)),
      totals(board, issues, perColumn(NO_FILTER)),
      totals(board, issues, PER_LABEL),
      query(board, issues, ARCHIVED),
      inbox.timeline(notices),
    ].map((store) => store.subscribe(() => {}));
    return () => stops.forEach((stop) => stop());
  }, [board, inbox]);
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
        {view === 'board' && <Board />}
        {view === 'inbox' && <Inbox room={inbox} />}
        {view === 'archive' && <Archive />}
        {issueId && (
          <IssuePanel key={issueId} id={issueId} onClose={() => location.assign(linkTo(view))} />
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
