/** The app of make.mjs and of client-data.test.ts. Each passes its own version of the product. */
import type * as Rooms from '../../../packages/rooms/src/entry.ts';

export const ROWS = 600;
/** What the stored clients take for the address of their server. */
export const ADDRESS = 'ws://shop.test/bus';

export const appOf = ({ defineApp, topic }: typeof Rooms): Rooms.App =>
  defineApp({
    topics: [
      topic('notes', { keep: 'forever', partitions: 1 }),
      topic('cards', { keep: 'latest', partitions: 1 }),
    ],
    authenticate: () => ({ id: 'ada' }),
    rooms: {
      shop: { read: () => true, write: { notes: () => true }, remove: { notes: () => true } },
    },
  });
