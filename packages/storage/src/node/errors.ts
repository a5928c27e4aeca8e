/**
 * Converts operating system errors, such as ENOSPC, to `VolumeError`, the error class that all storage backends use.
 * The message of each converted error includes advice on how to solve the problem.
 */
import { VolumeError, type VolumeErrorKind } from '@odradek/ports';
import type { SystemError } from './io.ts';

interface Meaning {
  readonly kind: VolumeErrorKind;
  readonly advice: string;
}

const outOfSpace: Meaning = { kind: 'full', advice: 'free some space or shorten the retention' };
const outOfDescriptors: Meaning = {
  kind: 'full',
  advice: 'raise the limit of open files (ulimit -n)',
};
const notPermitted: Meaning = {
  kind: 'failed',
  advice: 'check the owner of the folder and how it is mounted',
};
const nameConflict: Meaning = {
  kind: 'invalid',
  advice: 'a name cannot be a file and a folder at the same time',
};
const deviceError: Meaning = {
  kind: 'failed',
  advice: 'check the disk, and do not use this file any more',
};

const meanings: Readonly<Record<string, Meaning>> = {
  ENOSPC: outOfSpace,
  EDQUOT: outOfSpace,
  EFBIG: { kind: 'full', advice: 'raise the limit of the file size (ulimit -f)' },
  EMFILE: outOfDescriptors,
  ENFILE: outOfDescriptors,
  EACCES: notPermitted,
  EPERM: notPermitted,
  EROFS: notPermitted,
  EISDIR: nameConflict,
  ENOTDIR: nameConflict,
  EEXIST: nameConflict,
  ENOTEMPTY: nameConflict,
  ENAMETOOLONG: { kind: 'invalid', advice: 'use a shorter data folder or name' },
};

/** `what` names the operation: "append to topic-0/0.log". Returns a VolumeError unchanged. */
export function volumeError(error: unknown, what: string, file?: string): VolumeError {
  if (error instanceof VolumeError) return error;
  const cause = error as SystemError;
  const { kind, advice } = meanings[cause.code ?? ''] ?? deviceError;
  return new VolumeError(
    kind,
    `${what}: ${cause.code ?? String(error)}; ${advice}`,
    file === undefined ? { cause } : { file, cause },
  );
}
