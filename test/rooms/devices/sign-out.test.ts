/** Tests what `signOut` does about kept writes that the server has lost. */
import type { Connection, Dial } from '@odradek/ports';
import { expect, it } from 'vitest';
import { fileStorage } from '../../../packages/node/src/entries/storage.ts';
import { dialerInNode } from '../../../packages/node/src/room-client.ts';
import { holdMessages } from '../../../packages/simulator/src/testing/client-page.ts';
import type { RoomsOpener } from '../../../packages/web/src/rooms/device-rooms.ts';
import { tokenOf, useStage } from './stage.ts';

const stage = useStage();

/** The server reports the loss of one write, and gives no further answer about kept writes. */
function loseOneWrite(connection: Connection): void {
  let answers = 0;
  const start = connection.start.bind(connection);
  connection.start = (handler) =>
    start({
      ...handler,
      onBytes(bytes) {
        const text = Buffer.from(bytes).toString('latin1').replaceAll('"lost":0', '"lost":1');
        handler.onBytes(Buffer.from(text, 'latin1'), true);
      },
    });
  holdMessages(connection, ({ type }) => type === 'verified' && answers++ > 0);
}

it('counts the rooms that it cannot verify after a loss', async () => {
  const url = `${stage.site.url}?token=${tokenOf('ann')}`;
  const options = { name: 'app', url, user: 'ann', storage: fileStorage(stage.folder()) };
  const { openRooms } = options.storage as unknown as RoomsOpener;
  const direct = await dialerInNode(url, {});
  const first = await openRooms(options, () => direct());
  for (const value of ['a', 'b', 'c'])
    await first.room(`team/ann+${value}`).publish('messages', { value });
  await first.flush();
  await first.close();

  const dial: Dial = async () => {
    const connection = await direct();
    loseOneWrite(connection);
    return connection;
  };
  const rooms = await openRooms(options, dial);
  await expect.poll(rooms.getSnapshot).toMatchObject({ connection: 'online' });
  await expect(rooms.signOut()).rejects.toMatchObject({
    name: 'UnsentRecords',
    message: expect.stringMatching(/3 rooms not checked since a restore.*`onError`/),
    pending: 0,
    unverified: 3,
    count: 3,
  });
  expect(await rooms.signOut({ discardUnsent: 3 })).toEqual({ isErased: true });
});

it('deletes the data offline, and tells how many rooms it has not checked', async () => {
  const url = `${stage.site.url}?token=${tokenOf('ann')}`;
  const options = { name: 'app', url, user: 'ann', storage: fileStorage(stage.folder()) };
  const { openRooms } = options.storage as unknown as RoomsOpener;
  const direct = await dialerInNode(url, {});
  const first = await openRooms(options, () => direct());
  for (const value of ['a', 'b'])
    await first.room(`team/ann+${value}`).publish('messages', { value });
  await first.flush();
  await first.close();

  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const rooms = await openRooms({ ...options, onError }, () =>
    Promise.reject(new Error('offline')),
  );
  expect([await rooms.signOut(), errors]).toEqual([{ isErased: true, unchecked: 2 }, []]);
  expect(rooms.getSnapshot().problems).toContainEqual(expect.stringContaining('2 rooms'));
});
