import type * as Rooms from 'odradek/rooms';

export const appOf = ({ defineApp, topic }: typeof Rooms, limits: { unusedFileMs?: number } = {}) =>
  defineApp({
    topics: [
      topic('cards', { keep: 'latest', partitions: 1, files: ['photo'] }),
      topic('notes', { keep: 'forever', partitions: 1, files: ['photo'] }),
    ],
    limits,
    authenticate: () => undefined,
    rooms: { ':name': { read: () => true } },
  });
