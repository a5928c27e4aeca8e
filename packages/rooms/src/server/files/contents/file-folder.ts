/** Reads and writes the objects of one file. */
import { concatBytes } from '@noble/hashes/utils.js';
import type { BlobStore, ByteRange } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { FileError } from './errors.ts';
import { GONE, entryOf, nameOf, type Entry, type Part } from './layout.ts';

const MANIFEST_VERSION = 1;

export type Standing =
  | { readonly status: 'ready'; readonly parts: readonly Part[] }
  | { readonly status: 'gone' }
  | { readonly status: 'pending' };

export class FileFolder {
  readonly #blobs: BlobStore;
  readonly #prefix: string;

  constructor(blobs: BlobStore, prefix: string) {
    this.#blobs = blobs;
    this.#prefix = prefix;
  }

  put(entry: Entry, chunks: readonly Uint8Array[] = []): Promise<void> {
    return this.#blobs.put(this.#prefix + nameOf(entry), chunks);
  }

  get(entry: Entry, range?: ByteRange): Promise<AsyncIterable<Uint8Array> | undefined> {
    return this.#blobs.get(this.#prefix + nameOf(entry), range);
  }

  async load(entry: Entry, range?: ByteRange): Promise<Uint8Array | undefined> {
    const body = await this.get(entry, range);
    if (body === undefined) return undefined;
    const chunks: Uint8Array[] = [];
    for await (const chunk of body) chunks.push(chunk);
    return concatBytes(...chunks);
  }

  async entries(): Promise<readonly Entry[]> {
    return (await this.#names()).flatMap((name) => entryOf(name) ?? []);
  }

  delete(entries: readonly Entry[]): Promise<void> {
    return this.#delete(entries.map(nameOf));
  }

  async isGone(): Promise<boolean> {
    return (await this.load(GONE)) !== undefined;
  }

  async standingOf(tag: string): Promise<Standing> {
    // In the other order, a file that is erased in between would seem pending.
    const manifest = await this.load({ kind: 'manifest', tag });
    if (await this.isGone()) return { status: 'gone' };
    return manifest ? { status: 'ready', parts: partsIn(manifest) } : { status: 'pending' };
  }

  putManifest(tag: string, parts: readonly Part[]): Promise<void> {
    const text = JSON.stringify({ version: MANIFEST_VERSION, parts: parts.map(nameOf) });
    return this.put({ kind: 'manifest', tag }, [utf8Encode(text)]);
  }

  /** Leaves only the marks 'gone' and 'unused'. */
  async deleteBytes(): Promise<void> {
    // The second round finds a manifest that an upload has written during the first.
    for (let round = 0; round < 2; round++) {
      const names = (await this.#names()).filter((name) => !isMark(entryOf(name)));
      if (names.length === 0) return;
      // A crash must not leave a manifest without its parts.
      await this.#delete(names.filter(isManifest));
      await this.#delete(names.filter((name) => !isManifest(name)));
    }
    // An upload that has found its parts a moment ago would leave its manifest.
    await this.#delete((await this.#names()).filter(isManifest));
  }

  async #names(): Promise<readonly string[]> {
    const names: string[] = [];
    for await (const { key } of this.#blobs.list(this.#prefix))
      names.push(key.slice(this.#prefix.length));
    return names;
  }

  async #delete(names: readonly string[]): Promise<void> {
    if (names.length > 0) await this.#blobs.delete(names.map((name) => this.#prefix + name));
  }
}

export const isMark = (entry: Entry | undefined): boolean =>
  entry?.kind === 'gone' || entry?.kind === 'unused';

const isManifest = (name: string): boolean => entryOf(name)?.kind === 'manifest';

export function partsIn(manifest: Uint8Array): readonly Part[] {
  try {
    const stored = JSON.parse(utf8Decode(manifest)) as { version: number; parts: string[] };
    if (stored.version !== MANIFEST_VERSION) throw new Error(`it has version ${stored.version}`);
    const parts = stored.parts.map(entryOf);
    if (parts.every((part) => part?.kind === 'part')) return parts;
    throw new Error('it names something that is no part');
  } catch (cause) {
    throw new FileError('Damaged', 'the manifest of a file cannot be read', { cause });
  }
}
