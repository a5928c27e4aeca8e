/** Tests writes without a proof whose user had seen what a restore has undone. */
import { Admin } from '@odradek/client';
import type { RefusedWrite, Room } from '@odradek/rooms/client';
import { query } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { whileStopped } from '../testing/backups.ts';
import { dropMessages, replaceOrigins, watched } from '../testing/client-page.ts';
import {
  PATIENCE_MS,
  SECRET,
  SECRETS,
  announce,
  notes,
  plain,
  rename,
  replies,
  start,
  tasks,
} from '../testing/private-rows-world.ts';
import { startClient } from '../workload/client-host.ts';

const WRITES: typeof SECRETS = [
  ...SECRETS,
  ['a call that only reads the row', (room) => room.mutate(announce, SECRET)],
];

const showAll = (room: Room) => [tasks, notes, replies].map((it) => watched(room.rows(it)));
const showQueries = (room: Room) =>
  [tasks, notes, replies].map((it) => watched(query(room, it, { limit: 100 })));

function followAll(room: Room) {
  return [tasks, notes, replies].map((it) => {
    const ending = new AbortController();
    const options = { from: 'earliest', signal: ending.signal, onReset() {} } as const;
    void (async () => {
      for await (const _ of room.follow(it, options));
    })();
    return { stop: () => ending.abort() };
  });
}

/** Bob's page shows the rows. A restore takes some seconds. */
async function startShowing(show: (room: Room) => readonly { stop(): void }[] = showAll) {
  const it = await start();
  const stores = show(it.bob.room);
  await it.world.wait(5000);
  async function restore(): Promise<void> {
    for (const { page } of [it.ann, it.bob]) page.setOffline(true);
    await it.world.wait(2000);
    await it.restore();
  }
  async function hide(): Promise<void> {
    await it.accepted(it.ann.room.update(tasks, 'a', { isPrivate: true }));
    await it.world.wait(500);
  }
  return { ...it, stores, restore, hide };
}

describe.each([
  ['tables', showAll],
  ['queries', showQueries],
])('a pending write of a page with %s', (_, show) => {
  it.each(WRITES)(
    'waits for the lost write that has made its row private: %s',
    async (_, write) => {
      const { run, ann, bob, shownTo, restore, hide } = await startShowing(show);
      await hide();
      await restore();
      await run(write(bob.room));
      await bob.comeBack();
      expect(await shownTo('cat')).not.toContain(SECRET);
      expect(bob.front.getSnapshot().pending).toBe(1);
      await ann.comeBack();
      expect([await shownTo('cat'), bob.front.getSnapshot().pending, bob.refusals()]).toEqual([
        '[]',
        0,
        [],
      ]);
    },
  );

  it.each(WRITES)(
    'goes through if the restore has only touched other rows: %s',
    async (_, write) => {
      const { world, run, onServer, bob, shownTo, restore } = await startShowing(show);
      for (let n = 0; n < 50; n++)
        await run(onServer().publish(tasks, { key: `other${n}`, value: {} }));
      await world.wait(500);
      await restore();
      await run(write(bob.room));
      await run(onServer().update(tasks, 'a', { title: 'changed since' }));
      await bob.comeBack();
      expect([await shownTo('cat'), bob.refusals()]).toEqual([expect.stringContaining(SECRET), []]);
    },
  );
});

describe('a write on a row that has lost its privacy', () => {
  it.each(WRITES)(
    'is refused, also after a reload and a refill of the log: %s',
    async (_, write) => {
      const { world, run, onServer, bob, shownTo, restore, hide, stores } = await startShowing();
      await hide();
      bob.page.setOffline(true);
      await run(write(bob.room));
      await restore();
      for (const title of ['1', '2', '3']) await run(onServer().update(tasks, 'a', { title }));
      for (const { stop } of stores) stop();
      bob.page.crash();
      await bob.page.lead();
      await bob.comeBack(PATIENCE_MS);
      expect(await shownTo('cat')).not.toContain(SECRET);
      expect(bob.refusals()).toEqual(['Superseded']);

      const refused: RefusedWrite[] = [];
      bob.front.onRefused((it) => refused.push(it));
      await world.wait(10);
      await run(refused[0]!.resend().then((it) => it.settled()));
      expect(await shownTo('cat')).toContain(SECRET);
    },
  );

  it.each(WRITES)('is refused if the tab has stopped showing the row: %s', async (_, write) => {
    const { world, run, bob, shownTo, restore, hide, stores } = await startShowing();
    await hide();
    for (const { stop } of stores) stop();
    await world.wait(PATIENCE_MS);
    await restore();
    await run(write(bob.room));
    await bob.comeBack();
    expect([await shownTo('cat'), bob.refusals()]).toEqual([
      expect.not.stringContaining(SECRET),
      ['Superseded'],
    ]);
  });

  it.each(WRITES)('waits if a server has accepted it without a proof: %s', async (_, write) => {
    const { ann, bob, accepted, shownTo, restore, hide } = await startShowing();
    bob.page.hiddenFields = ['proof'];
    bob.page.setOffline(true);
    await bob.comeBack();
    await hide();
    await accepted(write(bob.room));
    const before = await shownTo('ann');
    await restore();
    await bob.comeBack();
    expect(await shownTo('cat')).not.toContain(SECRET);
    await ann.comeBack();
    expect([await shownTo('ann'), await shownTo('cat'), bob.refusals()]).toEqual([
      before,
      '[]',
      [],
    ]);
  });

  it.each(WRITES)('is refused if it has no proof and names no rows: %s', async (_, write) => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    bob.page.hiddenFields = ['proof'];
    bob.page.setOffline(true);
    await bob.comeBack();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(write(bob.room));
    await restore();
    await bob.comeBack();
    expect([await shownTo('cat'), bob.refusals()]).toEqual([
      expect.not.stringContaining(SECRET),
      ['Superseded'],
    ]);
  });

  it.each(['pending', 'lost'])(
    'is refused if it was made over an own %s write that is refused',
    async (state) => {
      const { world, run, onServer, ann, bob, accepted, shownTo, restore } = await startShowing(
        state === 'lost' ? () => [] : showAll,
      );
      await accepted(ann.room.update(tasks, 'a', { title: 'lost' }));
      await world.wait(500);
      if (state === 'pending') bob.page.setOffline(true);
      await run(bob.room.update(tasks, 'a', { isPrivate: true }));
      await world.wait(500);
      await restore();
      showAll(bob.room);
      await bob.comeBack();
      expect(bob.room.rows(tasks).get('a')?.value).toEqual({ title: 'public', isPrivate: true });
      await run(bob.room.update(tasks, 'a', { title: SECRET }));
      await world.wait(PATIENCE_MS);
      expect((await run(onServer().get(tasks, 'a')))?.value).toEqual({ title: 'public' });
      expect(bob.refusals()).toEqual(['Superseded', 'Superseded']);

      await accepted(bob.room.update(tasks, 'a', { title: 'seen in public' }));
      expect(await shownTo('cat')).toContain('seen in public');
    },
  );
});

it.each(WRITES)(
  'a write behind a refused one is refused if a second restore has lost that refusal: %s',
  async (_, write) => {
    const { run, world, ann, bob, accepted, restore, shownTo } = await start();
    showAll(bob.room);
    await accepted(ann.room.update(tasks, 'a', { title: 'lost' }));
    await world.wait(5000);
    bob.page.setOffline(true);
    await run(bob.room.update(tasks, 'a', { isPrivate: true }));
    await restore();
    const dropped: 'write'[] = [];
    bob.page.onConnection = (connection) => dropMessages(connection, dropped);
    await bob.comeBack();
    dropped.push('write');
    await run(write(bob.room));
    await world.until(() => bob.refusals().length > 0);
    await restore();
    dropped.pop();
    bob.page.crash();
    await bob.page.lead();
    await bob.comeBack(PATIENCE_MS);
    expect(await shownTo('cat')).not.toContain(SECRET);
    expect(bob.refusals()).toEqual(['Superseded', 'Superseded']);
  },
);

describe('a write whose origin', () => {
  it.each([
    '[1,0,[[1,2,3]],null]',
    `[1,0,[[${Array(14).fill(1)}]],null]`,
    '[1,0,[],null,1,"later"]',
    '[',
    'text',
    7,
  ])('is %s is refused, and can be resent', async (origin) => {
    const { world, run, bob, shownTo, restore, hide } = await startShowing();
    await hide();
    await restore();
    await run(bob.room.update(tasks, 'a', { title: SECRET }));
    bob.page.onConnection = (connection) => replaceOrigins(connection, origin);
    await bob.comeBack();
    expect(await shownTo('cat')).not.toContain(SECRET);

    const refused: RefusedWrite[] = [];
    bob.front.onRefused((it) => refused.push(it));
    await world.wait(10);
    expect(refused).toMatchObject([
      { errorName: 'Superseded', reason: expect.stringContaining('cannot read') },
    ]);
    await run(refused[0]!.resend().then((it) => it.settled()));
    expect(await shownTo('cat')).toContain(SECRET);
  });

  it.each(['[1767225600000]', '[1767225600000,0]', '[Infinity]', '[Infinity,0]'])(
    'is %s, which names no rows, is stored',
    async (origin) => {
      const { bob, accepted } = await startShowing();
      bob.page.setOffline(true);
      bob.page.onConnection = (connection) => replaceOrigins(connection, origin);
      await bob.comeBack();
      await accepted(bob.room.mutate(rename, 'new'));
    },
  );

  it('has only a time is refused if it is lost and has no proof', async () => {
    const { world, run, onServer, ann, bob, accepted, shownTo, restore } = await start();
    await run(onServer().publish(plain, { key: 'a', value: {} }));
    watched(bob.room.rows(plain));
    await world.wait(1000);
    bob.page.hiddenFields = ['proof'];
    bob.page.setOffline(true);
    await bob.comeBack();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(bob.room.mutate(rename, SECRET));
    expect(await bob.kept()).toMatchObject([{ origin: expect.stringMatching(/^\[\d+]$/) }]);
    await restore();
    await bob.comeBack();
    expect(await shownTo('cat')).not.toContain(SECRET);
    expect(bob.refusals()).toEqual(['Superseded']);
  });
});

describe('a write on a row that shows several pending writes', () => {
  /** Bob's lost write has made the row private. It will be refused, because Ann never returns. */
  async function startWithLostWrite() {
    const it = await startShowing();
    const { world, ann, bob, accepted, restore } = it;
    await accepted(ann.room.update(tasks, 'a', { title: 'lost' }));
    await accepted(bob.room.update(tasks, 'a', { isPrivate: true }));
    await world.wait(500);
    await restore();
    return it;
  }

  describe.each([1, 20])('behind %i that were made without seeing a lost one', (count) => {
    it.each(WRITES)('is refused if the lost one is: %s', async (_, write) => {
      const { world, run, bob, shownTo } = await startWithLostWrite();
      const shown = () => bob.room.rows(tasks).get('a')?.value;
      // The page gets the restored rows, and has yet to hear that its write is lost.
      const dropped: 'verify'[] = ['verify'];
      bob.page.onConnection = (connection) => dropMessages(connection, dropped);
      await bob.comeBack();
      expect(shown()).toEqual({ title: 'public' });
      for (let n = 0; n < count; n++) await run(bob.room.update(tasks, 'a', { title: 'between' }));
      dropped.pop();
      bob.page.setOffline(true);
      await bob.comeBack();
      expect(shown()).toEqual({ title: 'between', isPrivate: true });
      await run(write(bob.room));
      await world.wait(PATIENCE_MS);
      expect(await shownTo('cat')).toBe('[{"title":"between"},{"of":"a"}]');
      expect(bob.refusals()).toEqual(['Superseded', 'Superseded']);
    });
  });

  it('is refused with the first of them if the one in between is cancelled', async () => {
    const { world, run, bob, shownTo } = await startWithLostWrite();
    await bob.comeBack();
    const between = await run(bob.room.update(tasks, 'a', { title: 'between' }));
    await run(bob.room.update(tasks, 'a', { title: SECRET }));
    const cancelling = between.cancel();
    await world.wait(PATIENCE_MS);
    expect(await run(cancelling)).toBe(true);
    expect(await shownTo('cat')).not.toContain(SECRET);
  });

  it.each([1, 8, 20])(
    'is refused with a write that was pending during the restore if the %i in between are cancelled',
    async (count) => {
      const { world, run, ann, bob, accepted, shownTo, restore } = await startShowing();
      await accepted(ann.room.update(tasks, 'a', { title: 'lost' }));
      await world.wait(500);
      await restore();
      await run(bob.room.update(tasks, 'a', { isPrivate: true }));
      // That write now waits for Ann's, and the later ones are made on the restored row.
      await bob.comeBack();
      const between = [];
      for (let n = 0; n < count; n++)
        between.push(await run(bob.room.update(tasks, 'a', { title: `between ${n}` })));
      await run(bob.room.update(tasks, 'a', { title: SECRET }));
      const cancelling = Promise.all(between.map((write) => write.cancel()));
      await world.wait(PATIENCE_MS);
      expect(await run(cancelling)).not.toContain(false);
      expect(await shownTo('cat')).not.toContain(SECRET);
      expect(bob.refusals()).toEqual(['Superseded', 'Superseded']);
    },
  );

  it.each([0, 1, 2, 3, 5, 8])(
    'is refused if it is made %i microtasks into the prediction of a call',
    async (ticks) => {
      const { run, bob, shownTo, restore, hide } = await startShowing();
      await hide();
      await restore();
      const retitle = (title: string) => bob.room.update(tasks, 'a', { title });
      for (let n = 0; n < 12; n++) await run(retitle(`between ${n}`));
      const call = bob.room.mutate(announce, 'news');
      for (let n = 0; n < ticks; n++) await Promise.resolve();
      await run(Promise.all([call, retitle('previewed'), retitle('again'), retitle(SECRET)]));
      await bob.comeBack(PATIENCE_MS);
      expect(await shownTo('cat')).not.toContain(SECRET);
    },
  );

  it('is stored if only a write of another row is refused', async () => {
    const { run, bob, shownTo, restore, hide } = await startShowing();
    await hide();
    await restore();
    await run(bob.room.publish(tasks, { key: 'b', value: {} }));
    await run(bob.room.update(tasks, 'b', { title: 'first' }));
    await run(bob.room.update(tasks, 'a', { title: SECRET }));
    for (let n = 1; n <= 20; n++) await run(bob.room.update(tasks, 'b', { title: `edit ${n}` }));
    await bob.comeBack(PATIENCE_MS);
    expect(await shownTo('cat')).toContain('edit 20');
    expect(bob.refusals()).toEqual(['Superseded']);
  });

  it('fits into its message if it names many such rows', async () => {
    const { world, run, bob, shownTo } = await startShowing();
    const keys = Array.from({ length: 32 }, (_, n) => `row${n}`);
    for (const key of keys) await run(bob.room.publish(tasks, { key, value: {} }));
    // These writes give the later ones longer sequence numbers.
    const write = () => bob.room.publish(plain, { key: 'a', value: {} });
    await run(Promise.all(Array.from({ length: 1000 }, write)));
    await world.wait(5000);
    bob.page.setOffline(true);
    for (const key of keys)
      for (let n = 0; n < 9; n++) await run(bob.room.update(tasks, key, { title: `edit ${n}` }));
    const value = { ...Object.fromEntries(keys.map((key) => [key, key])), title: 'links' };
    await run(bob.room.publish(tasks, { key: 'links', value }));
    await bob.comeBack(PATIENCE_MS);
    expect(await shownTo('cat')).toContain('links');
  });

  it('is stored if a whole row has replaced the refused one', async () => {
    const { world, run, bob, shownTo } = await startWithLostWrite();
    await bob.comeBack();
    await run(bob.room.publish(tasks, { key: 'a', value: {} }));
    await run(bob.room.update(tasks, 'a', { title: 'seen in public' }));
    await world.wait(PATIENCE_MS);
    expect(await shownTo('cat')).toContain('seen in public');
    expect(bob.refusals()).toEqual(['Superseded']);
  });
});

describe('a tab that reads rows only with `follow`', () => {
  it.each(WRITES)('has its pending write refused, and not the next: %s', async (_, write) => {
    const { run, bob, accepted, shownTo, restore, hide } = await startShowing(followAll);
    await hide();
    await restore();
    await run(write(bob.room));
    await bob.comeBack();
    expect([await shownTo('cat'), bob.refusals()]).toEqual([
      expect.not.stringContaining(SECRET),
      ['Superseded'],
    ]);
    await accepted(write(bob.room));
  });

  it('loses no write to a restore that has taken nothing that it had seen', async () => {
    const { run, onServer, bob, restore } = await startShowing(followAll);
    await restore();
    for (const [, write] of WRITES) await run(write(bob.room));
    await run(onServer().update(tasks, 'a', { title: 'changed since' }));
    await bob.comeBack();
    expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, []]);
  });
});

it('a pending update waits for its lost row', async () => {
  const { world, run, ann, bob, accepted, shownTo, restore } = await startShowing();
  await accepted(ann.room.publish(tasks, { key: 'b', value: {} }));
  await world.wait(500);
  await restore();
  await run(bob.room.update(tasks, 'b', { title: 'second' }));
  for (const user of [bob, ann]) await user.comeBack();
  expect([await shownTo('cat'), bob.refusals()]).toEqual([expect.stringContaining('second'), []]);
});

it('pending writes that take nothing from lost ones go through at once', async () => {
  const { run, bob, shownTo, restore, hide } = await startShowing();
  await hide();
  await restore();
  await run(bob.room.publish(tasks, { key: 'a', value: { title: SECRET, isPrivate: true } }));
  await run(bob.room.publish(tasks, { key: 'b', value: {} }));
  await run(bob.room.update(tasks, 'b', { title: 'changed' }));
  await run(bob.room.publish(notes, { key: 'child', value: { of: 'b' } }));
  await bob.comeBack();
  expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, []]);
  expect(await shownTo('cat')).toBe('[{"title":"changed"},{"of":"b"}]');
});

/** Changes the row until compaction has removed its first changes. */
async function replaceAndCompact({
  world,
  run,
  onServer,
}: Pick<Awaited<ReturnType<typeof start>>, 'world' | 'run' | 'onServer'>): Promise<void> {
  const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
  await run(
    admin.alterConfig({ topic: 'tasks' }, { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' }),
  );
  for (const title of ['1', '2', '3', '4']) {
    await run(onServer().update(tasks, 'a', { title }));
    await world.wait(10_000);
  }
  await whileStopped(world, async () => {});
}

it.each([true, false])(
  'compaction does not hide a restore (rows are shown: %s)',
  async (isShown) => {
    const { world, run, onServer, bob, shownTo, restore, hide, stores } = await startShowing();
    await hide();
    for (const { stop } of isShown ? [] : stores) stop();
    await world.wait(PATIENCE_MS);
    await restore();
    for (const [, write] of WRITES) await run(write(bob.room));
    await replaceAndCompact({ world, run, onServer });
    await bob.comeBack(PATIENCE_MS);
    expect(await shownTo('cat')).not.toContain(SECRET);
    expect(bob.refusals()).toEqual(WRITES.map(() => 'Superseded'));
  },
);

it.each([true, false])(
  'compaction does not pass for a restore (rows are shown: %s)',
  async (isShown) => {
    const { world, run, onServer, bob, shownTo, hide, stores } = await startShowing();
    await hide();
    for (const { stop } of isShown ? [] : stores) stop();
    await world.wait(PATIENCE_MS);
    bob.page.setOffline(true);
    for (const [, write] of WRITES) await run(write(bob.room));
    await replaceAndCompact({ world, run, onServer });
    await bob.comeBack();
    expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, []]);
    expect(await shownTo('ann')).toContain(SECRET);
  },
);

it('a write to a topic without a view says nothing of what was seen', async () => {
  const { world, bob, accepted } = await start();
  watched(bob.room.rows(plain));
  await world.wait(1000);
  await accepted(bob.room.publish(plain, { key: 'a', value: {} }));
  expect(bob.page.sent.filter((it) => 'origin' in it)).toEqual([]);
});
