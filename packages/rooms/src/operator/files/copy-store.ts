/** Copies what one store of files has and another lacks. It deletes only the bytes of erased files, in the target. Servers may use both stores meanwhile. */
import { concatBytes } from '@noble/hashes/utils.js';
import type { BlobInfo, BlobStore } from '@odradek/ports';
import { LABELS_PREFIX } from '../../files/store-label.ts';
import { isWorthCopying, kindOf } from './marks.ts';

const FILES_AT_ONCE = 8;
/** The keys of each app begin so. A bucket may have other objects. */
const APPS_PREFIX = 'app-';

/** `onCopied` gets the size of each object that was written and read back. */
export async function copyStore(
  from: BlobStore,
  to: BlobStore,
  onCopied: (bytes: number) => void,
): Promise<void> {
  const labels = await all(foldersOf(from.list(LABELS_PREFIX)));
  if (labels.length === 0) throw new Error('no server has used the source as a store of files');
  const folders = foldersOf(from.list(''));
  const work = async (): Promise<void> => {
    for await (const objects of folders)
      if (objects[0]!.key.startsWith(APPS_PREFIX)) await copyFolder(from, to, objects, onCopied);
  };
  for (const result of await Promise.allSettled(Array.from({ length: FILES_AT_ONCE }, work)))
    if (result.status === 'rejected') throw result.reason;
  // With these, servers accept the copy.
  for (const objects of labels) await copyFolder(from, to, objects, onCopied);
}

async function copyFolder(
  from: BlobStore,
  to: BlobStore,
  objects: readonly BlobInfo[],
  onCopied: (bytes: number) => void,
): Promise<void> {
  const present = await all(to.list(folderOf(objects[0]!)));
  const gone = [...present, ...objects].find(({ key }) => kindOf(key) === 'gone');
  if (gone !== undefined) {
    if (!present.includes(gone)) {
      await to.put(gone.key, []);
      onCopied(0);
    }
    const remains = present.filter((it) => it !== gone && isWorthCopying(it.key));
    return to.delete(remains.map(({ key }) => key));
  }
  const sizes = new Map(present.map(({ key, size }) => [key, size]));
  // Backwards, a manifest comes after its parts.
  for (const { key, size } of [...objects].reverse()) {
    if (sizes.get(key) === size || !isWorthCopying(key)) continue;
    const bytes = await load(from, key);
    if (bytes === undefined) continue;
    await to.put(key, [bytes]);
    const copy = await load(to, key);
    if (copy === undefined || !areEqual(bytes, copy)) {
      await to.delete([key]);
      throw new Error(`the target has not kept ${key} as it was written`);
    }
    onCopied(bytes.length);
  }
}

const folderOf = ({ key }: BlobInfo): string => key.slice(0, key.lastIndexOf('/') + 1);

async function* foldersOf(objects: AsyncIterable<BlobInfo>): AsyncIterable<BlobInfo[]> {
  const folder: BlobInfo[] = [];
  for await (const object of objects) {
    if (folder.length > 0 && folderOf(folder[0]!) !== folderOf(object)) yield folder.splice(0);
    folder.push(object);
  }
  if (folder.length > 0) yield folder;
}

async function load(store: BlobStore, key: string): Promise<Uint8Array | undefined> {
  const body = await store.get(key);
  return body && concatBytes(...(await all(body)));
}

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return a.length === b.length;
}
