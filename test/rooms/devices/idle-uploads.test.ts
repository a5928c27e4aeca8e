import { ManualClock } from '@odradek/ports/testing';
import { MemoryStorage } from '@odradek/rooms/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openClients } from '../../../packages/web/src/files/open-clients.ts';
import { defineStorage } from '../../../packages/web/src/rooms/device-rooms.ts';
import type { RoomsOpener } from '../../../packages/web/src/rooms/device-rooms.ts';
import { watchIdleUploads } from '../../../packages/web/src/rooms/idle-uploads.ts';

it.each([
  [1, false, [{ errorName: 'FilesNotLoaded' }]],
  [0, false, []],
  [1, true, []],
])('with %i unsent files and loaded code: %s, reports %j', async (pending, isLoaded, expected) => {
  const clock = new ManualClock();
  const errors: unknown[] = [];
  const counted = Promise.resolve(pending > 0);
  watchIdleUploads(
    clock,
    () => counted,
    (error) => errors.push(error),
  );
  // Another test file in this process may have loaded the code.
  const { onOpen } = openClients;
  onTestFinished(() => void Object.assign(openClients, { onOpen }));
  Object.assign(openClients, { onOpen: isLoaded ? () => {} : undefined });
  clock.advance(30_000);
  await counted;
  expect(errors).toMatchObject(expected);
});

it.each([
  ['unsent', 'waiting', [{ errorName: 'FilesNotLoaded' }]],
  ['cached', 'cached', [{ errorName: 'FilesNotLoaded' }]],
  ['unsent', 'failed', []],
])('rooms whose table %s has a %s file report %j', async (table, state, expected) => {
  const { onOpen } = openClients;
  Object.assign(openClients, { onOpen: undefined });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    Object.assign(openClients, { onOpen });
  });
  const device = defineStorage({
    async open(name) {
      const storage = new MemoryStorage();
      await storage.transact('strict', async (tables) =>
        name.endsWith('~files')
          ? tables.put(table, 'a', { state })
          : tables.put('has files', 0, true),
      );
      return { transact: storage.transact.bind(storage), close: async () => {} };
    },
    erase: async () => {},
  }) as unknown as RoomsOpener;
  const errors: unknown[] = [];
  const rooms = await device.openRooms(
    { name: 'app', user: 'ann', url: 'ws://127.0.0.1/bus', onError: (it) => void errors.push(it) },
    () => Promise.reject(new Error('no network')),
  );
  await vi.advanceTimersByTimeAsync(31_000);
  await rooms.close();
  expect(errors).toMatchObject(expected);
});
