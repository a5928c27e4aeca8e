/** Tests the erasures of files that are finished late, after a rollback to a version without files or after a kill. */
import { Admin } from '@odradek/client';
import { defineApp, type App } from '@odradek/rooms/app';
import { topic } from '@odradek/rooms/strict';
import { describe, expect, it, vi } from 'vitest';
import { ROOM, UNUSED_MS, appOf, cards, startAttachments } from '../testing/attachment-world.ts';
import { whileStopped } from '../testing/backups.ts';
import { startClient } from '../workload/client-host.ts';

const withFiles = appOf({ unusedFileMs: 100 * UNUSED_MS });
const WITHOUT = {
  topics: [topic('cards', { keep: 'latest', partitions: 2 })],
  authenticate: () => undefined,
  rooms: { 'team/:id': { read: () => true } },
};
const withoutFiles = defineApp(WITHOUT);

async function start(options = {}) {
  const all = await startAttachments(withFiles, options);
  const { world, server, run } = all;
  return {
    ...all,
    erasures: {
      room: () => server().room(ROOM).delete(),
      author: () => server().eraseAuthor('ann'),
    },
    async deploy(app: App): Promise<void> {
      // Unlike a kill, a stop keeps the latest entries of the index.
      await run(Promise.all(world.servers.map((node) => node.stop())));
      await whileStopped(world, async () => world.servers.forEach((node) => (node.app = app)));
    },
    attach: (owner = 'ann', room = ROOM) =>
      server().room(room).attach(new Uint8Array(9), { name: 'a', type: 'image/png', owner }),
    quote: (key: string, photo: unknown) =>
      run(server().room(ROOM).publish('cards', { key, value: { photo }, author: 'bob' })),
    /** Gives all objects a new time, as a copy or a restore does. */
    async copyStore(): Promise<void> {
      await world.wait(5000);
      for (const key of Array.from(world.blobs.objects.keys())) {
        const chunks: Uint8Array[] = [];
        for await (const chunk of (await world.blobs.get(key))!) chunks.push(chunk);
        await world.blobs.put(key, chunks);
      }
    },
  };
}

describe.each(['room', 'author'] as const)('a postponed erasure of the kind %s', (kind) => {
  it('takes the old files from a copied store, also without the index', async () => {
    const { world, run, stored, attach, quote, deploy, erasures, copyStore, hasBytes } =
      await start();
    const files = [
      await stored('a'),
      await stored('b'),
      await run(attach()),
      await stored('a', 'bob', 'team/2'),
    ];
    await deploy(withoutFiles);
    await run(erasures[kind]());
    await quote('q', files[1]);
    await copyStore();
    world.servers[0]!.store.lose();
    await deploy(withFiles);
    await world.wait(5000);
    expect(files.map(hasBytes)).toEqual([false, false, false, true]);
  });

  it.each([{}, { servers: 3, sharesPartitions: true }])(
    'stops an old upload that had stored nothing, but no new one (%o)',
    async (options) => {
      const { world, run, newFile, quote, deploy, erasures, upload, hasBytes } =
        await start(options);
      const [old, later] = [newFile('ann'), newFile('ann')];
      await quote('a', old);
      await deploy(withoutFiles);
      await run(erasures[kind]());
      await quote('b', later);
      await quote('a', old);
      await deploy(withFiles);
      await world.wait(5000);
      await expect(run(upload('ann', old))).rejects.toThrow('erased');
      await run(upload('ann', later));
      expect([old, later].map(hasBytes)).toEqual([false, true]);
    },
  );

  it.each([{}, { servers: 2, sharesPartitions: true }])(
    'stops an old upload that a compacted log and a new index do not know (%o)',
    async (options) => {
      const settings = { 'log.cleaner.backoff.ms': '500' };
      const { world, run, server, newFile, quote, deploy, erasures, upload, statuses } =
        await start({ ...options, settings });
      const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
      const lags = { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '500' };
      await run(admin.alterConfig({ topic: 'cards' }, lags));
      const [inRow, inEvent, later] = [newFile('ann'), newFile('ann'), newFile('ann')];
      await quote('a', inRow);
      await run(
        server()
          .room(ROOM)
          .publish('events', { value: { photo: inEvent }, author: 'ann' }),
      );
      await deploy(withoutFiles);
      await run(erasures[kind]());
      for (const [key, file] of Object.entries({ a: inRow, b: inEvent, c: later })) {
        await quote(key, file);
        await world.wait(2000);
      }
      for (const { store } of world.servers) store.lose();
      await deploy(withFiles);
      await world.wait(5000);
      expect(await statuses('ann', [inRow, inEvent, later])).toEqual(['gone', 'gone', 'pending']);
      await expect(run(upload('ann', inRow))).rejects.toThrow('erased');
    },
  );

  it('holds up only the new files that it would take', async () => {
    const { world, run, stored, attach, deploy, erasures, hasBytes } = await start();
    const old = await stored('a');
    await deploy(withoutFiles);
    await run(erasures[kind]());
    const outage = vi.spyOn(world.blobs, 'put').mockRejectedValue(new Error('the store is down'));
    await deploy(withFiles);
    await world.wait(5000);
    outage.mockRestore();
    const attaching = attach();
    await expect(stored('b')).rejects.toThrow('an earlier erasure');
    const others = [await stored('a', 'bob', 'team/2'), await run(attach('bob', 'team/2'))];
    expect(hasBytes(old)).toBe(true);
    await world.wait(65_000);
    expect([old, await run(attaching), ...others].map(hasBytes)).toEqual([false, true, true, true]);
  });

  it('spares a new file when a slow server lists the store after another has finished', async () => {
    const { world, run, stored, attach, deploy, erasures, hasBytes } = await start({ servers: 2 });
    const old = await stored('a');
    await deploy(withoutFiles);
    await run(erasures[kind]());
    const list = world.blobs.list.bind(world.blobs);
    let resume: (() => void) | undefined;
    vi.spyOn(world.blobs, 'list').mockImplementation(async function* (prefix) {
      if (!resume && !prefix.startsWith('_claims/'))
        await new Promise<void>((resolve) => (resume = resolve));
      yield* list(prefix);
    });
    await deploy(withFiles);
    const later = await run(attach());
    resume!();
    await world.wait(5000);
    expect([old, later].map(hasBytes)).toEqual([false, true]);
  });

  it('is dropped by `retiredFiles`, and no other is noted', async () => {
    const { world, run, stored, deploy, erasures, hasBytes } = await start();
    const file = await stored('a');
    await deploy(withoutFiles);
    expect(await run(erasures[kind]())).toMatchObject({ isErased: false });
    await deploy(defineApp({ ...WITHOUT, retiredFiles: true }));
    await world.wait(5000);
    expect(await run(erasures[kind]())).toMatchObject({ isErased: true });
    // A note that was left would take the file now.
    await deploy(withFiles);
    await world.wait(5000);
    expect(hasBytes(file)).toBe(true);
  });
});

it('finishes the interrupted deletion of a room in a copied store', async () => {
  const { world, run, attach, erasures, copyStore, restart, hasBytes } = await start();
  const old = await run(attach());
  // The renewal of the claim, which follows a new file, also writes to the store.
  await world.wait(500);
  const stuck = vi.spyOn(world.blobs, 'put').mockReturnValueOnce(new Promise(() => {}));
  erasures.room().catch(() => {});
  await world.until(() => stuck.mock.calls.length > 0);
  await copyStore();
  stuck.mockRejectedValue(new Error('the store is down'));
  await restart(withFiles, 'kill');
  await world.wait(5000);
  stuck.mockRestore();
  const attaching = attach();
  await world.wait(65_000);
  expect([old, await run(attaching)].map(hasBytes)).toEqual([false, true]);
});

it('refuses `retiredFiles` beside `files`, or if it is no boolean', () => {
  expect(() => defineApp({ ...WITHOUT, topics: [cards], retiredFiles: true })).toThrow(
    'declares `files`',
  );
  expect(() => defineApp({ ...WITHOUT, retiredFiles: 'no' as never })).toThrow('true or false');
});
