/** `connect` of a page, for an address with a path. */
import { NoBrokerReachable } from '@odradek/client/client-errors';
import { checkOptions, type AnyTable } from '@odradek/ports/options';
import { connectToRooms } from '@odradek/rooms/client';
import type { RoomClient, RoomClientOptions } from '@odradek/rooms/client';
import { roomClientOptions } from '@odradek/rooms/client/option-tables';
import { createBrowserClock, createBrowserRandom } from '../host.ts';
import { toConsole } from '../listeners.ts';
import { dialerOfRooms, roomsUrlOf, watchNetwork } from './page-host.ts';

/** @param toBrokers - for a Kafka listener that a proxy serves under a path of its own */
export async function connectInPage<Bus>(
  given: RoomClientOptions,
  toBrokers: () => Promise<Bus>,
  optionsOfBrokers: AnyTable = {},
): Promise<RoomClient | Bus> {
  // An address in `brokers` may turn out to be that of a broker, which has other options.
  const others = given.rooms === undefined ? optionsOfBrokers : {};
  checkOptions('connect to rooms', given, { ...others, ...roomClientOptions(given) });
  const { brokers, rooms, onError = toConsole, transport, ...options } = given;
  if (brokers !== undefined && rooms !== undefined)
    throw new TypeError('`brokers` and `rooms` are both set: choose one');
  const address = roomsUrlOf(rooms ?? brokers);
  const host = { clock: createBrowserClock(), random: createBrowserRandom() };
  const dial = dialerOfRooms(address, host, transport);
  let isRoomServer = address !== brokers;
  try {
    return await connectToRooms({
      ...{ ...options, address, onError, ...host, watchNetwork },
      files: { address, credentials: options.credentials },
      fallBack: dial.fallBack,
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
