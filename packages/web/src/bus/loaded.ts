import { ConnectionLost } from '@odradek/client/client-errors';
import { pause } from '../timing.ts';

/**
 * Waits for a part of the program that is loaded on demand. If the part cannot be loaded, rejects with
 * `ConnectionLost`, because a retry may succeed.
 *
 * @param what - the purpose of the part, for the error message
 */
export const loaded = <T>(what: string, part: Promise<T>): Promise<T> =>
  part.catch((cause: unknown) => {
    throw new ConnectionLost(`the code for ${what} cannot be loaded: check the network`, { cause });
  });

const ATTEMPTS = 15;
const RETRY_MS = 1_000;

/** As `loaded`, and tries again for a quarter of a minute. */
export async function loadedAtLast<T>(what: string, load: () => Promise<T>): Promise<T> {
  for (let attempt = 1; attempt < ATTEMPTS; attempt++)
    try {
      return await load();
    } catch {
      await pause(RETRY_MS);
    }
  return loaded(what, load());
}
