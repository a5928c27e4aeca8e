/**
 * Why a server cannot store or read a file.
 *
 * - Invalid: the request makes no sense.
 * - Unauthenticated: nobody is signed in, or another user.
 * - NotAllowed: the rule `attach` refuses the file.
 * - Missing: there is no such file, its bytes are lost, or the user may not know of it.
 * - Pending: the bytes have yet to arrive.
 * - Gone: the bytes were erased.
 * - Conflict: the upload is at another offset.
 * - TooLarge: there are more bytes than the reference says, or than a limit allows.
 * - Mismatch: the bytes do not fit the hash.
 * - Damaged: the store has lost bytes of a verified file.
 * - Full: the store has no space.
 * - RateLimited, Unavailable: the same call can succeed later.
 */
export type FileProblem =
  | 'Invalid'
  | 'Unauthenticated'
  | 'NotAllowed'
  | 'Missing'
  | 'Pending'
  | 'Gone'
  | 'Conflict'
  | 'TooLarge'
  | 'Mismatch'
  | 'Damaged'
  | 'Full'
  | 'RateLimited'
  | 'Unavailable';

interface FileErrorOptions {
  readonly cause?: unknown;
  readonly retryAfterMs?: number;
}

/** A server cannot store or read a file, and `problem` says why. */
export class FileError extends Error {
  override readonly name = 'FileError';
  readonly problem: FileProblem;
  readonly retryAfterMs: number | undefined;

  constructor(problem: FileProblem, message: string, options: FileErrorOptions = {}) {
    super(message, options);
    this.problem = problem;
    this.retryAfterMs = options.retryAfterMs;
  }
}

export const isFull = (error: unknown): boolean =>
  (error as { code?: unknown } | null | undefined)?.code === 'ENOSPC';

export const fileIsGone = (): FileError => new FileError('Gone', 'the file has been erased');

export const fileIsLost = (): FileError =>
  new FileError('Missing', 'the bytes of the file were removed, or have not been uploaded in time');

/** A handler that throws this is called again when the file has arrived. */
export class FilePending extends FileError {
  readonly awaited: { readonly room: string; readonly key: string };

  constructor(awaited: FilePending['awaited']) {
    super('Pending', 'the file has not been uploaded yet');
    this.awaited = awaited;
  }
}

const CAUSES_MAX = 16;

/** The file for which a handler has failed, also if it has wrapped the error. */
export function awaitedBy(error: unknown): FilePending['awaited'] | undefined {
  for (let depth = 0; depth < CAUSES_MAX && error instanceof Error; depth++, error = error.cause)
    if (error instanceof FilePending) return error.awaited;
  return undefined;
}
