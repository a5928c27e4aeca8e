/** Tests lost writes that were accepted on top of other lost writes. */
import { Admin } from '@odradek/client';
import type { RefusedWrite } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { backUp, whileStopped } from '../testing/backups.ts';
import {
  PATIENCE_MS,
  SECRET,
  SECRETS,
  annotate,
  announce,
  announceAfterMany,
  notes,
  plain,
  rename,
  renameAfterMany,
  share,
  start,
  tasks,
} from '../testing/private-rows-world.ts';
import { startClient } from '../workload/client-host.ts';

describe('a lost write on a row that a lost write has made private', () => {
  it.each(SECRETS)('waits for that write, in each restore: %s', async (_, write) => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(write(bob.room));
    const before = await shownTo('ann');
    for (const order of [
      [bob, ann],
      [ann, bob],
      [bob, ann],
    ]) {
      await restore();
      for (const user of order) {
        await user.comeBack();
        expect(await shownTo('cat')).not.toContain(SECRET);
      }
      expect(await shownTo('ann')).toBe(before);
    }
    expect([ann.refusals(), bob.refusals(), bob.page.errors]).toEqual([[], [], []]);
  });

  it.each([
    ...SECRETS,
    ['a call that only reads the row', (room) => room.mutate(announce, SECRET)],
  ] as typeof SECRETS)('is refused if that write does not return: %s', async (_, write) => {
    const { run, onServer, ann, bob, accepted, shownTo, restore } = await start();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(write(bob.room));
    await restore();
    // It takes the offset of the lost version.
    await run(onServer().update(tasks, 'a', { title: 'still public' }));
    await bob.comeBack(PATIENCE_MS);
    expect(await shownTo('cat')).not.toContain(SECRET);
    expect(bob.refusals()).toEqual(['Superseded']);
  });

  it('is refused at once if server code has made that write', async () => {
    const { run, onServer, bob, accepted, shownTo, restore } = await start();
    await run(onServer().update(tasks, 'a', { isPrivate: true }));
    await accepted(bob.room.update(tasks, 'a', { title: SECRET }));
    await restore();
    await bob.comeBack();
    expect([await shownTo('cat'), bob.refusals()]).toEqual([
      expect.not.stringContaining(SECRET),
      ['Superseded'],
    ]);
  });

  // With one of these numbers, Bob's rows return at their former offsets.
  it.each([1, 2, 3])(
    'waits, too, if its call has read more rows than a proof lists (%i)',
    async (count) => {
      const { ann, bob, accepted, shownTo, restore } = await start();
      for (let n = 0; n < count; n++)
        await accepted(ann.room.update(tasks, 'a', { isPrivate: true, title: `${n}` }));
      for (let n = 0; n < 10; n++)
        await accepted(bob.room.publish(tasks, { key: `other${n}`, value: {} }));
      await accepted(bob.room.mutate(renameAfterMany, SECRET));
      await restore();
      await bob.comeBack();
      expect(await shownTo('cat')).not.toContain(SECRET);
      await ann.comeBack();
      expect([await shownTo('ann'), bob.refusals()]).toEqual([expect.stringContaining(SECRET), []]);
    },
  );

  it('does not wait if it leaves the same row without that write', async () => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(
      bob.room.publish(tasks, { key: 'a', value: { title: SECRET, isPrivate: true } }),
    );
    await restore();
    await bob.comeBack();
    expect([await shownTo('ann'), await shownTo('cat')]).toEqual([
      expect.stringContaining(SECRET),
      '[]',
    ]);
  });
});

describe('a lost call that has read more rows than a proof lists', () => {
  /** The backup has the rows that the proof lists, and an older one, whose deletion it lacks. */
  async function startRestored() {
    const stage = await start();
    const { world, ann, bob, accepted } = stage;
    for (const key of ['consent', ...Array.from({ length: 10 }, (_, n) => `other${n}`)])
      await accepted(ann.room.publish(tasks, { key, value: {} }));
    const restore = await backUp(world);
    await accepted(ann.room.publish(tasks, { key: 'consent', value: null }));
    await accepted(bob.room.mutate(announceAfterMany, SECRET));
    for (const { page } of [ann, bob]) page.setOffline(true);
    await restore();
    return stage;
  }

  it('waits for the lost deletion of a row that it had found missing', async () => {
    const { ann, bob, shownTo } = await startRestored();
    await bob.comeBack();
    expect(await shownTo('cat')).not.toContain(SECRET);
    await ann.comeBack();
    expect([await shownTo('cat'), bob.refusals()]).toEqual([
      expect.stringContaining('10 others'),
      [],
    ]);
  });

  it('runs again with a row that was made since', async () => {
    const { ann, bob, accepted, shownTo } = await startRestored();
    await ann.comeBack();
    await accepted(ann.room.publish(tasks, { key: 'other10', value: {} }));
    await bob.comeBack();
    expect([await shownTo('cat'), bob.refusals()]).toEqual([
      expect.stringContaining('11 others'),
      [],
    ]);
  });
});

it('a lost child waits for the lost deletion of its parent', async () => {
  const { ann, bob, accepted, shownTo, restore } = await start();
  await accepted(ann.room.publish(tasks, { key: 'a', value: null }));
  await accepted(bob.room.mutate(annotate, SECRET));
  await restore();
  await bob.comeBack();
  expect(await shownTo('cat')).not.toContain(SECRET);
  await ann.comeBack();
  expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, []]);
});

it.each(['survived', 'was lost, too'])(
  'a lost child returns under a parent that has changed since, if its version %s',
  async (how) => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    if (how !== 'survived') await accepted(ann.room.update(tasks, 'a', { title: 'earlier' }));
    await accepted(bob.room.publish(notes, { key: 'new', value: { of: 'a', title: 'note' } }));
    await accepted(ann.room.update(tasks, 'a', { title: 'later' }));
    const before = await shownTo('cat');
    await restore();
    for (const user of [ann, bob]) await user.comeBack();
    expect([(await shownTo('cat')).length, bob.refusals()]).toEqual([before.length, []]);
  },
);

it('a lost child returns under a parent whose version compaction has removed', async () => {
  const { world, run, onServer, bob, accepted, shownTo, restore } = await start();
  await accepted(bob.room.publish(notes, { key: 'new', value: { of: 'a', title: 'note' } }));
  await restore();
  const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
  const eager = { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' };
  await run(admin.alterConfig({ topic: 'tasks' }, eager));
  for (const title of ['1', '2', '3', '4']) {
    await run(onServer().update(tasks, 'a', { title }));
    await world.wait(10_000);
  }
  await whileStopped(world, async () => {});
  await bob.comeBack(PATIENCE_MS);
  expect([await shownTo('cat'), bob.refusals()]).toEqual([expect.stringContaining('note'), []]);
});

it('a lost call does not publish what a later write has made private', async () => {
  const { ann, bob, accepted, shownTo, restore } = await start();
  await accepted(ann.room.mutate(share, undefined));
  await accepted(bob.room.publish(tasks, { key: 'a', value: { title: SECRET, isPrivate: true } }));
  await restore();
  for (const user of [bob, ann]) await user.comeBack();
  expect([await shownTo('cat'), ann.refusals()]).toEqual(['[]', ['Superseded']]);
});

it('a proof does not tell how many rows a call has read', async () => {
  const { bob, accepted } = await start();
  await accepted(bob.room.mutate(rename, ''));
  await accepted(bob.room.publish(tasks, { key: 'other0', value: {} }));
  await accepted(bob.room.mutate(renameAfterMany, ''));
  const kept = await bob.kept();
  expect(kept.map(({ origin }) => origin.length)).toEqual([188, 109, 188]);
});

describe.each([
  ['with a view', tasks],
  ['without a view', plain],
])('a lost update of a lost row %s', (_, rows) => {
  it('wins, although it returns first', async () => {
    const { run, onServer, ann, bob, accepted, restore } = await start();
    await accepted(ann.room.publish(rows, { key: 'b', value: { title: 'first', of: 'ann' } }));
    await accepted(bob.room.update(rows, 'b', { title: 'second' }));
    await restore();
    for (const user of [bob, ann]) await user.comeBack();
    expect((await run(onServer().get(rows, 'b')))?.value).toEqual({ title: 'second', of: 'ann' });
    expect([ann.refusals(), bob.refusals()]).toEqual([[], []]);
  });

  it('holds up later writes only once, also across connections, and is reported', async () => {
    const { world, run, ann, bob, accepted, restore } = await start();
    for (const key of ['b', 'c', 'd']) {
      await accepted(ann.room.publish(rows, { key, value: {} }));
      await accepted(bob.room.update(rows, key, { title: key }));
    }
    await restore();
    await run(bob.room.publish(rows, { key: 'later', value: {} }));
    for (const half of [1, 2]) {
      await bob.comeBack(PATIENCE_MS / 2);
      expect(bob.front.getSnapshot().pending).toBe(half === 1 ? 4 : 0);
      bob.page.setOffline(true);
      await world.wait(10);
    }
    expect(bob.refusals()).toEqual(Array(3).fill('RowMissing'));
  });
});

describe('the refusal of a lost write that has waited in vain', () => {
  async function startWaiting() {
    const it = await start();
    await it.accepted(it.ann.room.update(tasks, 'a', { isPrivate: true }));
    await it.accepted(it.bob.room.update(tasks, 'a', { title: SECRET }));
    await it.restore();
    await it.bob.comeBack();
    function openTab(): RefusedWrite[] {
      const refused: RefusedWrite[] = [];
      it.bob.page.front().onRefused((write) => refused.push(write));
      return refused;
    }
    return { ...it, openTab };
  }
  const REFUSAL = { errorName: 'Superseded', key: 'a', value: { title: SECRET } };

  it('reaches each tab, outlasts reloads, and can be resent once', async () => {
    const { world, run, ann, bob, shownTo, openTab } = await startWaiting();
    const second = openTab();
    for (let n = 0; n < 3; n++) {
      bob.page.crash();
      await bob.page.lead();
      await world.wait(PATIENCE_MS / 3);
    }
    expect([bob.refusals(), second]).toMatchObject([['Superseded'], [REFUSAL]]);
    bob.page.crash();
    await bob.page.lead();
    const reloaded = openTab();
    await ann.comeBack();
    expect(reloaded).toMatchObject([REFUSAL]);
    await run(reloaded[0]!.resend().then((it) => it.settled()));
    await expect(run(second[0]!.resend())).rejects.toThrow('already discarded or resent');
    expect([await shownTo('ann'), await shownTo('cat')]).toEqual([
      expect.stringContaining(SECRET),
      '[]',
    ]);
  });

  it.each([true, false])(
    'is repeated at once for a page that has missed it (the other write is back: %s)',
    async (isBack) => {
      const { world, ann, bob, openTab } = await startWaiting();
      bob.page.storageError = new Error('the tab is closing');
      await world.wait(PATIENCE_MS);
      bob.page.crash();
      bob.page.storageError = undefined;
      await whileStopped(world, async () => {});
      if (isBack) await ann.comeBack();
      await bob.page.lead();
      const reloaded = openTab();
      await world.wait(5000);
      expect(reloaded).toMatchObject([{ ...REFUSAL, reason: expect.stringContaining('lost') }]);
    },
  );
});
