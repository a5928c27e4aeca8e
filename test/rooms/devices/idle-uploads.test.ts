import { ManualClock } from '@odradek/ports/testing';
import { expect, it, onTestFinished } from 'vitest';
import { openClients } from '../../../packages/web/src/files/open-clients.ts';
import { watchIdleUploads } from '../../../packages/web/src/rooms/idle-uploads.ts';

it.each([
  [1, false, [{ errorName: 'FilesNotLoaded' }]],
  [0, false, []],
  [1, true, []],
])('with %i unsent files and loaded code: %s, reports %j', async (pending, isLoaded, expected) => {
  const clock = new ManualClock();
  const errors: unknown[] = [];
  const counted = Promise.resolve([{ pending, refused: 0 }]);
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
