/**
 * Converts errors from the browser's origin private file system (OPFS) to `VolumeError`s, whose messages include advice
 * on what to do.
 */
import { VolumeError, type VolumeErrorKind } from '@odradek/ports';

interface Meaning {
  readonly kind: VolumeErrorKind;
  readonly advice: string;
}

const deleted: Meaning = {
  kind: 'closed',
  advice:
    'its storage was cleared by the user or the browser: open the volume again, and copy the missing data from other brokers',
};
const disabled: Meaning = {
  kind: 'failed',
  advice: 'storage is disabled for this page (a private window, or a policy)',
};

const meanings: Readonly<Record<string, Meaning>> = {
  QuotaExceededError: {
    kind: 'full',
    advice: 'no quota is left: shorten the retention, or ask the user for persistent storage',
  },
  NoModificationAllowedError: {
    kind: 'locked',
    advice: 'another worker has the file open and may hang: end that worker',
  },
  NotFoundError: deleted,
  FileClosed: {
    kind: 'closed',
    advice: 'the storage was perhaps cleared: open the volume again',
  },
  SecurityError: disabled,
  NotAllowedError: disabled,
};

const unknown: Meaning = {
  kind: 'failed',
  advice: 'the browser cannot use its own files; do not use this file any more',
};

/** `what` names the operation: "append to topic-0/0.log". Returns a VolumeError unchanged. */
export function volumeError(error: unknown, what: string, file?: string): VolumeError {
  if (error instanceof VolumeError) return error;
  const name = error instanceof Error ? error.name : '';
  const { kind, advice } = meanings[name] ?? unknown;
  return new VolumeError(kind, `${what}: ${String(error)}; ${advice}`, {
    cause: error,
    ...(file !== undefined && { file }),
  });
}
