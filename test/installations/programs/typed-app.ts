import { defineApp, openRooms, topic } from 'odradek/app';
import { useRows, useTimeline, useUnread } from 'odradek/react';
import { topic as anyTopic } from 'odradek/rooms';

const messages = topic<{ text: string }>('messages');
const tasks = topic<{ done: boolean }>('tasks', { keep: 'latest' });
const authenticate = () => ({ id: 'ann' });

export const app = defineApp({
  topics: { messages, tasks },
  authenticate,
  rooms: {
    team: { read: () => true, write: { messages: (_, { value }) => value.text !== '' } },
  },
});
export const misspelt = defineApp({
  topics: { messages, tasks },
  authenticate,
  // @ts-expect-error -- the app has no such topic
  rooms: { team: { read: () => true, write: { mesages: () => true } } },
});
export const partlyMisspelt = defineApp({
  topics: { messages, tasks },
  authenticate,
  // @ts-expect-error -- the app has no such topic
  rooms: { team: { read: () => true, write: { tasks: () => true, mesages: () => true } } },
});

export async function page(): Promise<unknown[]> {
  const room = (await openRooms({ name: 'x', user: 'ann', url: '/bus' })).room('team');
  await room.publish(messages, { value: { text: 'hello' } });
  await room.publish(tasks, { key: '1', value: { done: false } });
  await room.update(tasks, '1', { done: true });
  const text: string | undefined = useTimeline(room, messages).messages[0]?.value.text;
  const done: boolean | undefined = useRows(room, tasks).rows.get('1')?.value.done;
  // @ts-expect-error -- a row needs a key
  await room.publish(tasks, { value: { done: false } });
  // @ts-expect-error -- events have no rows
  room.rows(messages);
  // @ts-expect-error -- events have no rows
  useRows(room, messages);
  // @ts-expect-error -- events cannot be changed
  await room.update(messages, '1', { text: '' });
  // @ts-expect-error -- rows have no timeline
  useTimeline(room, tasks);
  // @ts-expect-error -- rows are not counted
  useUnread(room, tasks);
  // @ts-expect-error -- the address is `url`
  await openRooms({ name: 'x', upstream: '/bus' });
  // The topics of the other imports are accepted everywhere.
  const loose = anyTopic<string, number>('loose');
  return [text, done, room.rows(loose), room.timeline(loose), useRows(room, loose)];
}
