/** Tests when the bytes of a file go: by the collector, and by erasures. */
import { defineApp, type App } from '@odradek/rooms/app';
import { topic } from '@odradek/rooms/strict';
import { describe, expect, it, vi } from 'vitest';
import {
  ROOM,
  UNUSED_MS,
  appOf,
  comments,
  events,
  plain,
  startAttachments,
  zeros,
} from '../testing/attachment-world.ts';
import { backUp, whileStopped } from '../testing/backups.ts';
import { numbers } from '../testing/test-app.ts';

const LAYOUTS = [{}, { servers: 2 }, { servers: 3, sharesPartitions: true }];
const LONG_MS = 1.5 * UNUSED_MS;

const withoutFiles = defineApp({
  topics: [topic('events', { keep: 'forever', partitions: 2 })],
  authenticate: () => undefined,
  rooms: { 'team/:id': { read: () => true } },
});

it('does not start without a store for the bytes', async () => {
  const { world, restart } = await startAttachments();
  world.servers[0]!.blobs = undefined;
  await expect(restart()).rejects.toThrow('no store for their bytes');
});

describe('the collector', () => {
  it.each(LAYOUTS)('waits from the last reference, however brief (%o)', async (options) => {
    const { world, run, server, stored, put, hasBytes } = await startAttachments(appOf(), options);
    const files = [
      await stored('a'),
      await stored('b'),
      await stored('c'),
      await stored('a', 'ann', 'team/2'),
    ];
    await run(
      server()
        .room(ROOM)
        .publish(plain, { key: 'p', value: { other: files[2] } }),
    );
    for (const key of ['a', 'b', 'c']) await put(key, null);
    await world.wait(UNUSED_MS - 5000);
    expect(files.map(hasBytes)).toEqual([true, true, true, true]);
    await put('b', { photo: files[1] });
    await put('b', null);
    await world.wait(UNUSED_MS);
    expect(files.map(hasBytes)).toEqual([false, true, true, true]);
    await world.wait(UNUSED_MS / 2);
    expect(files.map(hasBytes)).toEqual([false, false, true, true]);
  });

  it.each(LAYOUTS)(
    'spares the file of a row that has moved to another room (%o)',
    async (options) => {
      const { world, run, server, stored, put, hasBytes } = await startAttachments(
        appOf(),
        options,
      );
      const rooms = ['team/2', 'team/3', 'team/4', 'team/5'];
      const files = [await stored('unused')];
      await put('unused', null);
      for (const room of rooms) {
        const photo = await stored('a');
        await put('a', null);
        await put('a', { photo }, 'ann', room);
        files.push(photo);
      }
      await world.wait(2 * LONG_MS);
      expect(files.map(hasBytes)).toEqual([false, true, true, true, true]);

      const bytes = await run(server().room(ROOM).readFile(files[1]!));
      const photo = await run(
        server().room('team/2').attach(bytes, { name: 'a.png', type: 'image/png', owner: 'ann' }),
      );
      await put('a', { photo }, 'ann', 'team/2');
      await world.wait(UNUSED_MS - 5000);
      expect(hasBytes(files[1]!)).toBe(true);
      await world.wait(UNUSED_MS);
      expect([photo, ...files.slice(1)].map(hasBytes)).toEqual([true, false, true, true, true]);
    },
  );

  it('works on a server that never runs for a whole interval', async () => {
    const { world, server, stored, put, hasBytes, restart } = await startAttachments();
    const files = [await stored('a'), await stored('b')];
    await put('a', null);
    const dueTimes = new Set<number | undefined>();
    for (const _ of numbers(24)) {
      await restart();
      await world.wait(LONG_MS / 24);
      dueTimes.add(server().nextFileSweepMs());
    }
    expect(files.map(hasBytes)).toEqual([false, true]);
    expect(dueTimes.size).toBeLessThan(20);
  });

  it('asks the topics of other versions, and waits for their stores', async () => {
    const { world, stored, put, hasBytes, restart } = await startAttachments();
    const files = [await stored('a'), await stored('b')];
    await put('a', null);
    const rooms = { 'team/:id': { read: () => true } };
    const limits = { unusedFileMs: UNUSED_MS };
    await restart(defineApp({ topics: [events], authenticate: () => undefined, rooms, limits }));
    const resume = world.servers[0]!.store.hang((name) => name.startsWith('cards'));
    await world.wait(LONG_MS);
    expect(files.map(hasBytes)).toEqual([true, true]);
    resume();
    await world.wait(LONG_MS);
    expect(files.map(hasBytes)).toEqual([false, true]);
  });

  it('refuses a write of the file that it is removing, and looks again at the next file', async () => {
    const { world, stored, put, hasBytes, open, verdict } = await startAttachments();
    const files = [await stored('a'), await stored('b')].sort((a, b) => (a.id < b.id ? -1 : 1));
    for (const key of ['a', 'b']) await put(key, null);
    const ann = await open('ann');
    const remove = world.blobs.delete.bind(world.blobs);
    let resume: (() => void) | undefined;
    vi.spyOn(world.blobs, 'delete').mockImplementation(async (keys) => {
      if (keys.length > 0 && !resume) await new Promise<void>((resolve) => (resume = resolve));
      return remove(keys);
    });
    await world.until(() => resume !== undefined, LONG_MS);
    expect(await verdict(ann.publish(events, { value: { photo: files[0] } }))).toMatch('unused');
    await put('b', { photo: files[1] });
    resume!();
    await world.wait(LONG_MS);
    expect(files.map(hasBytes)).toEqual([false, true]);
  });

  it('leaves a newer file alone in a copy of the log, however long production is down', async () => {
    const { world, stored, hasBytes } = await startAttachments();
    const runCopy = await backUp(world, { isLogOnly: true });
    const photo = await stored('a');
    await world.wait(500);
    await runCopy();
    await world.wait(2 * LONG_MS);
    expect(hasBytes(photo)).toBe(true);
  });

  it('keeps its claim after a kill between the two writes of a renewal', async () => {
    const { world, run, server, stored, restart } = await startAttachments();
    await stored('a');
    const stuck = vi.spyOn(world.blobs, 'put').mockReturnValueOnce(new Promise(() => {}));
    await world.until(() => stuck.mock.calls.length > 0, LONG_MS);
    expect(stuck.mock.calls[0]![0]).toMatch(/^_claims/);
    await restart(appOf(), 'kill');
    expect(await run(server().room(ROOM).delete())).toEqual({ isErased: true });
  });

  it.each(['staging', 'an empty log'])(
    'leaves the files of production alone in %s',
    async (kind) => {
      const { world, run, server, stored, hasBytes, restart } = await startAttachments();
      const photo = await stored('a');
      const claims = [...world.blobs.objects.keys()].filter((key) => key.startsWith('_claims/'));
      if (kind === 'staging') await restart(appOf({}, 'staging'));
      else await whileStopped(world, async () => world.brokers[0]!.disk.replace());
      expect(await run(server().room(ROOM).delete())).toEqual({ isErased: false });
      expect(await run(server().eraseAuthor('ann'))).toMatchObject({ isErased: false });
      await world.wait(LONG_MS);
      expect(hasBytes(photo)).toBe(true);
      await world.blobs.delete(claims);
      await world.wait(LONG_MS);
      expect(hasBytes(photo)).toBe(false);
    },
  );
});

describe('an erasure', () => {
  /** Ann has written an event with a file. */
  async function start(options = {}, app: App = appOf()) {
    const all = await startAttachments(app, options);
    const photo = all.newFile('ann');
    const room = all.server().room(ROOM);
    const event = await all.run(room.publish(events, { value: { photo }, author: 'ann' }));
    const erasures = {
      room: () => all.server().room(ROOM).delete(),
      event: () => all.server().room(ROOM).erase(events, event),
      author: () => all.server().eraseAuthor('ann'),
    };
    return { ...all, photo, room, event, erasures };
  }

  describe.each(['room', 'event', 'author'] as const)('of the kind %s', (kind) => {
    it('takes the bytes at once, among peers', async () => {
      const { run, upload, photo, erasures, stored, hasBytes } = await start(LAYOUTS[2]);
      await run(upload('ann', photo));
      const other = await stored('a', 'bob', 'team/2');
      expect(await run(erasures[kind]())).toMatchObject({ isErased: true });
      expect([photo, other].map(hasBytes)).toEqual([false, true]);
    });

    it('stops an upload that has stored nothing yet', async () => {
      const { world, run, upload, photo, erasures, hasBytes } = await start();
      let resume: (() => void) | undefined;
      async function* body(): AsyncIterable<Uint8Array> {
        await new Promise<void>((resolve) => (resume = resolve));
        yield* zeros(photo.size);
      }
      const uploading = upload('ann', photo, ROOM, body());
      await world.until(() => resume !== undefined);
      await run(erasures[kind]());
      resume!();
      await expect(run(uploading)).rejects.toThrow('erased');
      expect(hasBytes(photo)).toBe(false);
    });

    it.each(['production erases', 'the claim is deleted'])(
      'takes no bytes in a copy of the log until %s',
      async (end) => {
        const app = appOf({ unusedFileMs: 1000 * UNUSED_MS });
        const { world, run, upload, photo, erasures, status, hasBytes } = await start(
          { ...(kind === 'room' && LAYOUTS[2]), sharesBlobs: true },
          app,
        );
        await run(upload('ann', photo));
        const runCopy = await backUp(world, { isLogOnly: true });
        // The backup has killed the servers, so their first renewal follows their probation.
        await world.wait(80_000);
        const runProduction = await backUp(world, { isLogOnly: true });
        const claims = [...world.blobs.objects.keys()].filter((key) => key.startsWith('_claims/'));
        await runCopy();
        expect(await run(erasures[kind]())).toMatchObject({ isErased: false });
        await world.wait(65_000);
        expect([hasBytes(photo), await status('ann', photo)]).toEqual([true, 'unknown']);
        if (end === 'production erases') {
          await runProduction();
          expect(await run(erasures[kind]())).toMatchObject({ isErased: true });
        } else {
          await world.blobs.delete(claims);
          await world.wait(65_000);
        }
        expect(hasBytes(photo)).toBe(false);
      },
    );

    it('waits for a version with files', async () => {
      const { world, run, upload, photo, erasures, stored, newFile, put, hasBytes } = await start(
        kind === 'room' ? LAYOUTS[2] : {},
      );
      const deploy = (app: App) =>
        whileStopped(world, async () => world.servers.forEach((node) => (node.app = app)));
      await run(upload('ann', photo));
      const other = await stored('a', 'bob', 'team/2');
      await deploy(withoutFiles);
      const { isErased } = await run(erasures[kind]());
      expect([isErased, hasBytes(photo)]).toEqual([false, true]);

      // The first attempts fail, so that the next one meets a newer file.
      const outage = vi.spyOn(world.blobs, 'put').mockRejectedValue(new Error('the store is down'));
      await deploy(appOf({ unusedFileMs: 100 * UNUSED_MS }));
      await world.wait(5000);
      outage.mockRestore();
      const later = newFile('ann');
      await put('later', { photo: later });
      expect(hasBytes(photo)).toBe(true);
      await world.wait(65_000);
      await run(upload('ann', later));
      expect([photo, other, later].map(hasBytes)).toEqual([false, true, true]);
    });

    it('is finished after a kill, and spares later files', async () => {
      const { world, run, upload, photo, erasures, stored, put, hasBytes, restart } = await start();
      await run(upload('ann', photo));
      // The upload is followed by a renewal of the claim, which also writes to the store.
      await world.wait(500);
      const stuck = vi.spyOn(world.blobs, 'put').mockReturnValueOnce(new Promise(() => {}));
      erasures[kind]().catch(() => {});
      await world.until(() => stuck.mock.calls.length > 0);
      const later = await stored('a', 'bob');
      await put('a', null, 'bob');
      expect(hasBytes(photo)).toBe(true);
      world.servers[0]!.store.lose();
      await restart(appOf(), 'kill');
      await world.wait(5000);
      expect([photo, later].map(hasBytes)).toEqual([false, true]);
    });
  });

  it('takes the files of all versions of an event, unless another record has them', async () => {
    const { run, upload, photo, room, event, stored, newFile, hasBytes } = await start();
    await run(upload('ann', photo));
    const images = [newFile('ann'), await stored('a', 'bob')];
    await run(room.edit(events, event, { images }));
    await run(upload('ann', images[0]!));
    await run(room.remove(events, event));
    await run(room.erase(events, event));
    expect([photo, ...images].map(hasBytes)).toEqual([false, false, true]);
  });

  it("takes an author's files from the records of others, but not from kept rows", async () => {
    const { world, run, server, room, stored, put, status, hasBytes } = await start();
    const kept = await stored('kept');
    const spared = await stored('a');
    const quoted = await stored('a');
    const ofBob = await stored('b', 'bob');
    await run(room.publish(plain, { key: 'p', value: { photo: spared }, author: 'ann' }));
    await run(
      room.publish(comments, { key: 'c', value: { card: 'kept', photo: quoted }, author: 'bob' }),
    );
    await run(room.publish(events, { value: { photo: ofBob }, author: 'ann' }));
    await put('a', null);
    await put('b', null, 'bob');
    await run(server().eraseAuthor('ann', { rows: { cards: 'keep' }, except: [plain] }));
    expect([kept, spared, quoted, ofBob].map(hasBytes)).toEqual([true, true, false, true]);
    expect(await status('cy', ofBob)).toBe('unknown');
    await world.wait(LONG_MS);
    expect([await status('cy', quoted), await status('cy', kept), hasBytes(ofBob)]).toEqual([
      'gone',
      'ready',
      false,
    ]);
  });
});
