/** Lists the files of a volume's folder without a turn of the event loop. */
import { readdirSync, statSync } from 'node:fs';
import type { Dirent } from 'node:fs';
import { join } from 'node:path';
import { isFileName } from '@odradek/ports';
import { isErrorOf } from '../io.ts';
import { JOURNAL_MARKER } from '../journal-marker.ts';

export function* fileNamesIn(location: string, lockFile: string, folder = ''): Generator<string> {
  for (const entry of entriesOf(join(location, folder))) {
    const name = folder === '' ? entry.name : `${folder}/${entry.name}`;
    if (!isFileName(name) || name === lockFile || name === JOURNAL_MARKER) continue;
    const kind = entry.isSymbolicLink() ? statSync(join(location, name)) : entry;
    if (kind.isDirectory()) yield* fileNamesIn(location, lockFile, name);
    else if (kind.isFile()) yield name;
  }
}

function entriesOf(path: string): readonly Dirent[] {
  try {
    return readdirSync(path, { withFileTypes: true });
  } catch (error) {
    // The owner removes a folder with its last file.
    if (isErrorOf(error, 'ENOENT')) return [];
    throw error;
  }
}
