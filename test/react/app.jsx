// An app with all hooks. hooks.test.ts renders it on a server, and hydrates it in StrictMode.
import { openBus } from 'odradek/bus';
import * as hooks from 'odradek/react';
import { StrictMode, memo, useRef, useState } from 'react';

export const counts = { opened: 0, closed: 0 };

async function open(user) {
  counts.opened++;
  document.cookie = `user=${user}`;
  const bus = await openBus({ name: 'hooks', upstream: '/bus', user });
  const close = bus.close.bind(bus);
  return Object.assign(bus, { close: () => (counts.closed++, close()) });
}

const Task = memo(({ room }) => {
  const { row, isReady } = hooks.useRow(room, 'tasks', 'deploy');
  const renders = useRef(0);
  return (
    <p data-renders={isReady ? ++renders.current : 0}>
      {isReady ? (row?.value.owner ?? 'missing') : 'loading'}
    </p>
  );
});

function Chat({ user }) {
  const { bus, error } = hooks.useBus(() => open(user), [user]);
  const room = bus?.room('team/ann+bob');
  const { messages, hasOlder, loadOlder } = hooks.useTimeline(room, 'messages', {
    last: 2,
    markRead: true,
  });
  const refused = hooks.useRefused(bus);
  const shown = {
    error: error?.message,
    connection: hooks.useConnection(bus),
    unsent: hooks.useUnsent(bus),
    state: hooks.useRoomStatus(room).state,
    messages: messages.map(({ value, isPending }) => (isPending ? `${value}?` : value)),
    hasOlder,
    refused: refused.map(({ value }) => value),
    unread: hooks.useUnread(room, 'messages'),
    tasks: [...hooks.useRows(room, 'tasks').rows.keys()],
    members: hooks.usePresence(room, { user }).map(({ state }) => state.user),
  };
  return (
    <>
      <output>{JSON.stringify(shown)}</output>
      <Task room={room} />
      <button onClick={() => bus.room('team/eve').publish('messages', { value: refused.length })}>
        Intrude
      </button>
      <button onClick={() => refused[0].discard()}>Discard</button>
      <button onClick={() => loadOlder()}>Older</button>
      <button onClick={() => room.publish('messages', { value: 'mine' })}>Send</button>
    </>
  );
}

export function App() {
  const [isOpen, setOpen] = useState(true);
  return (
    <StrictMode>
      {isOpen && <Chat user="ann" />}
      <button onClick={() => setOpen(false)}>Close</button>
    </StrictMode>
  );
}
