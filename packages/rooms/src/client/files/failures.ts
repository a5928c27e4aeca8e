import { ClientClosed } from '@odradek/client/client-errors';
import type { AbortSignalLike } from '@odradek/ports';
import { RoomError } from '../errors.ts';
import type { EntryEvent } from './entry.machine.ts';
import type { Discard, Entry, RoomFile } from './format.ts';

/** A client that cannot log in also has the status 401, although it has sent nothing. */
export class HttpFailure extends Error {
  readonly status: number;

  constructor(status: number, reason: string) {
    super(`${reason} (status ${status})`);
    this.status = status;
  }
}

export const statusOf = (error: unknown): number | undefined =>
  error instanceof HttpFailure ? error.status : undefined;

export const isFull = (error: unknown): boolean =>
  (error as Error | undefined)?.name === 'QuotaExceededError';

export const hasName = (error: unknown, errorName: string): error is RoomError =>
  error instanceof RoomError && error.errorName === errorName;

export const fileError = ({ room, ref }: RoomFile, errorName: string, reason: string): RoomError =>
  new RoomError({ errorName, reason: `${JSON.stringify(ref.name)}: ${reason}` }, room);

export function discardError({ room, id }: Discard): RoomError {
  const reason = `a record refers to the file ${id}, which was discarded before its upload: attach it again`;
  return new RoomError({ errorName: 'FileDiscarded', reason }, room);
}

/** Undefined unless the event has removed a file's only copy, or a kept one, without the app's request. */
export function evictionError(
  removed: Entry,
  event: EntryEvent | undefined,
): RoomError | undefined {
  if (event === 'file.unwanted' && removed.state !== 'cached')
    return fileError(removed, 'FileEvicted', 'the server lacks it, and it was unused for 30 days');
  if (event === 'space.needed' && removed.state === 'orphaned')
    return fileError(
      removed,
      'FileEvicted',
      'it lost its record before its upload, and its space was needed',
    );
  // The right may return, as after a rollback, and only the app knows whether it then still wants the file.
  if (removed.isKept && (event === 'reference.lost' || event === 'file.unwanted'))
    return fileError(removed, 'FileEvicted', 'it was kept, but the user cannot read it any more');
  return undefined;
}

export const closedError = (): ClientClosed => new ClientClosed('the client is closed');

export function throwIfAborted(signal: AbortSignalLike): void {
  if (signal.aborted) throw signal.reason;
}

/** For a failure to store a file. */
export function storageError(cause: unknown, room: string): Error {
  if (cause instanceof ClientClosed || cause instanceof RoomError) return cause;
  const failure = isFull(cause)
    ? { errorName: 'DeviceFull', reason: 'this device has no space for the file' }
    : { errorName: 'StorageFailed', reason: `the file cannot be stored: ${String(cause)}` };
  return Object.assign(new RoomError(failure, room), { cause });
}
