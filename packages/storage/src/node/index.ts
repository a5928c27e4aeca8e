/**
 * Opens a folder of the file system as a `Volume`, for a broker that runs in Node. `Volume` is the interface through
 * which a broker stores its files.
 */
import * as nodeFs from 'node:fs';
import type { BufferPool, Volume } from '@odradek/ports';
import type { JournalOptions } from '../journal/journal.ts';
import { syncFolder } from './create-folder.ts';
import { createIo, type NodeFs } from './io.ts';
import { withQuickCalls } from './quick-calls.ts';
import { openFolder } from './node-volume.ts';

export type { JournalOptions } from '../journal/journal.ts';
export type { NodeFs } from './io.ts';
export { restoreTimeOf } from './backup/restore-note.ts';
export { Semaphore } from './semaphore.ts';
export { FILE_MODE } from './small-files.ts';
export { FolderInUse } from './take-lock.ts';

export interface NodeVolumeOptions {
  /** The folder of the files. It is created if it does not exist, with the folders above it. */
  readonly directory: string;
  /** The name of the file that contains only the process id of the owner. Default: 'odradek.pid'. */
  readonly lockFile?: string;
  /**
   * Default: half of the files that this process may open (`ulimit -n`), but at most 16,384. The other half is for
   * sockets.
   */
  readonly openFilesMax?: number;
  /** Memory for large reads. Without it, each read allocates a new buffer. */
  readonly buffers?: BufferPool;
  /** Whoever copies the folder while this process uses it gets this text (snapshot/). */
  readonly snapshotWarning?: string | undefined;
  /** Makes frequent flushes cheaper (docs/internals/log.md). A journal that an earlier owner has left is replayed in any case. */
  readonly journal?: JournalOptions | undefined;
  /** For tests with failing file systems. */
  readonly fs?: NodeFs;
}

/**
 * A folder within a volume's folder, for what can be rebuilt from the volume's files. The volume and its backups do not
 * see it, and a restore removes it.
 */
export const DERIVED_FOLDER = '~derived';
export const LOCK_FILE_DEFAULT = 'odradek.pid';
/** The highest default of `openFilesMax`. */
export const OPEN_FILES_MAX_DEFAULT = 16_384;

/**
 * Opens a folder as a volume. Rejects with 'locked' if another process uses the folder. The message names the process.
 */
export function openNodeVolume(options: NodeVolumeOptions): Promise<Volume> {
  const {
    directory,
    lockFile = LOCK_FILE_DEFAULT,
    openFilesMax = Math.min(OPEN_FILES_MAX_DEFAULT, Math.floor(filesAllowed() / 2)),
    fs = nodeFs,
    buffers,
    snapshotWarning,
    journal,
  } = options;
  return openFolder({
    io: createIo(withQuickCalls(fs)),
    directory,
    lockFile,
    openFilesMax,
    buffers,
    snapshotWarning,
    journal: journal && { io: createIo(fs), options: journal },
  });
}

/** Makes the entries of a folder durable. */
export const flushFolder = (path: string): Promise<void> => syncFolder(createIo(nodeFs), path);

/** Returns how many files this process may open. Infinity if the system is not Linux. */
function filesAllowed(): number {
  try {
    const limits = nodeFs.readFileSync('/proc/self/limits', 'utf8');
    return Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}
