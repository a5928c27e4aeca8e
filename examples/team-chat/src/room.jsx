import { createCollection, useLiveQuery } from '@tanstack/react-db';
import { usePresence, useTimeline } from 'odradek/react';
import { topicCollection } from 'odradek/tanstack-db';
import { useState } from 'react';
import { messages, tasks } from './topics.js';

export const Entry = ({ label, onEnter, ...props }) => (
  <form action={(form) => void onEnter(form.get('text'))}>
    <input
      name="text"
      aria-label={label}
      placeholder={label}
      required
      maxLength={4000}
      {...props}
    />
  </form>
);

const describe = ({ user, state }) => `${user.id} is ${state?.isTyping ? 'typing' : 'here'}`;

export function Chat({ room }) {
  const chat = useTimeline(room, messages, { last: 20, markRead: true });
  const [isTyping, setTyping] = useState(false);
  const others = usePresence(room, { isTyping }).filter(({ isSelf }) => !isSelf);
  const send = (text) =>
    room.publish(messages, { value: { text } }).then(() => setTyping(false), alert);
  return (
    <section aria-label="Chat">
      <div role="log">
        {chat.messages.toReversed().map(({ id, author, value, isPending }) => (
          <p key={id} aria-busy={isPending}>
            <b>{author}</b> {value.text}
          </p>
        ))}
        {chat.hasOlder && <button onClick={() => chat.loadOlder(20).catch(alert)}>Older</button>}
      </div>
      <small>{others.map(describe).join(', ')} </small>
      <Entry
        label="Message"
        onEnter={send}
        onInput={({ target }) => setTyping(target.value !== '')}
      />
    </section>
  );
}

export function Tasks({ rooms, room, user }) {
  const [refusal, onRefused] = useState(null);
  const options = { bus: rooms, topic: tasks, room: room.name, getKey: (it) => it.id, onRefused };
  const [list] = useState(() => createCollection(topicCollection(options)));
  const { data } = useLiveQuery((q) => q.from({ task: list }).orderBy((row) => row.task['text']));
  const add = (text) => list.insert({ id: crypto.randomUUID(), text, owner: user, isDone: false });
  return (
    <section aria-label="Tasks">
      <Entry label="New task" onEnter={add} />
      {data.map(({ id, text, owner, isDone, $hasPendingWrites }) => (
        <label key={id} aria-busy={$hasPendingWrites}>
          <input
            type="checkbox"
            checked={isDone}
            onChange={() => list.update(id, (task) => void (task.isDone = !isDone))}
          />
          {text} <small>{owner}</small>
        </label>
      ))}
      {refusal && (
        <button role="alert" onClick={() => refusal.discard().then(() => onRefused(null))}>
          Refused: {refusal.reason}
        </button>
      )}
    </section>
  );
}
