import { MessageCircle, SendHorizontal } from 'lucide-react';
import { usePresence, useTimeline } from 'odradek/react';
import { useRef, useState } from 'react';
import { Avatar, Entry, Unsent } from './parts.jsx';
import { messages } from './topics.js';

const DAY = new Intl.DateTimeFormat(undefined, { dateStyle: 'full' });
const TIME = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' });

/** @param {import('odradek/app').Member<{ isTyping: boolean }>} member */
const describe = ({ user, state }) => `${user.id} is ${state?.isTyping ? 'typing' : 'here'}`;

/** @param {{ message: import('odradek/app').RoomMessage<{ text: string }>, previousMs?: number }} props */
function Message({ message: { author, value, timestampMs, isPending }, previousMs = 0 }) {
  const day = DAY.format(timestampMs);
  const name = author ?? 'server';
  return (
    <>
      {day !== DAY.format(previousMs) && <h2 className="day">{day}</h2>}
      <article className="message">
        <Avatar name={name} />
        <div className="grow">
          <div className="row">
            <b>{name}</b>
            <time dateTime={new Date(timestampMs).toISOString()}>{TIME.format(timestampMs)}</time>
            {isPending && <Unsent />}
          </div>
          <p className="text">{value.text}</p>
        </div>
      </article>
    </>
  );
}

/** @param {{ room: import('odradek/app').Room, isShown: boolean }} props */
export function Chat({ room, isShown }) {
  const chat = useTimeline(room, messages, { last: 20, markRead: isShown });
  const log = useRef(null);
  const [isTyping, setTyping] = useState(false);
  const [failure, setFailure] = useState(null);
  const others = usePresence(room, { isTyping }).filter(({ isSelf }) => !isSelf);
  const error = chat.error ?? failure;
  const loadOlder = () => chat.loadOlder(20).then(() => setFailure(null), setFailure);
  /** @param {string} text */
  function send(text) {
    setTyping(false);
    log.current.scrollTop = 0;
    return room.publish(messages, { value: { text } });
  }
  return (
    <section aria-label="Chat">
      <div role="log" aria-label="Messages" tabIndex={0} ref={log}>
        <div>
          {chat.hasOlder && <button onClick={loadOlder}>Older messages</button>}
          {error && (
            <p className="banner danger" role="alert">
              {error.message}
            </p>
          )}
          {chat.messages.map((message, index, all) => (
            <Message key={message.id} message={message} previousMs={all[index - 1]?.timestampMs} />
          ))}
        </div>
        {chat.isReady && chat.messages.length === 0 && (
          <div className="empty">
            <MessageCircle />
            <h2>No messages yet</h2>
            <p>Write the first one below.</p>
          </div>
        )}
      </div>
      <small className="clipped">{others.map(describe).join(', ')}</small>
      <Entry
        label="Message"
        onEnter={send}
        onInput={({ currentTarget }) => setTyping(currentTarget.value !== '')}
      >
        <button className="primary" aria-label="Send">
          <SendHorizontal />
        </button>
      </Entry>
    </section>
  );
}
