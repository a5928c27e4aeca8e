import { createCollection, useLiveQuery } from '@tanstack/react-db';
import { ListChecks, Plus } from 'lucide-react';
import { topicCollection } from 'odradek/tanstack-db';
import { useState } from 'react';
import { Entry, Unsent } from './parts.jsx';
import { tasks } from './topics.js';

/** @typedef {{ id: string, text: string, owner: string, isDone: boolean }} Task */

// Plain http has no `crypto.randomUUID`.
const newId = () => crypto.getRandomValues(new Uint32Array(4)).join('-');

/** @param {{ rooms: import('odradek/app').Rooms, room: import('odradek/app').Room, user: string }} props */
export function Tasks({ rooms, room, user }) {
  const [list] = useState(() =>
    createCollection(
      topicCollection({
        bus: rooms,
        topic: tasks,
        room: room.name,
        getKey: (/** @type {Task} */ task) => task.id,
        onRefused: () => {}, // The banners show the refusals of all rooms.
      }),
    ),
  );
  const { data, isReady } = useLiveQuery((q) =>
    q.from({ task: list }).orderBy((row) => row.task['text']),
  );
  /** @param {string} text */
  const add = (text) =>
    list.insert({ id: newId(), text, owner: user, isDone: false }).isPersisted.promise;
  return (
    <section className="stack" aria-label="Tasks">
      <div className="row">
        <h2 className="grow">Tasks</h2>
        {data.length > 0 && (
          <small>
            {data.filter(({ isDone }) => isDone).length} of {data.length} done
          </small>
        )}
      </div>
      <Entry label="New task" onEnter={add}>
        <button aria-label="Add">
          <Plus />
        </button>
      </Entry>
      {data.map(({ id, text, owner, isDone, $hasPendingWrites }) => (
        <label className="task row" key={id}>
          <input
            type="checkbox"
            checked={isDone}
            onChange={() => list.update(id, (task) => void (task.isDone = !isDone))}
          />
          <span className="grow text">{text}</span>
          {$hasPendingWrites && <Unsent />}
          <small>{owner}</small>
        </label>
      ))}
      {isReady && data.length === 0 && (
        <p className="empty">
          <ListChecks /> Nothing to do yet.
        </p>
      )}
    </section>
  );
}
