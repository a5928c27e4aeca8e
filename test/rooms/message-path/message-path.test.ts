/**
 * Keeps the path of a message short. Each limit is about a tenth above the count on a quiet machine. If a feature
 * passes one, leave it off the path of the apps that do not use it (docs/internals/rooms.md). Lower a limit when you can.
 */
import { expect, it } from 'vitest';
import { countPath } from './count.ts';

const FUNCTIONS_MAX = 468;
const CALLS_MAX = 842;
const OBJECTS_MAX = 65;

it('a message passes few functions, and an idle page needs few objects', async () => {
  const { path, objectsPerPage } = await countPath();
  expect(path.map(({ name }) => name)).toEqual(expect.arrayContaining(['buildBatch', 'onRecord']));
  expect(path.length).toBeLessThanOrEqual(FUNCTIONS_MAX);
  // Rarer functions are left out, because a slow machine has more heartbeats between its messages.
  expect(path.reduce((sum, { calls }) => sum + calls, 0)).toBeLessThanOrEqual(CALLS_MAX);
  expect(objectsPerPage).toBeGreaterThan(20);
  expect(objectsPerPage).toBeLessThanOrEqual(OBJECTS_MAX);
});
