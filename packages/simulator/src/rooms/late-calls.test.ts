/** Tests which calls a database has to check for reused keys. test/postgres/reused-keys.test.ts has the check itself. */
import { expect, it } from 'vitest';
import { start } from '../testing/database-world.ts';
import { add } from '../testing/test-board.ts';

/** Longer than the writes of a new connection count as pending. */
const SETTLED_MS = 15_000;

it('checks a call that was made offline, and spares the next one', async () => {
  const { world, page, room, commit, lateness } = await start(true);
  await commit('first');
  page.setOffline(true);
  await world.wait(SETTLED_MS);
  await world.result(room.mutate(add, 'a'));
  await world.wait(SETTLED_MS);
  await commit('a', undefined, () => page.setOffline(false));
  await world.wait(SETTLED_MS);
  await commit('b');
  expect(lateness.slice(1)).toEqual([true, false]);
});

it('checks the call of a connected tab once it has waited in the server', async () => {
  const { world, database, room, commit, lateness } = await start(true);
  await commit('a');
  await world.wait(SETTLED_MS);
  database.isLocked = true;
  await world.result(room.mutate(add, 'b'));
  await world.wait(SETTLED_MS);
  expect([lateness[1], lateness.at(-1)]).toEqual([false, true]);
});

it('checks no call of an app without views', async () => {
  const { commit, lateness } = await start();
  await commit('a');
  expect(lateness).toEqual([undefined]);
});
