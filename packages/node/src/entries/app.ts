/** `odradek/app` in Node. A module that pages and the server share can import all of it. */
export * from '@odradek/rooms/strict';
export { UnsentRecords } from './bus.ts';

export const openRooms = (): Promise<never> =>
  Promise.reject(
    new Error(
      'openRooms needs a browser. Call it in the page, after the first rendering. On a server, use `room` of the broker, or connect() of `odradek`.',
    ),
  );
