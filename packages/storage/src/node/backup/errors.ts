/** The errors of backups and restores. */
import { isErrorOf } from '../io.ts';

/** A backup cannot be made, verified or restored. The message says why, and what to do. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
}

/** `folder` is where the failed work wrote. */
export const explained = (error: unknown, folder: string): unknown =>
  isErrorOf(error, 'ENOSPC', 'EDQUOT')
    ? new BackupError(
        `the disk of ${folder} is full (${error.code}): free some space, and try again`,
        {
          cause: error,
        },
      )
    : error;

export function undefinedIfMissing(error: unknown): undefined {
  if (isErrorOf(error, 'ENOENT')) return undefined;
  throw error;
}
