/** Keeps each file as parts that never change, and a manifest that names them once they are verified. */
import { sha256 as portableSha256 } from '@noble/hashes/sha2.js';
import type { BlobStore, ByteRange, Crc32c, SubtleCryptoLike } from '@odradek/ports';
import { BLOCK_BYTES, fileKeyOf, hashOfBlocks } from '../../../files/identity.ts';
import type { FileRef } from '../../../files/reference.ts';
import { Turns } from '../../users/turns.ts';
import type { FileContents } from '../api.ts';
import { readChecked, type BlockChecks } from './checked-read.ts';
import { FileError, fileIsGone, isFull } from './errors.ts';
import { FileFolder, isMark, type Standing } from './file-folder.ts';
import {
  GONE,
  PART_BYTES,
  WRITTEN,
  prefixOfApp,
  prefixOfFile,
  prefixOfRoom,
  tagOf,
  type Part,
} from './layout.ts';
import { PartCutter, type Cut, type Sha256 } from './part-cutter.ts';
import { hasAll, progressOf, type Progress } from './progress.ts';
import { recover, reinstate, retire } from './retirement.ts';
import { storedFiles } from './stored-files.ts';
import { Upload, putPart, type UploadTools } from './upload.ts';

export interface FileContentsOptions {
  readonly blobs: BlobStore;
  readonly appName: string;
  readonly crc32c: Crc32c;
  /** Without it, hashing is many times slower, and holds up the thread. */
  readonly subtleCrypto?: Pick<SubtleCryptoLike, 'digest'> | undefined;
}

/** Node copies each block that waits for one of its four threads, and the log's flushes would wait behind them all. */
const HASHES_AT_ONCE = 2;

export function createFileContents(options: FileContentsOptions): FileContents {
  const { blobs, appName, crc32c, subtleCrypto } = options;
  const hashing = new Turns(HASHES_AT_ONCE);
  const sha256: Sha256 = async (bytes) =>
    subtleCrypto
      ? new Uint8Array(await hashing.run(undefined, () => subtleCrypto.digest('SHA-256', bytes)))
      : portableSha256(bytes);
  // All downloads share this buffer, because `digest` copies its input before it returns.
  let joined: Uint8Array<ArrayBuffer> | undefined;
  const hashPieces: BlockChecks['hashPieces'] = (pieces) =>
    hashing.run(undefined, async () => {
      joined ??= new Uint8Array(BLOCK_BYTES);
      let length = 0;
      for (const piece of pieces) {
        joined.set(piece, length);
        length += piece.length;
      }
      const block = joined.subarray(0, length);
      return subtleCrypto
        ? new Uint8Array(await subtleCrypto.digest('SHA-256', block))
        : portableSha256(block);
    });
  const tools: UploadTools = { sha256, crc32c, secondLane: {} };
  const checks: BlockChecks = { crc32c, hashPieces };
  const folderOf = (room: string, id: string): FileFolder =>
    new FileFolder(blobs, prefixOfFile(appName, room, id));
  const listeners = new Set<(room: string, key: string) => void>();
  return {
    async stateOf(room, file) {
      const folder = folderOf(room, file.id);
      const { status } = await standingOf(folder, file);
      if (status !== 'pending') return { status };
      return { status, offset: (await progressIn(folder, file)).offset };
    },
    statusOf: async (room, file) => (await standingOf(folderOf(room, file.id), file)).status,
    isGone: async (room, id) => folderOf(room, id).isGone(),
    async append(room, file, offset, body) {
      const folder = folderOf(room, file.id);
      const { status } = await standingOf(folder, file);
      if (status !== 'pending') return { status };
      const progress = await progressIn(folder, file);
      if (offset !== progress.offset)
        throw new FileError('Conflict', `the upload is at offset ${progress.offset}`);
      const state = await new Upload(folder, file, progress, tools).run(body);
      if (state.status === 'ready')
        for (const listener of listeners) listener(room, fileKeyOf(file));
      return state;
    },
    onArrival(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    write: async (room, file, body) => write(folderOf(room, file.id), file, body, tools),
    async read(room, file, range = { start: 0, end: file.size }, check = 'hashes') {
      const { start, end } = range;
      if (![start, end].every(Number.isInteger) || start < 0 || start > end || end > file.size)
        throw new RangeError(`a range needs whole numbers with 0 <= start <= end <= ${file.size}`);
      const folder = folderOf(room, file.id);
      const standing = await standingOf(folder, file);
      if (standing.status !== 'ready') return undefined;
      return read(folder, standing.parts, range, check === 'hashes' ? checks : undefined);
    },
    list(room) {
      const prefix = room === undefined ? prefixOfApp(appName) : prefixOfRoom(appName, room);
      return storedFiles(appName, blobs.list(prefix));
    },
    async find(room, id) {
      for await (const file of storedFiles(appName, blobs.list(prefixOfFile(appName, room, id))))
        return file;
      return undefined;
    },
    async markUnused(room, id, sinceMs) {
      const folder = folderOf(room, id);
      await folder.delete((await folder.entries()).filter(({ kind }) => kind === 'unused'));
      if (sinceMs !== undefined)
        await folder.put({ kind: 'unused', sinceMs: Math.max(0, Math.ceil(sinceMs)) });
    },
    async erase(room, id) {
      const folder = folderOf(room, id);
      await folder.put(GONE).catch(async (error: unknown) => {
        if (!isFull(error)) throw error;
        await folder.deleteBytes();
        await folder.put(GONE);
      });
      await folder.deleteBytes();
    },
    retire: async (room, id) => retire(folderOf(room, id)),
    reinstate: async (room, id) => reinstate(folderOf(room, id)),
    recover: async (room, file) => recover(folderOf(room, file.id), file),
    async forgetErasure(room, id) {
      const folder = folderOf(room, id);
      if (!(await folder.isGone())) return;
      await folder.deleteBytes();
      await folder.delete((await folder.entries()).filter(isMark));
    },
  };
}

/** An empty file needs no upload. A client of tus would not send one. */
async function standingOf(folder: FileFolder, file: FileRef): Promise<Standing> {
  const standing = await folder.standingOf(tagOf(file));
  const isEmpty = file.size === 0 && file.hash === hashOfBlocks([]);
  return isEmpty && standing.status === 'pending' ? { status: 'ready', parts: [] } : standing;
}

const progressIn = async (folder: FileFolder, file: FileRef): Promise<Progress> =>
  progressOf(await folder.entries(), { tag: tagOf(file), size: file.size });

async function write(
  folder: FileFolder,
  { id, name, type }: Pick<FileRef, 'id' | 'name' | 'type'>,
  body: AsyncIterable<Uint8Array>,
  { crc32c, ...tools }: UploadTools,
): Promise<FileRef> {
  const parts: Part[] = [];
  const digests: (readonly Uint8Array[])[] = [];
  const store = async (cut: Cut): Promise<void> => {
    const index = cut.start / PART_BYTES;
    parts[index] = await putPart(folder, WRITTEN, cut, crc32c);
    digests[index] = cut.digests;
    if (await folder.isGone()) throw fileIsGone();
  };
  const cutter = new PartCutter({ start: 0, size: Infinity, ...tools, store });
  try {
    // Nothing is awaited before this. A stream of Node that fails without a reader ends the process.
    for await (const chunk of body) await cutter.add(chunk);
    const rest = await cutter.finish();
    if (rest.end > rest.start) await store(rest);
    const file = { id, name, type, size: rest.end, hash: hashOfBlocks(digests.flat()) };
    await folder.putManifest(tagOf(file), parts);
    if ((await folder.isGone()) || !hasAll(await folder.entries(), parts)) throw fileIsGone();
    return file;
  } catch (error) {
    // The first error says most. What stays behind is collected, because nothing refers to it.
    await cutter.finish().catch(() => {});
    await folder.deleteBytes().catch(() => {});
    throw error;
  }
}

async function* read(
  folder: FileFolder,
  parts: readonly Part[],
  range: ByteRange,
  checks: BlockChecks | undefined,
): AsyncIterable<Uint8Array> {
  let offset = range.start;
  for (const part of parts) {
    const end = Math.min(part.end, range.end);
    if (offset < part.start) break;
    if (offset >= end) continue;
    const within = { start: offset - part.start, end: end - part.start };
    const chunks = checks
      ? readChecked(folder, part, within, checks)
      : await folder.get(part, within);
    for await (const chunk of chunks ?? []) {
      offset += chunk.length;
      yield chunk;
    }
  }
  if (offset === range.end) return;
  if (await folder.isGone()) throw fileIsGone();
  throw new FileError('Damaged', `the store lacks the bytes of a file from offset ${offset} on`);
}
