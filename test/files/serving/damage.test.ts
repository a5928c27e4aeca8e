/** Damages the stored parts of a file, and tests which bytes a reader gets. */
import { subtle } from 'node:crypto';
import type { BlobStore, ByteRange } from '@odradek/ports';
import { crc32cJs } from '@odradek/protocol';
import { createFileContents } from '@odradek/rooms/file-contents';
import { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
import { describe, expect, it } from 'vitest';
import { MIB, bodyOf, bytesIn, noise, referenceTo } from './samples.ts';

const DIGEST = 32;
const CHECKSUM = 4;

/** The store gives its bytes in chunks of `chunkBytes`. */
async function stored(size: number, chunkBytes = 300_000) {
  const bytes = noise(size);
  const file = referenceTo(bytes);
  const store = createMemoryBlobStore(() => 0);
  const counts = { digests: 0, partRequests: 0 };
  async function* chunksOf(all: Buffer): AsyncIterable<Uint8Array> {
    for (let at = 0; at < all.length; at += chunkBytes) yield all.subarray(at, at + chunkBytes);
  }
  const blobs: BlobStore = {
    ...store,
    async get(key, range) {
      if (key.includes('/part-')) counts.partRequests++;
      const body = await store.get(key, range);
      return body && chunksOf(await bytesIn(body));
    },
  };
  const digest = (name: string, block: Uint8Array<ArrayBuffer>): Promise<ArrayBuffer> => {
    counts.digests++;
    return subtle.digest(name, block);
  };
  const options = { blobs, appName: 'app', crc32c: crc32cJs, subtleCrypto: { digest } };
  const contents = createFileContents(options);
  await contents.append('a', file, 0, bodyOf(bytes));
  const keys = [...store.objects.keys()].filter((key) => key.includes('/part-'));
  return {
    parts: keys.map((key) => store.objects.get(key)!.bytes),
    replace: (index: number, ...chunks: Uint8Array[]) => store.put(keys[index]!, chunks),
    /** Whatever it gets must be the file's bytes. */
    async read(range: ByteRange = { start: 0, end: size }) {
      Object.assign(counts, { digests: 0, partRequests: 0 });
      const chunks: Uint8Array[] = [];
      let problem: unknown;
      try {
        for await (const chunk of (await contents.read('a', file, range))!) chunks.push(chunk);
      } catch (error) {
        problem = (error as { problem?: string }).problem ?? error;
      }
      const got = Buffer.concat(chunks);
      expect(got.equals(bytes.subarray(range.start, range.start + got.length))).toBe(true);
      return { length: got.length, problem, ...counts };
    },
  };
}

describe.each([
  { size: 100, blocks: 1, chunkBytes: 7 },
  { size: MIB, blocks: 1, chunkBytes: MIB / 4 },
  { size: 2 * MIB + 10, blocks: 3, chunkBytes: 300_000 },
])('a part of $size bytes', ({ size, blocks, chunkBytes }) => {
  const checksumsAt = size + blocks * DIGEST;
  const whole = { length: size, problem: undefined };

  it('is read without SHA-256, and with one request if it has one block', async () => {
    const { read } = await stored(size, chunkBytes);
    expect(await read()).toEqual({ ...whole, digests: 0, partRequests: blocks === 1 ? 1 : 2 });
    expect(await read({ start: 50, end: size - 1 })).toMatchObject({ length: size - 51 });
  });

  it('is read if only a checksum is damaged, or only the digests', async () => {
    const { parts, read } = await stored(size, chunkBytes);
    parts[0]![checksumsAt]! ^= 1;
    expect(await read()).toMatchObject({ ...whole, digests: 1 });
    parts[0]![checksumsAt]! ^= 1;
    parts[0]!.fill(0, size, checksumsAt);
    expect(await read()).toMatchObject({ ...whole, digests: 0 });
  });

  it.each([0, CHECKSUM - 1])('is hashed if it has %i bytes of checksums', async (kept) => {
    const { parts, replace, read } = await stored(size, chunkBytes);
    await replace(0, parts[0]!.subarray(0, checksumsAt + kept));
    expect(await read()).toMatchObject({ ...whole, digests: blocks });
  });

  it.each(['a changed bit', 'a changed bit and no checksums'])(
    'gives nothing of a block with %s',
    async (damage) => {
      const { parts, replace, read } = await stored(size, chunkBytes);
      parts[0]![size - 1]! ^= 1;
      if (damage.endsWith('no checksums')) await replace(0, parts[0]!.subarray(0, checksumsAt));
      expect(await read()).toMatchObject({ length: (blocks - 1) * MIB, problem: 'Damaged' });
    },
  );

  it('gives nothing if it ends within its last block', async () => {
    const { parts, replace, read } = await stored(size, chunkBytes);
    await replace(0, parts[0]!.subarray(0, size - 1));
    expect(await read()).toMatchObject({ length: 0, problem: 'Damaged' });
  });
});

it('gives nothing of a part that lies under the key of another', async () => {
  const { parts, replace, read } = await stored(8 * MIB);
  await replace(1, parts[0]!);
  expect(await read()).toMatchObject({ length: 4 * MIB, problem: 'Damaged' });
});

it('gives nothing of blocks that are swapped together with their digests and checksums', async () => {
  const { parts, replace, read } = await stored(2 * MIB);
  const swapped = (at: number, length: number): Uint8Array[] =>
    [at + length, at].map((start) => parts[0]!.subarray(start, start + length));
  const trailer = [...swapped(2 * MIB, DIGEST), ...swapped(2 * (MIB + DIGEST), CHECKSUM)];
  await replace(0, ...swapped(0, MIB), ...trailer);
  expect(await read()).toMatchObject({ length: 0, problem: 'Damaged' });
});
