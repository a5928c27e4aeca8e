/** Checks whether the browser has an IndexedDB database with the files of a broker. Does not create a database. */
import { VolumeError } from '@odradek/ports';
import { volumeError } from './errors.ts';
import { isVolume } from './existing.ts';

const TIMEOUT_MS = 10_000;

/**
 * Whether there is a database of this name that belongs to a volume. An application may have a database of the same
 * name. That database is left alone, and the result is false. Does not create a database.
 *
 * @throws VolumeError when IndexedDB refuses to answer, or does not answer
 */
export function hasIndexedDbVolume(name: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const location = `indexeddb:${name}`;
    const timer = setTimeout(() => {
      const text = `${location}: IndexedDB did not answer within ${TIMEOUT_MS} ms: restart the browser`;
      reject(new VolumeError('failed', text));
    }, TIMEOUT_MS);
    isVolume(name)
      .then(resolve, (error: unknown) => reject(volumeError(error, `open of ${location}`)))
      .finally(() => clearTimeout(timer));
  });
}
