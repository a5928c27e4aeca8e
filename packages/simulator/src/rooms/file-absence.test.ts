/** Tests what readers learn of a file that a record refers to, but that is not ready. */
import type { FileRef } from '@odradek/rooms/strict';
import { describe, expect, it, vi } from 'vitest';
import { ROOM, UNUSED_MS, appOf, startAttachments, zeros } from '../testing/attachment-world.ts';

const LONG_MS = 2 * UNUSED_MS;

async function start(options = {}) {
  const all = await startAttachments(appOf(), options);
  const { world, run, server, status, stored, put } = all;
  const has = ({ id }: FileRef, kind: string): boolean =>
    [...world.blobs.objects.keys()].some((key) => key.includes(`${id}/${kind}-`));
  const attach = (size: number, owner?: string): Promise<FileRef> =>
    run(server().room(ROOM).attach(zeros(size), { name: 'a', type: 'image/png', owner }));
  /** The number of bytes that server code gets, or its problem. */
  const read = (file: FileRef): Promise<number | string> =>
    run(
      server()
        .room(ROOM)
        .readFile(file)
        .then(async (stream) => (await stream.bytes()).length)
        .catch((error: { problem: string }) => error.problem),
    );
  return {
    ...all,
    ...{ has, attach, read },
    answers: async (file: FileRef) => [await status('bob', file), await read(file)],
    async unused(): Promise<FileRef> {
      const photo = await stored('a');
      await put('a', null);
      await world.until(() => has(photo, 'unused'), LONG_MS);
      return photo;
    },
    fillStore: () =>
      vi
        .spyOn(world.blobs, 'put')
        .mockRejectedValue(Object.assign(new Error('no space'), { code: 'ENOSPC' })),
    /** Holds up the collector once it has deleted an object of this kind, or just before. Returns a function that lets it go on. */
    async hold(when: 'before' | 'after', kind: string): Promise<() => void> {
      const remove = world.blobs.delete.bind(world.blobs);
      let resume: (() => void) | undefined;
      vi.spyOn(world.blobs, 'delete').mockImplementation(async (keys) => {
        if (when === 'after') await remove(keys);
        if (!resume && keys.some((key) => key.includes(`/${kind}-`)))
          await new Promise<void>((resolve) => (resume = resolve));
        if (when === 'before') await remove(keys);
      });
      await world.until(() => resume !== undefined, LONG_MS);
      return resume!;
    },
  };
}

describe('a file is lost', () => {
  it.each([{}, { servers: 3, sharesPartitions: true }])(
    'at once if it was collected, until its owner uploads it again (%o)',
    async (options) => {
      const { world, run, unused, hasBytes, put, upload, answers } = await start(options);
      const photo = await unused();
      await world.until(() => !hasBytes(photo), LONG_MS);
      await put('a', { photo });
      expect(await answers(photo)).toEqual(['lost', 'Missing']);
      await run(upload('ann', photo));
      expect(await answers(photo)).toEqual(['ready', photo.size]);
    },
  );

  it.each([undefined, 'ann'])('at once if server code has attached it for %s', async (owner) => {
    const { world, attach, hasBytes, put, answers } = await start();
    const photo = await attach(10, owner);
    await world.until(() => !hasBytes(photo), LONG_MS);
    await put('a', { photo });
    expect(await answers(photo)).toEqual(['lost', 'Missing']);
  });

  it('after a time without bytes, although its row changes and the server restarts', async () => {
    const { world, run, newFile, put, upload, restart, status, answers } = await start();
    const photo = newFile('ann');
    await put('a', { photo });
    await world.wait(0.8 * UNUSED_MS);
    await put('a', { photo, other: 1 });
    await restart();
    expect(await answers(photo)).toEqual(['pending', 'Pending']);
    await world.wait(0.2 * UNUSED_MS);
    expect(await answers(photo)).toEqual(['lost', 'Missing']);
    expect(await status('stranger', photo)).toBe('unknown');
    await run(upload('ann', photo, ROOM, zeros(100)));
    expect(await answers(photo)).toEqual(['pending', 'Pending']);
    await world.wait(1.1 * UNUSED_MS);
    expect(await answers(photo)).toEqual(['lost', 'Missing']);
  });
});

describe('a retired file', () => {
  it.each(['a page', 'server code'])('is ready when %s asks for it', async (reader) => {
    const { world, unused, has, put, status, read, answers } = await start();
    const photo = await unused();
    await world.until(() => !has(photo, 'manifest'), LONG_MS);
    await world.wait(1000);
    await put('a', { photo });
    if (reader === 'a page') expect(await status('bob', photo)).toBe('ready');
    else expect(await read(photo)).toBe(photo.size);
    await world.wait(LONG_MS);
    expect(await answers(photo)).toEqual(['ready', photo.size]);
  });

  it('does not become ready while its bytes are being deleted', async () => {
    const { unused, hold, put, answers } = await start();
    const photo = await unused();
    const resume = await hold('before', 'part');
    await put('a', { photo });
    expect(await answers(photo)).toEqual(['lost', 'Missing']);
    resume();
  });
});

describe('a full store', () => {
  it('is freed, although other files cannot be marked', async () => {
    const { world, stored, put, has, hasBytes, fillStore } = await start();
    const files = { a: await stored('a'), b: await stored('b') };
    const [first, last] = files.a.id < files.b.id ? (['a', 'b'] as const) : (['b', 'a'] as const);
    await put(last, null);
    await world.until(() => has(files[last], 'unused'), LONG_MS);
    fillStore();
    await put(first, null);
    await world.wait(LONG_MS);
    expect(hasBytes(files[last])).toBe(false);
  });

  it.each([
    ['an upload', 'manifest'],
    ['an upload', 'unused'],
    ['server code', 'manifest'],
  ])('keeps a file of %s through a crash after deleting "%s"', async (source, kind) => {
    const { world, unused, attach, has, fillStore, hold, put, restart, answers } = await start();
    const photo = await (source === 'an upload' ? unused() : attach(4 * 2 ** 20 + 1));
    await world.until(() => has(photo, 'unused'), LONG_MS);
    const full = fillStore();
    await hold('after', kind);
    await put('a', { photo });
    await restart(appOf(), 'kill');
    await world.wait(LONG_MS);
    full.mockRestore();
    // Without the mark, only a sweep may bring the file back.
    if (kind === 'unused') await world.until(() => has(photo, 'manifest'), LONG_MS);
    expect(await answers(photo)).toEqual(['ready', photo.size]);
  });
});
