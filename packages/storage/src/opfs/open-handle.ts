/**
 * Opens a file in the browser's origin private file system (OPFS). If another worker still has the file open, the
 * attempt is repeated for a while.
 */
import { backoffMs, type Backoff } from '@odradek/ports';
import { explainedHandle } from './explained-handle.ts';
import { isNamed, type Directory, type HandleOptions, type SyncHandle } from './handles.ts';

/**
 * The browser releases the handles of a terminated worker shortly after its Web Lock (at most 46 ms in measurements).
 * So up to this many attempts are made to open a handle.
 */
export const HANDLE_ATTEMPTS_MAX = 12;
const HANDLE_WAIT: Backoff = { firstMs: 4, maxMs: 250 };

/**
 * Opens a file for reading and writing. Creates it if it does not exist and `create` is true. Rejects with a
 * `NoModificationAllowedError` if another worker has the file open.
 */
export async function openHandle(
  directory: Directory,
  name: string,
  create: boolean,
  { mode, attemptsMax = HANDLE_ATTEMPTS_MAX }: HandleOptions & { attemptsMax?: number } = {},
): Promise<SyncHandle> {
  const file = await directory.getFileHandle(name, { create });
  for (let attempt = 1; ; attempt++) {
    try {
      return explainedHandle(await file.createSyncAccessHandle(mode && { mode }));
    } catch (error) {
      const locked = lockedError(error);
      if (locked === undefined || attempt === attemptsMax) throw locked ?? error;
      const waitMs = backoffMs(HANDLE_WAIT, attempt - 1);
      await new Promise((resolve) => setTimeout(resolve, waitMs));
    }
  }
}

/** WebKit reports a locked file as `InvalidStateError`. Returns undefined if the file is not locked. */
function lockedError(error: unknown): unknown {
  if (isNamed(error, 'NoModificationAllowedError')) return error;
  if (isNamed(error, 'InvalidStateError'))
    return new DOMException((error as Error).message, 'NoModificationAllowedError');
  return undefined;
}
