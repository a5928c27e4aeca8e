/** The entry point `odradek/app` for browsers: all that an app with rooms needs, and nothing of Kafka. */
import { checkRoomsOptions } from '../rooms/check-options.ts';
import type { RoomsOpener } from '../rooms/device-rooms.ts';
import type { OpenRoomsOptions, Rooms } from '../rooms/page-api.ts';
import { PageRooms } from '../rooms/page-rooms.ts';
import { storeReaderOf } from '../rooms/unopened-store.ts';
import { openAsUser } from '../users/user-data.ts';

export * from '@odradek/rooms/strict';
export type { Credentials } from '../credentials/token-source.ts';
export type { OpenRoomsOptions, PageOptions, PageSnapshot, Rooms } from '../rooms/page-api.ts';
export type { ClosedReason } from '../users/register.ts';
export { UnsentRecords } from '../users/sign-out.ts';
export type { SignOutOptions, SignedOut } from '../users/sign-out.ts';

/**
 * Opens the rooms of a page. It does not wait for the server, so it also works offline. Pending writes and copies of
 * rooms are kept in IndexedDB, and all tabs share one connection. Outside a browser, pass `storage`.
 *
 * @throws RangeError when an option is unknown or invalid
 * @throws AuthenticationFailed when the token is not of `user`, or when the page cannot tell whose data to open
 *
 * @example
 * ```js
 * import { openRooms, topic } from 'odradek/app';
 *
 * const messages = topic('messages', { keep: 'forever', value: 'string' });
 * const room = (await openRooms({ name: 'chat', user: 'ann' })).room('team/7');
 * const chat = room.timeline(messages);
 * chat.subscribe(() => console.log(chat.getSnapshot().messages));
 * await room.publish(messages, { value: 'hello' });
 * ```
 */
export async function openRooms(options: OpenRoomsOptions): Promise<Rooms> {
  checkRoomsOptions(options);
  if (options.storage) return (options.storage as unknown as RoomsOpener).openRooms(options);
  return openAsUser<PageRooms>(options, true, storeReaderOf(options.url), (data, main) =>
    PageRooms.open(options, data, main),
  ) as Promise<never>;
}
