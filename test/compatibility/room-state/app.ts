/** The app of room-state.test.ts. Earlier versions run it too, so it imports no code. */
import type * as Rooms from 'odradek/rooms';

const yes = (): boolean => true;

export const appOf = (
  { defineApp, topic }: typeof Rooms,
  hasQuotas = false,
): ReturnType<typeof defineApp> =>
  defineApp({
    topics: [
      topic('notes', { keep: 'forever', partitions: 1 }),
      topic('tasks', { keep: 'latest', partitions: 1 }),
    ],
    authenticate: (request) => ({ id: request.headers.get('cookie')!.slice('user='.length) }),
    rooms: { ':name': { read: yes, write: { notes: yes, tasks: yes } } },
    limits: {
      connection: { recordsPerSecond: 10_000 },
      user: { recordsPerSecond: 10_000 },
      ...(hasQuotas && { roomStoredBytes: 1e6 }),
    },
  });
