import { Pencil, Trash2 } from 'lucide-react';
import type { Room, RoomMessage } from 'odradek/app';
import { useTimeline } from 'odradek/react';
import { useState, type ReactNode } from 'react';
import { COMMENT_LENGTH_MAX, comments, type Comment } from '../../shared/topics.ts';
import { Avatar } from '../shell/avatar.tsx';
import { Composer } from '../shell/composer.tsx';
import { Time } from '../shell/time.tsx';
import { useName, useTeam } from '../team.ts';
import { Images } from './images.tsx';
import { NewComment } from './new-comment.tsx';

export function Comments({ room }: { room: Room }): ReactNode {
  const { messages, hasOlder, loadOlder, error } = useTimeline(room, comments);
  return (
    <section className="stack">
      <h3>Comments</h3>
      {error && <p className="error">{error.message}</p>}
      {hasOlder && <button onClick={() => loadOlder()}>Show older comments</button>}
      {messages.map((message) => (
        <OneComment key={message.id} room={room} message={message} />
      ))}
      <NewComment room={room} />
    </section>
  );
}

function OneComment({ room, message }: { room: Room; message: RoomMessage<Comment> }): ReactNode {
  const { id, author, value, timestampMs, editedMs, isPending } = message;
  const name = useName(author);
  const isOwn = author === useTeam().userId;
  const [isEditing, setEditing] = useState(false);
  return (
    <article className="comment">
      <Avatar userId={author} />
      <div className="grow">
        <header className="row">
          <b className="clipped">{name}</b>
          <small className="grow">
            <Time ms={timestampMs} />
            {editedMs !== undefined && ' · edited'}
          </small>
          {isPending && <span className="unsent">Unsent</span>}
          {isOwn && (
            <>
              <button className="quiet" aria-label="Edit comment" onClick={() => setEditing(true)}>
                <Pencil />
              </button>
              <button
                className="quiet"
                aria-label="Delete comment"
                onClick={() => confirm('Delete this comment?') && room.remove(comments, message)}
              >
                <Trash2 />
              </button>
            </>
          )}
        </header>
        {isEditing ? (
          <Composer
            name={`${room.name} ${id}`}
            label="Your comment"
            action="Save"
            initial={value.text}
            maxLength={COMMENT_LENGTH_MAX}
            isMultiline
            mayBeEmpty={value.images.length > 0}
            autoFocus
            onSave={(text) =>
              room.edit(comments, message, { ...value, text }).then(() => setEditing(false))
            }
            onDismiss={() => setEditing(false)}
          />
        ) : (
          <p className="text">{value.text}</p>
        )}
        <Images room={room} images={value.images} />
      </div>
    </article>
  );
}
