import { Pencil, X } from 'lucide-react';
import { parent } from 'odradek/app';
import { usePresence, useQuery, useRoomStatus } from 'odradek/react';
import { Suspense, lazy, useEffect, useState, type ReactNode } from 'react';
import { mayArchive } from '../../shared/mutations.ts';
import { TITLE_LENGTH_MAX, issues, people, roomOfIssue, type Issue } from '../../shared/topics.ts';
import { numberOf } from '../labels.ts';
import { WhoIsHere } from '../shell/avatar.tsx';
import { Banner, Banners } from '../shell/banners.tsx';
import { Composer } from '../shell/composer.tsx';
import { Dialog } from '../shell/dialog.tsx';
import { Time } from '../shell/time.tsx';
import { Connection } from '../shell/toolbar.tsx';
import { UNKNOWN_NAME, useChange, useTeam } from '../team.ts';
import { Comments } from './comments.tsx';
import { Fields } from './fields.tsx';
import { Vote } from './vote.tsx';
import './issue.css';

// The board does not wait for the editor and for XState.
const missing = {
  default: (): ReactNode => (
    <p className="error">This part could not be loaded. Reload the page.</p>
  ),
};
const Description = lazy(() => import('./description.tsx').catch(() => missing));
const Reminder = lazy(() => import('./reminder.tsx').catch(() => missing));

export function IssuePanel({ id, onClose }: { id: string; onClose: () => void }): ReactNode {
  const { rooms, board, userId } = useTeam();
  const { rows, isReady, isComplete } = useQuery(board, issues, {
    key: id,
    with: { creator: parent(people, 'creator') },
  });
  const issue = rows[0]?.value;
  const absence = isComplete ? 'This issue was not found.' : 'This issue is not on this device.';
  const room = rooms.room(roomOfIssue(id));
  const members = usePresence(room, {});
  const { state, reason } = useRoomStatus(room);
  const change = useChange(id);
  // In another column the card is a new element, to which the browser cannot give the focus back.
  useEffect(() => () => document.querySelector<HTMLElement>(`[data-issue="${id}"]`)?.focus(), [id]);
  return (
    <Dialog className="issue" aria-label={issue?.title ?? 'Issue'} onDismiss={onClose}>
      <div className="toolbar">
        <button className="quiet" aria-label="Close" onClick={onClose}>
          <X />
        </button>
        <b>{issue && numberOf(issue)}</b>
        <Connection />
        <WhoIsHere members={members} />
      </div>
      <Banners />
      {issue && reason && <Banner text={reason} />}
      {issue?.isArchived && (
        <Banner text="This issue is archived.">
          <button onClick={() => change({ type: 'restore' })}>Restore</button>
        </Banner>
      )}
      <div className="details stack">
        {issue ? (
          <>
            <Heading id={id} issue={issue} creator={rows[0]?.related.creator?.value.name} />
            <div className="fields">
              <Fields id={id} issue={issue} />
              <Suspense>
                <Reminder issueId={id} />
              </Suspense>
            </div>
            {state === 'offline' && (
              <small>
                Offline, you see the description and the comments only as far as this device has
                loaded them.
              </small>
            )}
            <section className="stack">
              <h3>Description</h3>
              <Suspense fallback={<div className="editor" />}>
                <Description room={room} />
              </Suspense>
            </section>
            <Comments room={room} />
            {!issue.isArchived && mayArchive(issue, userId) && (
              <button
                className="quiet archive"
                onClick={() => change({ type: 'archive' }).then(onClose)}
              >
                Archive this issue
              </button>
            )}
          </>
        ) : (
          <p className="empty">{isReady ? absence : 'Loading'}</p>
        )}
      </div>
    </Dialog>
  );
}

interface HeadingProps {
  readonly id: string;
  readonly issue: Issue;
  readonly creator: string | undefined;
}

function Heading({ id, issue, creator = UNKNOWN_NAME }: HeadingProps): ReactNode {
  const change = useChange(id);
  const [isEditing, setEditing] = useState<boolean>();
  if (isEditing)
    return (
      <Composer
        name={`title ${id}`}
        label="Title"
        action="Save"
        initial={issue.title}
        maxLength={TITLE_LENGTH_MAX}
        autoFocus
        onSave={(title) => change({ type: 'rename', title }).then(() => setEditing(false))}
        onDismiss={() => setEditing(false)}
      />
    );
  return (
    <div>
      <div className="row">
        <h2 className="text grow">{issue.title}</h2>
        <button
          className="quiet"
          aria-label="Rename"
          autoFocus={isEditing === false}
          disabled={issue.isArchived}
          onClick={() => setEditing(true)}
        >
          <Pencil />
        </button>
        <Vote id={id} issue={issue} />
      </div>
      <small className="text">
        Opened by {creator} · <Time ms={issue.createdMs} />
      </small>
    </div>
  );
}
