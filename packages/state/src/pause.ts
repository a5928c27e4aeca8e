import type { StateBus } from './state-bus.ts';

/** Resolves after the time, or as soon as the signal is aborted. */
export function pause({ cluster }: StateBus, delayMs: number, signal: AbortSignal): Promise<void> {
  const { clock } = cluster.host;
  return new Promise((resolve) => {
    const end = (): void => {
      clock.clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.setTimeout(end, signal.aborted ? 0 : delayMs);
    signal.addEventListener('abort', end);
  });
}
