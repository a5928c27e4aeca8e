import { CloudOff, RefreshCw, TriangleAlert } from 'lucide-react';
import { useRoomStatus, useStore } from 'odradek/react';
import { useEffect, useState } from 'react';
import { notes } from './topics.js';

/** @typedef {import('odradek/app').RefusedWrite<{ text?: string } | null>} Refused */

/** @param {{ rooms: import('odradek/app').Rooms }} props */
function Refusals({ rooms }) {
  const [writes, setWrites] = useState(/** @type {Refused[]} */ ([]));
  useEffect(
    () =>
      rooms.onRefused((write) => {
        // The note shows its own.
        if (write.topic !== notes.name)
          setWrites((all) => [...all.filter(({ id }) => id !== write.id), write]);
      }),
    [rooms],
  );
  /** @param {Refused} write */
  const dismiss = (write) =>
    write.discard().then(() => setWrites((all) => all.filter((each) => each !== write)));
  return writes.map((write) => (
    <div className="banner danger" key={write.id}>
      <TriangleAlert />
      <p role="alert">
        Refused: {write.reason} {write.value?.text && <q>{write.value.text}</q>}
      </p>
      <button onClick={() => dismiss(write)}>Dismiss</button>
    </div>
  ));
}

/** @param {{ rooms: import('odradek/app').Rooms, room: import('odradek/app').Room }} props */
export function Banners({ rooms, room }) {
  const { connection, outdated, stalled, problems } = useStore(rooms);
  const { reason } = useRoomStatus(room);
  const warnings = new Set(
    [stalled, ...problems, connection === 'online' && reason].filter(Boolean),
  );
  return (
    <div className="banners" aria-live="polite">
      {connection === 'offline' && (
        <div className="banner">
          <CloudOff />
          <p>You are offline. What you write is sent when the connection is back.</p>
        </div>
      )}
      {outdated && (
        <div className="banner">
          <RefreshCw />
          <p>There is a newer version of the chat. This one cannot show everything.</p>
          <button onClick={() => location.reload()}>Reload</button>
        </div>
      )}
      {[...warnings].map((warning) => (
        <div className="banner" key={warning}>
          <TriangleAlert />
          <p>{warning}</p>
        </div>
      ))}
      <Refusals rooms={rooms} />
    </div>
  );
}
