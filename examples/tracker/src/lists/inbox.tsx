import { AlarmClock, InboxIcon } from 'lucide-react';
import type { Room, RoomMessage } from 'odradek/app';
import { useTimeline } from 'odradek/react';
import type { ReactNode } from 'react';
import { notices, type Notice } from '../../shared/topics.ts';
import { numberOf } from '../labels.ts';
import { Avatar } from '../shell/avatar.tsx';
import { linkTo } from '../shell/route.ts';
import { Time } from '../shell/time.tsx';
import { Toolbar } from '../shell/toolbar.tsx';
import { useIssue, useName } from '../team.ts';
import './lists.css';

export function Inbox({ room }: { room: Room }): ReactNode {
  const { messages, isReady, hasOlder, loadOlder, error } = useTimeline(room, notices, {
    markRead: true,
  });
  return (
    <>
      <Toolbar title="Inbox" />
      {isReady && messages.length === 0 && (
        <p className="empty">
          <InboxIcon /> {error?.message ?? 'Assignments, comments and reminders arrive here.'}
        </p>
      )}
      <ul className="list">
        {messages.toReversed().map((message) => (
          <OneNotice key={message.id} message={message} />
        ))}
        {hasOlder && (
          <li className="empty">
            <button onClick={() => loadOlder()}>Show older</button>
          </li>
        )}
      </ul>
    </>
  );
}

function OneNotice({ message }: { message: RoomMessage<Notice> }): ReactNode {
  const { kind, issueId, by } = message.value;
  const issue = useIssue(issueId);
  const name = useName(by);
  const texts = {
    assigned: `${name} assigned it to you`,
    commented: `${name} commented`,
    reminder: 'Your reminder',
  };
  return (
    <li>
      <a className="row" href={linkTo('inbox', issueId)}>
        {by ? (
          <Avatar userId={by} />
        ) : (
          <span className="avatar alarm">
            <AlarmClock />
          </span>
        )}
        <div className="grow">
          <p className="clipped">{issue ? `${numberOf(issue)} ${issue.title}` : 'An issue'}</p>
          <small>
            {texts[kind]} · <Time ms={message.timestampMs} />
          </small>
        </div>
      </a>
    </li>
  );
}
