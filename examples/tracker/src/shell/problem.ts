/** The last error that no component has shown by itself. */
import type { Store } from 'odradek/app';

const listeners = new Set<() => void>();
let last: string | undefined;

function set(message: string | undefined): void {
  last = message;
  for (const listener of listeners) listener();
}

export const problem: Store<string | undefined> = {
  getSnapshot: () => last,
  subscribe(listener) {
    listeners.add(listener);
    return () => listeners.delete(listener);
  },
};

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);
export const report = (error: unknown): void => set(messageOf(error));
export const dismiss = (): void => set(undefined);
