/**
 * Adds the bytes of one request to a file. There is no lock. Whoever completes, rejects or erases a file first writes an
 * object that says so, and then looks for those of the others. So of two that race, at least one sees the other.
 */
import type { Crc32c } from '@odradek/ports';
import { BLOCK_BYTES, hashOfBlocks } from '../../../files/identity.ts';
import type { FileRef } from '../../../files/reference.ts';
import type { StoredState } from '../api.ts';
import { encodeChecksums } from './checksums.ts';
import { FileError } from './errors.ts';
import type { FileFolder } from './file-folder.ts';
import { DIGEST_BYTES, PART_BYTES, tagOf, type Part } from './layout.ts';
import { PartCutter, type Cut, type CutterOptions } from './part-cutter.ts';
import { attemptOf, hasAll, progressOf, wasteOf, type Content, type Progress } from './progress.ts';

/** Cloudflare allows a request six connections. */
const READS_AT_ONCE = 6;
const DIGESTS = { start: PART_BYTES, end: PART_BYTES + (PART_BYTES / BLOCK_BYTES) * DIGEST_BYTES };

const overtaken = (): FileError =>
  new FileError('Conflict', 'another request has changed the upload: ask for its offset');

/** What all uploads of a server share. */
export interface UploadTools extends Pick<CutterOptions, 'sha256' | 'secondLane'> {
  readonly crc32c: Crc32c;
}

export async function putPart(
  folder: FileFolder,
  { tag, attempt }: Pick<Part, 'tag' | 'attempt'>,
  { start, end, blocks, digests }: Cut,
  crc32c: Crc32c,
): Promise<Part> {
  const part: Part = { kind: 'part', tag, attempt, start, end, hash: hashOfBlocks(digests) };
  await folder.put(part, [...blocks, ...digests, encodeChecksums(crc32c, part, blocks)]);
  return part;
}

export class Upload {
  readonly #folder: FileFolder;
  readonly #hash: string;
  readonly #content: Content;
  readonly #before: Progress;
  readonly #cutter: PartCutter;
  readonly #crc32c: Crc32c;
  /** Of what this request has stored, in the order of the file. */
  readonly #parts: Part[] = [];
  readonly #digests: (readonly Uint8Array[])[] = [];

  constructor(
    folder: FileFolder,
    file: FileRef,
    before: Progress,
    { crc32c, ...tools }: UploadTools,
  ) {
    this.#folder = folder;
    this.#hash = file.hash;
    this.#content = { tag: tagOf(file), size: file.size };
    this.#before = before;
    this.#crc32c = crc32c;
    this.#cutter = new PartCutter({
      start: before.parts.length * PART_BYTES,
      size: file.size,
      ...tools,
      store: async (cut) => {
        await this.#put(cut);
        if (await folder.isGone()) throw overtaken();
      },
    });
  }

  async run(body: AsyncIterable<Uint8Array>): Promise<StoredState> {
    try {
      await this.#receive(body);
    } catch (error) {
      const state = await this.#tidy();
      const isOvertaken = error instanceof FileError && error.problem === 'Conflict';
      // A request can also fail behind its last byte.
      if (state.status === 'ready' || (isOvertaken && state.status === 'gone')) return state;
      throw error;
    }
    return this.#tidy();
  }

  async #receive(body: AsyncIterable<Uint8Array>): Promise<void> {
    const cutter = this.#cutter;
    const { size } = this.#content;
    await this.#takeTail();
    try {
      for await (const chunk of body) {
        if (cutter.offset + chunk.length > size)
          throw new FileError('TooLarge', `the file has only ${size} bytes`);
        await cutter.add(chunk);
      }
    } finally {
      const rest = await cutter.finish();
      if (rest.end === size) await this.#complete(rest);
      else if (rest.end > Math.max(rest.start, this.#before.offset)) await this.#put(rest);
    }
  }

  /** The tail is written again together with the new bytes, so small requests do not add objects. */
  async #takeTail(): Promise<void> {
    const { tail } = this.#before;
    if (tail === undefined) return;
    const chunks = await this.#folder.get(tail, { start: 0, end: tail.end - tail.start });
    for await (const chunk of chunks ?? []) await this.#cutter.add(chunk);
    if (this.#cutter.offset === tail.end) return;
    await this.#folder.delete([tail]);
    throw overtaken();
  }

  async #put(cut: Cut): Promise<void> {
    const place = { tag: this.#content.tag, attempt: this.#before.attempt };
    const index = cut.start / PART_BYTES - this.#before.parts.length;
    this.#parts[index] = await putPart(this.#folder, place, cut, this.#crc32c);
    this.#digests[index] = cut.digests;
  }

  async #complete(last: Cut): Promise<void> {
    const folder = this.#folder;
    const { tag } = this.#content;
    const { attempt } = this.#before;
    const digests = [...(await this.#earlierDigests()), ...this.#digests.flat(), ...last.digests];
    if (hashOfBlocks(digests) !== this.#hash) {
      await folder.put({ kind: 'rejected', tag, attempt });
      throw new FileError('Mismatch', "the bytes do not fit the file's hash: begin again");
    }
    await this.#put(last);
    const parts = [...this.#before.parts, ...this.#parts];
    const entries = await folder.entries();
    const isDecided = entries.some(
      (entry) => entry.kind === 'gone' || (entry.kind === 'manifest' && entry.tag === tag),
    );
    if (isDecided || attemptOf(entries, tag) !== attempt || !hasAll(entries, parts))
      throw overtaken();
    await folder.putManifest(tag, parts);
  }

  async #earlierDigests(): Promise<readonly Uint8Array[]> {
    const { parts } = this.#before;
    const digests: Uint8Array[] = [];
    for (let at = 0; at < parts.length; at += READS_AT_ONCE) {
      const some = parts.slice(at, at + READS_AT_ONCE);
      for (const found of await Promise.all(some.map((it) => this.#folder.load(it, DIGESTS)))) {
        if (found === undefined) throw overtaken();
        digests.push(found);
      }
    }
    return digests;
  }

  /** Deletes what this request or an earlier one has stored in vain, and returns the state. */
  async #tidy(): Promise<StoredState> {
    const folder = this.#folder;
    const { tag } = this.#content;
    const standing = await folder.standingOf(tag);
    if (standing.status === 'gone') {
      await folder.deleteBytes();
      return standing;
    }
    let entries = await folder.entries();
    const attempt = attemptOf(entries, tag);
    // Only a listing that begins after a rejection shows whether that attempt was verified.
    if (attempt > this.#before.attempt) entries = await folder.entries();
    const manifest = standing.status === 'ready' ? standing.parts : undefined;
    if (manifest !== undefined && !hasAll(entries, manifest)) {
      // The file was removed while its manifest was being written.
      await folder.delete([{ kind: 'manifest', tag }]);
      throw overtaken();
    }
    await folder.delete(wasteOf(entries, this.#content, { attempt, manifest }));
    if (manifest !== undefined) return { status: 'ready' };
    return { status: 'pending', offset: progressOf(entries, this.#content).offset };
  }
}
