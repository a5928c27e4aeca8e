// A page that begins with the server's data. hooks.test.ts renders it on a server, and hydrates it.
import { openBus, topic } from 'odradek/bus';
import { useBus, useConnection, useCount, useQuery, useRows, useTimeline } from 'odradek/react';
import { StrictMode, useState } from 'react';

const validate = (text) => ({ value: new Set([text]) });
const messages = topic('messages', {
  value: { '~standard': { version: 1, vendor: 'test', validate } },
});

const tasks = topic('tasks', { keep: 'latest' });

export const renders = [];

function open(user) {
  document.cookie = `user=${user}`;
  return openBus({ name: 'preloaded', upstream: '/bus', user });
}

function Chat({ user, data }) {
  const { bus } = useBus(() => open(user), [user]);
  const room = bus?.room('team/ann+bob');
  const chat = useTimeline(room, messages, { preloaded: data.messages });
  const list = useRows(room, 'tasks', { preloaded: data.tasks });
  const shown = [...chat.messages.flatMap(({ value }) => [...value]), ...list.rows.keys()].join();
  renders.push({ user, shown, isReady: chat.isReady && list.isReady });
  return <output>{`${useConnection(bus)} ${shown}`}</output>;
}

function FirstTasks({ data }) {
  const room = useBus(() => open('ann'), []).bus?.room('team/ann+bob');
  const { rows, hasMore, loadMore } = useQuery(room, tasks, { limit: 1, preloaded: data });
  const shown = rows.map(({ key }) => key).join();
  renders.push(shown);
  return (
    <button
      disabled={!hasMore}
      onClick={loadMore}
    >{`${shown} of ${useCount(room, tasks).count}`}</button>
  );
}

export const Tasks = ({ data }) => (
  <StrictMode>
    <FirstTasks data={data} />
  </StrictMode>
);

export function App({ data }) {
  const [user, setUser] = useState('ann');
  return (
    <StrictMode>
      <Chat user={user} data={data} />
      <button onClick={() => setUser('eve')}>Switch</button>
    </StrictMode>
  );
}
