import type { BlobInfo } from '@odradek/ports';
import type { StoredFile } from '../api.ts';
import { isMark } from './file-folder.ts';
import { parseKey, type Entry } from './layout.ts';

/** Sums up the objects of each file. In the order of their keys they follow each other, and 'gone' is the first. */
export async function* storedFiles(
  appName: string,
  objects: AsyncIterable<BlobInfo>,
): AsyncIterable<StoredFile> {
  let file: StoredFile | undefined;
  for await (const { key, modifiedMs } of objects) {
    const parsed = parseKey(appName, key);
    if (parsed === undefined) continue;
    const { room, id, entry } = parsed;
    if (file?.id !== id || file.room !== room) {
      if (file !== undefined) yield file;
      file = { room, id, status: 'pending', modifiedMs, unusedMs: undefined };
    }
    file = including(file, entry, modifiedMs);
  }
  if (file !== undefined) yield file;
}

function including(file: StoredFile, entry: Entry | undefined, modifiedMs: number): StoredFile {
  if (entry?.kind === 'unused')
    return { ...file, unusedMs: Math.max(file.unusedMs ?? 0, entry.sinceMs) };
  if (isMark(entry)) return { ...file, status: 'gone' };
  if (file.status === 'gone') return { ...file, hasRemains: true };
  if (entry?.kind === 'retired') return { ...file, isRetired: true };
  // The collector writes this mark, too.
  if (entry?.kind === 'rejected') return file;
  const status = entry?.kind === 'manifest' ? 'ready' : file.status;
  return { ...file, status, modifiedMs: Math.max(file.modifiedMs, modifiedMs) };
}
