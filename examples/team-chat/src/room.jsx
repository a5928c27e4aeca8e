import { usePresence, useRoomStatus, useUnsent } from 'odradek/react';
import { useState } from 'react';
import { Chat } from './chat.jsx';
import { Note } from './note.jsx';
import { Avatar } from './parts.jsx';
import { Tasks } from './tasks.jsx';

const STATES = { joined: 'Online', offline: 'Offline', denied: 'No access' };

/** @param {import('odradek/app').Room} room */
export const titleOf = ({ name }) =>
  name.startsWith('private/')
    ? 'Only you'
    : name.replace(/^team\/(.)/, (_, first) => first.toUpperCase());

/** @param {{ rooms: import('odradek/app').Rooms, room: import('odradek/app').Room, user: string }} props */
export function Room({ rooms, room, user }) {
  const { state } = useRoomStatus(room);
  const unsent = useUnsent(rooms);
  const here = [...new Set(usePresence(room).map((member) => member.user.id))];
  // A narrow screen shows one pane at a time.
  const [pane, setPane] = useState('Chat');
  return (
    <>
      <header className="toolbar">
        <h1 className="grow">{titleOf(room)}</h1>
        <div className="avatars">
          {here.slice(0, 5).map((name) => (
            <Avatar key={name} name={name} />
          ))}
        </div>
        <output className="status" data-connection={state === 'joined' ? 'online' : state}>
          {STATES[state] ?? 'Connecting'}
          {unsent > 0 && `, ${unsent} unsent`}
        </output>
        <div className="switch">
          {['Chat', 'Tasks', 'Note'].map((name) => (
            <button key={name} aria-pressed={name === pane} onClick={() => setPane(name)}>
              {name}
            </button>
          ))}
        </div>
      </header>
      <div className="panes" data-pane={pane}>
        <Chat room={room} isShown={pane === 'Chat'} />
        <Tasks rooms={rooms} room={room} user={user} />
        <Note room={room} user={user} />
      </div>
    </>
  );
}
