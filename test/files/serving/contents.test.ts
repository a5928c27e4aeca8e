/** Tests the bytes of files in a store, with cuts, crashes, and servers that race. */
import { createHash } from 'node:crypto';
import { setImmediate as turn } from 'node:timers/promises';
import type { BlobStore } from '@odradek/ports';
import { seededRandom } from '@odradek/ports/testing';
import { crc32cJs } from '@odradek/protocol';
import { FileError, createFileContents, type FileContents } from '@odradek/rooms/file-contents';
import { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
import { expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { MIB, bodyOf, bytesIn, noise, referenceTo } from './samples.ts';

const ROOM = 'team/1';
const bytes = noise(4 * MIB + 1000);
const wrong = noise(bytes.length, 1);
const file = referenceTo(bytes);

/** Another thread would decide the order of the races. */
const subtleCrypto = {
  digest: async (_: string, block: Uint8Array) =>
    Uint8Array.from(createHash('sha256').update(block).digest()).buffer,
};

function start() {
  const store = createMemoryBlobStore(() => 5);
  /** Another server, which awaits `before` in front of each call of the store. */
  const server = (before: () => unknown = () => {}): FileContents => {
    const blobs: BlobStore = {
      put: async (...args) => (await before(), store.put(...args)),
      get: async (...args) => (await before(), store.get(...args)),
      delete: async (keys) => (await before(), store.delete(keys)),
      async *list(prefix) {
        await before();
        yield* store.list(prefix);
      },
    };
    return createFileContents({ blobs, appName: 'app', crc32c: crc32cJs, subtleCrypto });
  };
  const kinds = (): string[] =>
    [...store.objects.keys()].map((key) => key.split('/').at(-1)!.split('-')[0]!).toSorted();
  return { store, server, kinds, contents: server() };
}

async function resume(contents: FileContents, sent = bytes): Promise<void> {
  const state = await contents.stateOf(ROOM, file);
  if (state.status === 'pending')
    await contents.append(ROOM, file, state.offset, bodyOf(sent.subarray(state.offset)));
}

const isIntact = async (contents: FileContents): Promise<boolean> =>
  bytes.equals(await bytesIn(await contents.read(ROOM, file)));

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof FileError)) throw error;
}

it.each([1, MIB, 4 * MIB - 1, 4 * MIB, 4 * MIB + 1])(
  'goes on after a cut at %i',
  async (offset) => {
    const { contents, server, kinds } = start();
    const cut = bodyOf(bytes.subarray(0, offset), 'cut');
    await expect(contents.append(ROOM, file, 0, cut)).rejects.toThrow('cut');
    expect(await server().stateOf(ROOM, file)).toEqual({ status: 'pending', offset });
    expect(await contents.read(ROOM, file)).toBeUndefined();
    await resume(server());
    expect(await isIntact(contents)).toBe(true);
    expect(kinds()).toEqual(['manifest', 'part', 'part']);
  },
);

it.each([0, 1, 4 * MIB, 13 * MIB + 1])('writes, appends and reads %i bytes', async (size) => {
  const { contents } = start();
  const own = noise(size);
  const expected = referenceTo(own);
  expect(await contents.write('a', expected, bodyOf(own))).toEqual(expected);
  expect(await contents.append('b', expected, 0, bodyOf(own))).toEqual({ status: 'ready' });
  const range = { start: size >> 2, end: size };
  for (const room of ['a', 'b']) {
    const read = await bytesIn(await contents.read(room, expected, range));
    expect(read.equals(own.subarray(range.start))).toBe(true);
  }
});

/** A server whose store takes the second part of a file before the first, and then calls `onFirst`. */
function reordering(onFirst: () => void = () => {}) {
  const store = createMemoryBlobStore(() => 5);
  let onSecond = (): void => {};
  const blobs: BlobStore = {
    ...store,
    async put(key, chunks) {
      if (key.includes(`-0-0-${4 * MIB}-`)) {
        await new Promise<void>((resolve) => (onSecond = resolve));
        onFirst();
      }
      await store.put(key, chunks);
      if (key.includes(`-0-${4 * MIB}-${8 * MIB}-`)) void turn().then(() => onSecond());
    },
  };
  const options = { appName: 'app', crc32c: crc32cJs, subtleCrypto };
  return {
    store,
    contents: createFileContents({ ...options, blobs }),
    other: createFileContents({ ...options, blobs: store }),
  };
}

it('stores two parts at once, in any order, for one upload after the other', async () => {
  const { contents } = reordering();
  const own = noise(13 * MIB);
  const expected = referenceTo(own);
  expect(await contents.write('a', expected, bodyOf(own))).toEqual(expected);
  expect(await contents.append('b', expected, 0, bodyOf(own))).toEqual({ status: 'ready' });
  for (const room of ['a', 'b'])
    expect(own.equals(await bytesIn(await contents.read(room, expected)))).toBe(true);
});

it('goes on at a part that has failed after a later one was stored', async () => {
  const { contents, other, store } = reordering(() => {
    throw new Error('refused');
  });
  const own = noise(21 * MIB);
  const expected = referenceTo(own);
  await expect(contents.write('a', expected, bodyOf(own))).rejects.toThrow('refused');
  expect([...store.objects.keys()]).toEqual([]);
  await expect(contents.append('b', expected, 0, bodyOf(own))).rejects.toThrow('refused');
  expect(await other.stateOf('b', expected)).toEqual({ status: 'pending', offset: 0 });
  expect(await other.append('b', expected, 0, bodyOf(own))).toEqual({ status: 'ready' });
  expect(own.equals(await bytesIn(await other.read('b', expected)))).toBe(true);
});

it('keeps few objects for many tiny requests, and for many wrong ones', async () => {
  const { contents, kinds } = start();
  const small = referenceTo(noise(100));
  for (let at = 0; at < 99; at++) await contents.append(ROOM, small, at, bodyOf(Buffer.of(0)));
  expect(kinds()).toEqual(['part']);
  for (const offset of [99, ...Array<number>(30).fill(0)]) {
    const appended = contents.append(ROOM, small, offset, bodyOf(Buffer.alloc(100 - offset)));
    await expect(appended).rejects.toMatchObject({ problem: 'Mismatch' });
  }
  expect(kinds()).toEqual(Array(8).fill('rejected'));
  expect(await contents.append(ROOM, small, 0, bodyOf(noise(100)))).toEqual({ status: 'ready' });
});

it('keeps a file when its id comes with another hash', async () => {
  const { contents } = start();
  await resume(contents);
  await contents.append(ROOM, referenceTo(wrong, { id: file.id }), 0, bodyOf(wrong));
  expect(await isIntact(contents)).toBe(true);
});

it('completes an upload whose server has died at any call of the store', async () => {
  for (let calls = 0, hasDied = true; hasDied; calls++) {
    const { contents, server } = start();
    let left = calls;
    const dying = server(() => left-- <= 0 && Promise.reject(new Error('dead')));
    await resume(dying).catch(() => {});
    hasDied = left < 0;
    await resume(contents);
    expect(await isIntact(contents), `after ${calls} calls`).toBe(true);
  }
});

const RACERS = [
  'a rival',
  'an erasure',
  'a removal',
  'a removal that is undone',
  'an import',
] as const;
it.each(RACERS)('races with %s', async (other) => {
  const prepared = start();
  await prepared.contents.append(ROOM, file, 0, bodyOf(bytes.subarray(0, 4 * MIB + 1)));
  const { seeds, rounds } = campaign('file-races', 30);
  for (const seed of seeds.flatMap((first) =>
    Array.from({ length: rounds }, (_, at) => first + at),
  )) {
    const { store, contents, server, kinds } = start();
    for (const entry of prepared.store.objects) store.objects.set(...entry);
    const random = seededRandom(seed);
    const slow = server(async () => {
      for (let turns = (random.uint32() % 5) ** 3; turns > 0; turns--) await turn();
    });
    let wasReady = false;
    slow.onArrival(() => (wasReady = true));
    const disturb = async (): Promise<void> => {
      if (other === 'a rival') return resume(slow, wrong);
      for (let turns = random.uint32() % 300; turns > 0; turns--) await turn();
      if (other === 'an erasure') return slow.erase(ROOM, file.id);
      if (other === 'an import') {
        await slow.erase(ROOM, file.id);
        await slow.forgetErasure(ROOM, file.id);
        return resume(slow);
      }
      const retirement = await slow.retire(ROOM, file.id);
      await (other === 'a removal' ? retirement.finish() : retirement.undo());
    };
    await Promise.all([resume(slow), resume(slow), disturb()].map((it) => it.catch(ignoreRefusal)));
    if (other === 'an erasure') expect(kinds(), `seed ${seed}`).toEqual(['gone']);
    else if ((wasReady && other === 'a rival') || kinds().includes('manifest'))
      expect(await isIntact(contents), `seed ${seed}`).toBe(true);
  }
});

it('lists rooms by their names, whatever these contain', async () => {
  const { contents } = start();
  const rooms = ['..', '../a', 'a', 'A', 'a/b', 'x'.repeat(64), 'x'.repeat(255), '\uFEFFü😀'];
  for (const room of rooms) await contents.write(room, file, bodyOf(Buffer.of(1)));
  for (const room of rooms) {
    await contents.markUnused(room, file.id, 7);
    const found: unknown[] = [];
    for await (const stored of contents.list(room)) found.push(stored);
    expect(found).toEqual([{ room, id: file.id, status: 'ready', modifiedMs: 5, unusedMs: 7 }]);
  }
});

it('throws for a lost part, and leaves nothing of a failed write', async () => {
  const { contents, store, kinds } = start();
  await expect(contents.write(ROOM, file, bodyOf(bytes, 'cut'))).rejects.toThrow('cut');
  expect(kinds()).toEqual([]);
  await resume(contents);
  await store.delete([...store.objects.keys()].filter((key) => key.includes('-0-0-')));
  await expect(isIntact(contents)).rejects.toMatchObject({ problem: 'Damaged' });
});

it('spares an upload that begins after the retirement of its file', async () => {
  const { contents, kinds } = start();
  await resume(contents);
  const retirement = await contents.retire(ROOM, file.id);
  await resume(contents);
  await retirement.finish();
  expect(await isIntact(contents)).toBe(true);
  expect(kinds()).toEqual(['manifest', 'part', 'part']);
});

it('leaves no manifest without parts when one sweep reinstates what another removes', async () => {
  const { contents, kinds } = start();
  await resume(contents);
  const retirement = await contents.retire(ROOM, file.id);
  await contents.reinstate(ROOM, file.id);
  await retirement.finish();
  expect(kinds()).toEqual([]);
});
