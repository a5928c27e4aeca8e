/**
 * Converts IndexedDB errors to `VolumeError`, the error class that all storage backends use. The new error's message
 * quotes the original error and adds advice for the user.
 */
import { VolumeError, type VolumeErrorKind } from '@odradek/ports';

interface Meaning {
  readonly kind: VolumeErrorKind;
  readonly advice: string;
}

const noQuotaLeft: Meaning = {
  kind: 'full',
  advice: 'no quota is left: shorten the retention, or ask the user for persistent storage',
};
const brokenStore: Meaning = {
  kind: 'failed',
  advice:
    'the browser cannot use its own files: restart the browser; if that does not help, clear the data of this origin and copy it from other brokers again',
};

const meanings: Readonly<Record<string, Meaning>> = {
  QuotaExceededError: noQuotaLeft,
  UnknownError: brokenStore,
  NotReadableError: brokenStore,
  VersionError: {
    kind: 'failed',
    advice: 'a newer version of this program has written the data: reload the page',
  },
  SecurityError: { kind: 'failed', advice: 'storage is disabled for this page' },
  NotAllowedError: { kind: 'failed', advice: 'storage is disabled for this page' },
  InvalidStateError: {
    kind: 'failed',
    advice: 'the browser does not allow it in this mode (a private window?), or has closed it',
  },
};

const unknown: Meaning = { kind: 'failed', advice: 'open the volume again, or remove the file' };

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
