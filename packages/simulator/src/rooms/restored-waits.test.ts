/** Tests what a page shows while its write waits for a write that a restore has lost. */
import { pendingWrites, query } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { watched } from '../testing/client-page.ts';
import {
  SECRET,
  SECRETS,
  notes,
  plain,
  replies,
  start,
  tasks,
} from '../testing/private-rows-world.ts';
import type { User } from '../testing/private-rows-world.ts';

const TABLES = [tasks, notes, replies];
const WAITING = { waitsFor: 'server', reason: expect.stringContaining('(AwaitsLostWrite)') };

const showRows = ({ room }: User) => TABLES.map((it) => watched(room.rows(it)));
const showQueries = ({ room }: User) =>
  TABLES.map((it) => watched(query(room, it, { limit: 100 })));

const pendingTitles = (stores: ReturnType<typeof showRows | typeof showQueries>) =>
  stores.flatMap((snapshot) =>
    [...snapshot().rows.values()].flatMap(({ offset, value }) => (offset < 0 ? value.title : [])),
  );

describe.each([
  ['tables', showRows, 0],
  ['queries, after the log has passed its position', showQueries, 5],
])('a page with %s', (_, show, refills) => {
  it.each(SECRETS)('shows a lost write that waits, and says why: %s', async (_, write) => {
    const { world, run, onServer, ann, bob, accepted, restore } = await start();
    const stores = show(bob);
    const pending = watched(pendingWrites(bob.room));
    const status = watched(bob.room);
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(write(bob.room));
    await world.wait(2000);
    await restore();
    for (let n = 0; n < refills; n++) await run(onServer().publish(tasks, { key: 'x', value: {} }));
    await bob.comeBack();
    await run(bob.room.publish(tasks, { key: 'b', value: { title: 'later' } }));
    await world.wait(100);
    expect(pendingTitles(stores).sort()).toEqual(['later', SECRET]);
    expect(pending()).toMatchObject([WAITING, { ...WAITING, waitsFor: 'earlier write' }]);
    expect(status().reason).toEqual(WAITING.reason);

    await ann.comeBack();
    expect([pendingTitles(stores), pending(), status().reason]).toEqual([[], [], undefined]);
    expect([bob.page.errors, bob.refusals()]).toEqual([[], []]);
  });
});

it.each([0, 5])(
  'a page shows the lost writes behind a waiting one without a view, after %i new records',
  async (refills) => {
    const { world, run, onServer, ann, bob, accepted, restore } = await start();
    const rows = watched(bob.room.rows(plain));
    await accepted(ann.room.publish(plain, { key: 'a', value: {} }));
    await accepted(bob.room.update(plain, 'a', { title: 'waits' }));
    await accepted(bob.room.publish(plain, { key: 'b', value: { title: 'behind it' } }));
    await world.wait(2000);
    await restore();
    for (let n = 0; n < refills; n++) await run(onServer().publish(plain, { key: 'x', value: {} }));
    await bob.comeBack();
    expect(pendingTitles([rows])).toEqual(['behind it']);
    await ann.comeBack();
    expect([pendingTitles([rows]), rows().rows.get('a')?.value]).toEqual([[], { title: 'waits' }]);
  },
);
