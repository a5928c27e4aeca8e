/** The app of make.mjs and of servers.test.ts. Each passes its own version of the product. */
import type * as Rooms from '../../../packages/rooms/src/entry.ts';

export const CONTROL = 'odradek.rooms.app.control';

export const PEERS = {
  'odradek.rooms.peers.port': 0,
  'odradek.rooms.peers.secret': 'a secret of at least 32 characters',
  'offsets.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
};

/** `onRead` hears of each call of the read rule. */
export const appOf = (
  { defineApp, topic }: typeof Rooms,
  onRead: (user: string, room: string) => void = () => {},
): Rooms.App =>
  defineApp({
    topics: [topic('notes', { keep: 'forever', partitions: 1 })],
    authenticate: () => undefined,
    rooms: {
      ':name': {
        read(user, { name }) {
          onRead(user.id, name);
          return true;
        },
      },
    },
  });

/** The group that a server names in its log. */
export const groupIn = (log: readonly string[]): string =>
  /odradek\.rooms\.app\.shares\.[\da-f]{12}/.exec(log.join())![0];
