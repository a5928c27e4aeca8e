/** Bytes, and references to them as a device makes them. */
import { createCipheriv, createHash } from 'node:crypto';
import { seededRandom } from '@odradek/ports/testing';
import type { FileRef } from '@odradek/rooms';
import { fileKeyOf, newFileId } from '../../../packages/rooms/src/files/identity.ts';

export { fileKeyOf };

export const MIB = 2 ** 20;

const random = seededRandom(1);
const sha256 = (bytes: Uint8Array): Buffer => createHash('sha256').update(bytes).digest();

export const noise = (size: number, seed = 0): Buffer =>
  createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16)).update(
    Buffer.alloc(size),
  );

export function referenceTo(bytes: Uint8Array, more: Partial<FileRef> = {}): FileRef {
  const digests: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += MIB) digests.push(sha256(bytes.subarray(at, at + MIB)));
  const hash = sha256(Buffer.concat(digests)).toString('hex');
  const id = newFileId(random, 'ann');
  return { id, name: 'photo.png', type: 'image/png', size: bytes.length, hash, ...more };
}

/** After the bytes it ends, fails, or falls silent. */
export async function* bodyOf(
  bytes: Uint8Array,
  ending: 'end' | 'cut' | 'silence' = 'end',
): AsyncIterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 700_001) yield bytes.subarray(at, at + 700_001);
  if (ending === 'cut') throw new Error('cut');
  if (ending === 'silence') await new Promise(() => {});
}

export async function bytesIn(chunks: AsyncIterable<Uint8Array> | undefined): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks!) all.push(chunk);
  return Buffer.concat(all);
}
