/**
 * When several browser tabs share one broker (share-broker.ts), each tab starts this web worker. The workers elect a
 * leader, which runs the broker. The others stand by to take over.
 */
import { VolumeError } from '@odradek/ports';
import { pickOptions } from '@odradek/ports/options';
import type { Credentials } from '../credentials/token-source.ts';
import type { AllWishes } from '../mirror/all-wishes.ts';
import type { LedHost } from '../tabs/leadership.ts';
import { statusOf, type StartOptions } from './control.ts';
import { hostBroker, type HostedBroker } from './host-broker.ts';
import { HOST_OPTIONS } from './host-options.ts';
import { preloadWorker } from './preload.ts';
import { exposeTab } from './tab-control.ts';

let host: HostedBroker | undefined;

/**
 * Starts the broker. `takeOver` is safe, because only the holder of the leader's lock calls this function: a previous
 * holder has ended, or has lost the lock and can acknowledge nothing after the takeover.
 */
async function lead(
  options: StartOptions,
  failed: (error: unknown) => void,
  epochSeen: number,
  credentials: Credentials | undefined,
  wishes: AllWishes,
  left: AbortSignal,
): Promise<LedHost> {
  await wishes.refresh();
  left.throwIfAborted();
  let stopStarting: (() => Promise<void>) | undefined;
  left.addEventListener('abort', () => void stopStarting?.().catch(() => {}));
  const started = await hostBroker({
    ...pickOptions(options, HOST_OPTIONS),
    ...(credentials && { credentials }),
    takeOver: true,
    epochSeen,
    wishes,
    onListening: ({ stop }) => (stopStarting = stop),
  });
  stopStarting = undefined;
  host = started;
  const forget = (): void => {
    if (host === started) host = undefined;
  };
  started.stopped.then(forget, (error: unknown) => {
    forget();
    // Chromium blocks access to a folder while this worker has open handles of deleted files in it, and these handles
    // cannot be closed. So the worker ends, and the page starts another one.
    const isOver = error instanceof VolumeError && error.kind === 'closed';
    if (isOver && started.status.location.startsWith('opfs:')) globalThis.close();
    failed(error);
  });
  return {
    epoch: started.epoch,
    accept(connection) {
      // A tab of an earlier version does not announce itself in any other way.
      void wishes.refresh();
      started.accept(connection);
    },
    stop: () => started.stop(),
  };
}

exposeTab({
  candidate: (options, wishes, credentials) => ({
    // A worker can mirror only with the address of the server, and from some servers only with a login.
    rank: options.mirror === undefined ? 0 : credentials === undefined ? 1 : 2,
    isMember: options.config?.['controller.quorum.voters'] !== undefined,
    start: (failed, highest, left) => lead(options, failed, highest, credentials, wishes, left),
  }),
  status: async () => host && statusOf(host),
  preload: preloadWorker,
});
