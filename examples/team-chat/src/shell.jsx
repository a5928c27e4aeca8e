import { Hash, Lock } from 'lucide-react';
import { useStore, useUnread } from 'odradek/react';
import { useSyncExternalStore } from 'react';
import { Banners } from './banners.jsx';
import { Avatar, Brand } from './parts.jsx';
import { Room, titleOf } from './room.jsx';
import { SignIn, SignOut } from './session.jsx';
import { messages } from './topics.js';

/** @param {() => void} listener */
function onHashChange(listener) {
  addEventListener('hashchange', listener);
  return () => removeEventListener('hashchange', listener);
}

/** @param {{ room: import('odradek/app').Room, isOpen: boolean }} props */
function RoomLink({ room, isOpen }) {
  const unread = useUnread(room, messages);
  return (
    <a className="nav-item" href={`#${room.name}`} aria-current={isOpen ? 'page' : false}>
      {room.name.startsWith('private/') ? <Lock /> : <Hash />}
      {titleOf(room)}{' '}
      {unread > 0 && (
        <span className="badge" title="Unread">
          {unread}
        </span>
      )}
    </a>
  );
}

/** @param {{ rooms: import('odradek/app').Rooms, user: string }} props */
export function Shell({ rooms, user }) {
  const { closed, unauthenticated, pending, refused } = useStore(rooms);
  const hash = useSyncExternalStore(onHashChange, () => location.hash);
  if (closed) return <SignIn onSignedIn={() => location.reload()} />;

  const all = ['team/general', 'team/random', `private/${user}`].map((name) => rooms.room(name));
  const room = all.find(({ name }) => hash === `#${name}`) ?? all[0];
  /**
   * Without storage, as on plain http, a reload would lose the unsent writes.
   * @param {string} name
   */
  const goOn = (name) => (name === user ? rooms.resume() : location.reload());
  return (
    <>
      {unauthenticated && <SignIn lastUser={user} unsent={pending} onSignedIn={goOn} />}
      {/* It stays mounted, so that a half-written message survives the sign-in. */}
      <div className="shell" hidden={Boolean(unauthenticated)}>
        <nav aria-label="Rooms">
          <Brand />
          {all.map((each) => (
            <RoomLink key={each.name} room={each} isOpen={each === room} />
          ))}
          <div className="account row">
            <Avatar name={user} />
            <span className="grow clipped">{user}</span>
            {!unauthenticated && <SignOut rooms={rooms} unsent={pending + refused} />}
          </div>
        </nav>
        <main>
          <Banners rooms={rooms} room={room} />
          <Room key={room.name} rooms={rooms} room={room} user={user} />
        </main>
      </div>
    </>
  );
}
