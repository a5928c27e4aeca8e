/** `connect` of a page, for an address with a path. */
import { NoBrokerReachable } from '@odradek/client/client-errors';
import { connectToRooms } from '@odradek/rooms/client';
import type { RoomClient, RoomClientOptions } from '@odradek/rooms/client';
import { createBrowserClock, createBrowserRandom } from '../host.ts';
import { toConsole } from '../listeners.ts';
import { dialerOfRooms, roomsUrlOf, watchNetwork } from './page-host.ts';

/** @param toBrokers - for a Kafka listener that a proxy serves under a path of its own */
export async function connectInPage<Bus>(
  { brokers, rooms, onError = toConsole, transport, ...options }: RoomClientOptions,
  toBrokers: () => Promise<Bus>,
): Promise<RoomClient | Bus> {
  if (brokers !== undefined && rooms !== undefined)
    throw new TypeError('`brokers` and `rooms` are both set: choose one');
  const address = roomsUrlOf(rooms ?? brokers);
  const host = { clock: createBrowserClock(), random: createBrowserRandom() };
  const dial = dialerOfRooms(address, host, transport);
  let isRoomServer = address !== brokers;
  try {
    return await connectToRooms({
      ...{ ...options, address, onError, ...host, watchNetwork },
      async dial() {
        const connection = await dial();
        isRoomServer = true;
        return connection;
      },
    });
  } catch (error) {
    if (isRoomServer || !(error instanceof NoBrokerReachable)) throw error;
    // A Kafka listener does not confirm the subprotocol of rooms, so the socket has not opened.
    return toBrokers().catch((other: unknown) => {
      throw other instanceof NoBrokerReachable ? error : other;
    });
  }
}
