/** The worker of one tab, as its page sees it. share-broker.ts replaces it if it hangs. */
import { wrap, type Remote } from 'comlink';
import type { StartOptions, TabControl, TabStatus } from './control.ts';
import { HostedBrokerError } from './failure.ts';

export interface RunningWorker {
  readonly worker: Worker;
  readonly control: Remote<TabControl>;
  /** Resolves if the program of the worker cannot be loaded, or has failed immediately. */
  readonly broken: Promise<TabStatus>;
  /** Resolves with false if the worker is broken. */
  readonly begun: Promise<boolean>;
  /** Rejects if the code cannot be loaded, or if the worker ends first. */
  preload(options: StartOptions): Promise<void>;
  end(): void;
}

/** Calls `start` as soon as the worker answers. */
export function runWorker(
  worker: Worker,
  start: (control: Remote<TabControl>) => Promise<void>,
): RunningWorker {
  const control = wrap<TabControl>(worker);
  let hasBegun = false;
  let reportBroken!: (why: string) => void;
  const broken = new Promise<TabStatus>((resolve) => {
    reportBroken = (why) => {
      const message = `the worker cannot run: ${why}`;
      resolve({ role: 'broken', failure: { name: 'Error', message } });
    };
  });
  worker.addEventListener('error', ({ message }) => {
    // An uncaught error that is thrown later has not ended the worker.
    if (!hasBegun) reportBroken(message ?? 'its program cannot be fetched');
  });
  const started = control
    .ping()
    .then(() => start(control))
    .then(
      () => (hasBegun = true),
      (error: unknown) => reportBroken(String(error)),
    );
  const begun = Promise.race([started, broken]).then(() => hasBegun);
  let reportEnded!: () => void;
  const ended = new Promise<void>((resolve) => (reportEnded = resolve));
  return {
    worker,
    control,
    broken,
    begun,
    preload: (options) =>
      Promise.race([
        begun.then(() => control.preload(options)),
        Promise.race([ended, broken]).then(() => {
          throw new HostedBrokerError('the worker has ended before it had loaded its code');
        }),
      ]),
    end() {
      worker.terminate();
      reportEnded();
    },
  };
}
