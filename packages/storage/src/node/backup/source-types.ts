/** What a backup reads from: the files of a folder as they were at one moment. */
import type { SnapshotFile } from '../snapshot/names.ts';
import type { Digest } from './files.ts';
import type { Manifest } from './manifest.ts';

export interface Source {
  readonly files: readonly SnapshotFile[];
  /** How long the owner paused for the snapshot. Undefined if the folder has no owner. */
  readonly pausedMs: number | undefined;
  readonly warning: string | undefined;
  /** Call it at most once for each file. */
  copy(index: number, path: string): Promise<Digest>;
  /** Called when all files are copied to `folder`. It may change the copies, and returns the files of the backup. */
  complete?(folder: string, copied: Manifest['files']): Promise<Manifest['files']>;
  close(): Promise<void>;
}
