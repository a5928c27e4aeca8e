import type { WaitOptions } from '@odradek/client';
import { ClientClosed } from '@odradek/client/client-errors';

/** Callers who wait until a condition holds. */
export class Waiting {
  readonly #checks = new Set<() => void>();

  /** Resolves when `result` returns something other than undefined, and rejects when it throws. */
  until<T>(result: () => T | undefined, { signal }: WaitOptions = {}): Promise<T> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        try {
          if (signal?.aborted)
            throw new ClientClosed('given up by the caller', { cause: signal.reason });
          const value = result();
          if (value === undefined) return;
          resolve(value);
        } catch (error) {
          reject(error);
        }
        this.#checks.delete(check);
        signal?.removeEventListener('abort', check);
      };
      this.#checks.add(check);
      signal?.addEventListener('abort', check);
      check();
    });
  }

  check(): void {
    for (const check of this.#checks) check();
  }
}
