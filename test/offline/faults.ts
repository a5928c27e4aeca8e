/** What happens to the laptop in promise.test.ts. Each fault begins without open tabs, and ends with some. */
import { randomBytes } from 'node:crypto';
import { expect } from 'vitest';
import { until } from '../support/until.ts';
import { DAY_MS, RETENTION_MS, TOMBSTONES_MS, topicOf, USERS } from './server.ts';
import type { World } from './world.ts';

const HOUR_MS = 3_600_000;
const SLOW_BYTES_PER_SECOND = 50_000;
/** On the slow link, these rows take longer than the timeout of a request. */
const LARGE_ROWS = { count: 60, bytes: 10_000 };

/** The laptop's writes are lost with the restore, and other programs write at their offsets. */
async function restoredServer(world: World): Promise<void> {
  const { server, randomness } = world;
  const restore = await server.backUp();
  const tab = await world.open();
  await world.addRows('tags', 2);
  await world.work(tab);
  await world.untilAtRest(tab);
  const staysOpen = randomness.oneIn(2);
  if (staysOpen) server.link.cut();
  else await world.close();
  await restore();
  // The logs become shorter than before, about as long, or longer.
  const count = randomness.pick([1, 3, 8]);
  await world.addRows('tags', count);
  await world.addRows('rows', count);
  const orders = Array.from({ length: count }, () => ({ key: null, value: world.newText() }));
  await server.write(topicOf(tab.user), orders);
  server.link.heal();
  const next = staysOpen ? tab : await world.open();
  if (randomness.oneIn(2)) await world.work(next);
}

/** Rows are deleted, and their tombstones are gone too when the laptop returns with unsent changes. */
async function longAbsence(world: World): Promise<void> {
  const { server } = world;
  const deleted = await world.addRows('tags', 2);
  // If the last copied record survives, the end of the copy does not give the deletions away.
  if (!world.randomness.oneIn(4)) await world.addRows('tags', 1);
  const tab = await world.open();
  await world.untilAtRest(tab);
  server.link.cut();
  await world.work(tab);
  await world.close();
  await server.write(
    'tags',
    deleted.map((key) => ({ key, value: null })),
  );
  const compactUntil = (isDone: (values: readonly unknown[]) => boolean): Promise<void> =>
    until(async () => {
      await server.write('tags', [{ key: 'busy', value: { id: 'busy', text: world.newText() } }]);
      const left = (await server.read('tags')).filter(({ key }) => deleted.includes(key!));
      return isDone(left.map(({ value }) => value));
    });
  await compactUntil((values) => values.every((it) => it === null));
  await server.pass(2 * TOMBSTONES_MS);
  await compactUntil((values) => values.length === 0);
  // A device that was switched off may not know how long that was.
  if (world.randomness.oneIn(2)) world.clock.wrongMs = -2 * TOMBSTONES_MS;
  server.link.heal();
  await world.open();
}

async function slowLink(world: World): Promise<void> {
  const rows = Array.from({ length: LARGE_ROWS.count }, (_, at) => {
    const id = `large-${at}`;
    return { key: id, value: { id, text: randomBytes(LARGE_ROWS.bytes / 2).toString('hex') } };
  });
  await world.server.write('tags', rows);
  world.server.link.limit(SLOW_BYTES_PER_SECOND);
  const tab = await world.open();
  await world.work(tab);
  await world.untilAtRest(tab);
  await world.server.write(
    'tags',
    rows.map(({ key }) => ({ key, value: null })),
  );
}

async function wrongClock(world: World): Promise<void> {
  world.clock.wrongMs = world.randomness.pick([
    2 * HOUR_MS,
    RETENTION_MS + DAY_MS,
    -RETENTION_MS - DAY_MS,
  ]);
  await world.work(await world.open());
}

/** One user leaves unsent records behind, and gets them sent only after the other user has come and gone. */
async function changeOfUser(world: World): Promise<void> {
  const { server, laptop, randomness } = world;
  const first = await world.open();
  await world.untilAtRest(first);
  server.link.cut();
  await world.work(first);
  const staysOpen = randomness.oneIn(2);
  if (!staysOpen) await world.close();
  laptop.user = USERS.find((it) => it !== first.user)!;
  const second = await world.open();
  await world.work(second);
  server.link.heal();
  if (staysOpen) {
    const nothing = { tables: { rows: {}, tags: {} }, orders: [], orderTopics: [] };
    await expect.poll(() => first.shown()).toEqual(nothing);
    await world.close([first]);
  }
  await world.check();
  await world.close();
  laptop.user = first.user;
  await world.open();
}

async function twoVersions(world: World): Promise<void> {
  const older = await world.open(1);
  await world.work(older);
  await world.addRows('tags', 2);
  const newer = await world.open(2);
  await newer.put('tags', world.newText(), 'of the new version');
  await world.work(newer);
  await world.untilAtRest(newer);
  await world.close([world.randomness.pick([older, newer])]);
  await world.addRows('tags', 1);
  await world.addRows('rows', 1);
}

export const FAULTS: Readonly<Record<string, (world: World) => Promise<void>>> = {
  'a restored server': restoredServer,
  'a long absence': longAbsence,
  'a slow link': slowLink,
  'a wrong clock': wrongClock,
  'a change of user': changeOfUser,
  'tabs of two versions': twoVersions,
};
