import type * as Rooms from 'odradek/rooms';

export const appOf = ({ defineApp, topic }: typeof Rooms) =>
  defineApp({
    topics: [topic('notes', { keep: 'forever', partitions: 1 })],
    authenticate: () => undefined,
    rooms: { ':name': { read: () => true } },
  });
