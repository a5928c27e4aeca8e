/** Tests the removal of a file against references that come late, and against a store of files that fails. */
import { describe, expect, it, vi } from 'vitest';
import { ROOM, UNUSED_MS, appOf, events, startAttachments } from '../testing/attachment-world.ts';

const SWEEP_MS = UNUSED_MS / 8;

/** The collector's first deletion of such an object waits for `resume`. Ann owns the file, and the index does not know it. */
async function startRemoval(kind: 'manifest' | 'part', isFull = false) {
  const all = await startAttachments();
  const { world, run, server } = all;
  const options = { name: 'scan', type: 'image/png', owner: 'ann' };
  const photo = await run(server().room(ROOM).attach(new Uint8Array(100), options));
  const { put, delete: remove } = world.blobs;
  const full = Object.assign(new Error('full'), { code: 'ENOSPC' });
  vi.spyOn(world.blobs, 'put').mockImplementation((key, chunks) =>
    isFull && chunks.length > 0 ? Promise.reject(full) : put(key, chunks),
  );
  let resume: (() => void) | undefined;
  vi.spyOn(world.blobs, 'delete').mockImplementation(async (keys) => {
    if (!resume && keys.some((key) => key.includes(`/${kind}-`)))
      await new Promise<void>((resolve) => (resume = resolve));
    return remove(keys);
  });
  await world.until(() => resume !== undefined);
  return {
    ...{ ...all, photo },
    async resume(): Promise<void> {
      resume!();
      await world.wait(500);
    },
    async expectIntact(): Promise<void> {
      const stream = await run(server().room(ROOM).readFile(photo));
      expect(await run(stream.bytes())).toEqual(new Uint8Array(100));
    },
  };
}

describe('a file that the collector is removing', () => {
  it.each(['server code', 'its owner'])('stays if %s refers to it', async (writer) => {
    const { photo, put, open, verdict, resume, expectIntact } = await startRemoval('manifest');
    if (writer === 'server code') await put('a', { photo });
    else await verdict((await open('ann')).publish(events, { value: { photo } }));
    await resume();
    await expectIntact();
  });

  it('returns with the next sweep if a reference comes later, also after a kill', async () => {
    const { world, photo, put, restart, resume, expectIntact } = await startRemoval('manifest');
    await resume();
    await put('a', { photo });
    // A question for its status would bring the file back.
    const hasManifest = (): boolean =>
      [...world.blobs.objects.keys()].some((key) => key.includes('/manifest-'));
    expect(hasManifest()).toBe(false);
    await restart(appOf(), 'kill');
    await world.wait(SWEEP_MS);
    expect(hasManifest()).toBe(true);
    await expectIntact();
  });

  it('can be uploaded again while its old bytes are being deleted', async () => {
    const { run, photo, put, upload, status, resume, expectIntact } = await startRemoval('part');
    await put('a', { photo });
    expect(await status('ann', photo)).toBe('lost');
    await run(upload('ann', photo));
    await resume();
    await expectIntact();
  });

  it('does not return after an erasure', async () => {
    const { world, run, server, photo, put, resume } = await startRemoval('manifest');
    await put('a', { photo }, 'bob');
    await run(server().eraseAuthor('ann'));
    await resume();
    const ofFiles = [...world.blobs.objects].filter(([key]) => !key.startsWith('_claims/'));
    expect(ofFiles.filter(([, { bytes }]) => bytes.length > 0)).toEqual([]);
  });

  it('goes from a full store with the next sweep', async () => {
    const { world, photo, resume, hasBytes } = await startRemoval('manifest', true);
    await resume();
    await world.wait(SWEEP_MS);
    expect(hasBytes(photo)).toBe(false);
  });
});

describe.each(['fails', 'hangs'])('while the store of files %s', (fault) => {
  it.each(['a second call', 'a restart'])(
    'an event leaves the log, and %s takes its file',
    async (end) => {
      const { world, run, server, newFile, upload, hasBytes, restart } = await startAttachments();
      const isInLog = (text: string): boolean =>
        [...world.brokers[0]!.disk.memory.files.values()].some((file) =>
          Buffer.from(file.read(0, file.sizeBytes)).includes(text),
        );
      const photo = newFile('ann');
      const room = server().room(ROOM);
      const event = await run(room.publish(events, { value: { photo } }));
      await run(upload('ann', photo));
      expect(isInLog(photo.name)).toBe(true);
      const put = vi
        .spyOn(world.blobs, 'put')
        .mockImplementation(() =>
          fault === 'fails' ? Promise.reject(new Error('down')) : new Promise(() => {}),
        );
      const erasing = room.erase(events, event);
      if (fault === 'fails') await expect(run(erasing)).rejects.toThrow('down');
      await world.wait(3000);
      expect([isInLog(photo.name), hasBytes(photo)]).toEqual([false, true]);
      put.mockRestore();
      if (end === 'a second call') await run(room.erase(events, event));
      else {
        world.servers[0]!.store.lose();
        await restart(appOf(), 'kill');
        await world.wait(3000);
      }
      expect(hasBytes(photo)).toBe(false);
    },
  );
});
