/**
 * - Invalid: the request makes no sense.
 * - Unauthenticated: nobody is signed in, or another user.
 * - NotAllowed: the rule `attach` refuses the file.
 * - Missing: there is no such file, or the user may not know of it.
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

/** A server cannot store or read a file, and `problem` says why. */
export class FileError extends Error {
  override readonly name = 'FileError';
  readonly problem: FileProblem;
  readonly retryAfterMs: number | undefined;

  constructor(
    problem: FileProblem,
    message: string,
    options: { readonly cause?: unknown; readonly retryAfterMs?: number } = {},
  ) {
    super(message, options);
    this.problem = problem;
    this.retryAfterMs = options.retryAfterMs;
  }
}

export const fileIsGone = (): FileError => new FileError('Gone', 'the file has been erased');
