import { openRooms } from 'odradek/app';
import { useRoomStatus, useUnread, useUnsent } from 'odradek/react';
import { useState } from 'react';
import { createRoot } from 'react-dom/client';
import { Note } from './note.jsx';
import { Chat, Entry, Tasks } from './room.jsx';
import { messages } from './topics.js';

const { user } = localStorage;
const root = createRoot(document.querySelector('main'));
if (import.meta.env.PROD)
  navigator.serviceWorker?.register(`/service-worker.js?${import.meta.url}`);

async function signIn(name) {
  const { ok } = await fetch('/sign-in', { method: 'POST', body: name });
  if (!ok) return alert('Use up to 20 letters or digits.');
  localStorage.user = name;
  location.reload();
}

async function signOut(rooms) {
  const { pending } = rooms.getSnapshot();
  if (pending > 0 && !confirm(`Delete ${pending} unsent changes?`)) return;
  await fetch('/sign-out', { method: 'POST' });
  localStorage.removeItem('user');
  await rooms.signOut({ discardUnsent: true });
  location.reload();
}

function RoomButton({ room, isOpen, onOpen }) {
  const unread = useUnread(room, messages);
  return (
    <button aria-current={isOpen} onClick={() => onOpen(room)}>
      {room.name} {unread > 0 && <mark>{unread}</mark>}
    </button>
  );
}

function App({ rooms }) {
  const all = ['team/general', 'team/random', `private/${user}`].map((name) => rooms.room(name));
  const [room, setRoom] = useState(all[0]);
  const { state, reason } = useRoomStatus(room);
  const unsent = useUnsent(rooms);
  return (
    <>
      <nav>
        {all.map((each) => (
          <RoomButton key={each.name} room={each} isOpen={each === room} onOpen={setRoom} />
        ))}
        <output>{`${reason ?? state}${unsent > 0 ? `, ${unsent} unsent` : ''}`}</output>
        <button onClick={() => signOut(rooms)}>Sign out {user}</button>
      </nav>
      <Chat key={`chat ${room.name}`} room={room} />
      <Tasks key={`tasks ${room.name}`} rooms={rooms} room={room} user={user} />
      <Note key={`note ${room.name}`} room={room} user={user} />
    </>
  );
}

if (user) root.render(<App rooms={await openRooms({ name: 'team-chat', user })} />);
else root.render(<Entry label="Your name" onEnter={signIn} />);
