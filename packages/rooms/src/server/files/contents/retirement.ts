/**
 * Removes a file in two steps. To *retire* it makes it pending and keeps its bytes, so that can be undone. Later uploads belong to
 * another attempt, so the second step deletes nothing of theirs.
 */
import type { FileRef } from '../../../files/reference.ts';
import type { Retirement } from '../api.ts';
import { isFull } from './errors.ts';
import { partsIn, type FileFolder } from './file-folder.ts';
import { tagOf, type Entry } from './layout.ts';
import { attemptOf, hasAll } from './progress.ts';
import { verifiedParts } from './verified-parts.ts';

/** Their stored bytes, by tag. */
type Manifests = ReadonlyMap<string, Uint8Array>;

export async function retire(folder: FileFolder): Promise<Retirement> {
  const entries = await folder.entries();
  const manifests = await load(folder, entries, 'manifest');
  const added = attemptEndsOf(entries);
  for (const mark of added) await putIfSpace(folder, mark);
  const canWait = manifests.size > 0;
  for (const [tag, bytes] of manifests) {
    added.push({ kind: 'retired', tag });
    await putIfSpace(folder, { kind: 'retired', tag }, [bytes]);
  }
  // Without the mark 'unused', no reader brings back a file whose bytes are about to go.
  await folder.delete(entries.filter(({ kind }) => kind === (canWait ? 'manifest' : 'unused')));
  if (added.length > 0 && (await folder.isGone())) await folder.deleteBytes();
  return {
    canWait,
    undo: () => reinstate(folder, manifests),
    finish: () => finish(folder, [...entries, ...added]),
  };
}

/** `known` has the manifests of which the store may lack a copy. */
export async function reinstate(folder: FileFolder, known: Manifests = new Map()): Promise<void> {
  const entries = await folder.entries();
  for (const [tag, bytes] of new Map([...(await load(folder, entries, 'retired')), ...known]))
    if (!isHollow(bytes, entries)) await folder.put({ kind: 'manifest', tag }, [bytes]);
  await folder.delete(entries.filter(({ kind }) => kind === 'retired'));
  await checkManifests(folder);
}

export async function recover(folder: FileFolder, file: FileRef): Promise<void> {
  const entries = await folder.entries();
  const tag = tagOf(file);
  if (entries.some((it) => it.kind === 'manifest' && it.tag === tag)) return;
  if (entries.some((it) => it.kind === 'retired' && it.tag === tag)) return reinstate(folder);
  const parts = await verifiedParts(folder, file, entries);
  if (parts === undefined) return;
  await folder.putManifest(tag, parts);
  await checkManifests(folder);
}

/** An erasure or a removal may have passed while a manifest was being written. */
async function checkManifests(folder: FileFolder): Promise<void> {
  if (await folder.isGone()) await folder.deleteBytes();
  else await dropHollowManifests(folder);
}

async function finish(folder: FileFolder, entries: readonly Entry[]): Promise<void> {
  await folder.delete(entries.filter(({ kind }) => kind === 'part'));
  await dropHollowManifests(folder);
  await folder.delete(entries.filter(({ kind }) => kind !== 'part' && kind !== 'manifest'));
}

/** Of two sweeps at once, one may reinstate a file whose parts the other is deleting. */
async function dropHollowManifests(folder: FileFolder): Promise<void> {
  for (const [tag, bytes] of await load(folder, await folder.entries(), 'manifest'))
    if (isHollow(bytes, await folder.entries())) await folder.delete([{ kind: 'manifest', tag }]);
}

/** Whether it names a part that is missing. */
function isHollow(manifest: Uint8Array, entries: readonly Entry[]): boolean {
  try {
    return !hasAll(entries, partsIn(manifest));
  } catch {
    // A later version may be able to read it, and a download reports the damage.
    return false;
  }
}

/** The marks that end each attempt which has stored a part. */
function attemptEndsOf(entries: readonly Entry[]): Entry[] {
  const last = new Map<string, number>();
  for (const entry of entries)
    if (entry.kind === 'part')
      last.set(entry.tag, Math.max(entry.attempt, last.get(entry.tag) ?? 0));
  return [...last]
    .filter(([tag, attempt]) => attempt >= attemptOf(entries, tag))
    .map(([tag, attempt]) => ({ kind: 'rejected', tag, attempt }));
}

async function load(
  folder: FileFolder,
  entries: readonly Entry[],
  kind: 'manifest' | 'retired',
): Promise<Manifests> {
  const manifests = new Map<string, Uint8Array>();
  for (const entry of entries) {
    if (entry.kind !== kind) continue;
    const bytes = await folder.load(entry);
    if (bytes !== undefined) manifests.set(entry.tag, bytes);
  }
  return manifests;
}

/** A full store must still get rid of its unused files. */
const putIfSpace = (folder: FileFolder, entry: Entry, chunks?: Uint8Array[]): Promise<void> =>
  folder
    .put(entry, chunks)
    .catch((error: unknown) => (isFull(error) ? undefined : Promise.reject(error)));
