/**
 * Reads and writes the file `~owner`, which describes the process that has locked a data folder. The lock file itself
 * contains only a process id. `~owner` adds the machine and the container in which that process runs.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Io } from './io.ts';
import type { Holder } from './lock-holder.ts';
import { ownPidScope, type PidScope } from './pid-scope.ts';

/** Not a valid name for files of a volume, so `list` never returns it. */
export const OWNER_NOTE = '~owner';
const NOTE_MODE = 0o640;

export async function writeOwnerNote(io: Io, directory: string, inode: bigint): Promise<void> {
  const text = JSON.stringify({ lock: String(inode), ...ownPidScope() });
  const fd = await io.open(join(directory, OWNER_NOTE), 'w', NOTE_MODE);
  try {
    await io.write(fd, [Buffer.from(`${text}\n`)], 0);
  } finally {
    await io.close(fd);
  }
}

/**
 * Returns undefined if the holder of the lock has not written a note. A note of an earlier owner contains the inode of
 * another lock file.
 */
export function readOwnerNote(directory: string, { inode }: Holder): PidScope | undefined {
  try {
    const note = JSON.parse(readFileSync(join(directory, OWNER_NOTE), 'utf8')) as Partial<
      PidScope & { readonly lock: string }
    >;
    const { lock, host = '', boot = '', namespace = '' } = note;
    return lock === String(inode) ? { host, boot, namespace } : undefined;
  } catch {
    return undefined;
  }
}
