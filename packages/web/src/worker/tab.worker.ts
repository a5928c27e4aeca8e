/**
 * When several browser tabs share one broker (share-broker.ts), each tab starts this web worker. The workers elect a
 * leader, which runs the broker. The others stand by to take over.
 */
import { VolumeError } from '@odradek/ports';
import { expose } from 'comlink';
import type { Credentials } from '../credentials/token-source.ts';
import { createBrowserClock } from '../host.ts';
import { AllWishes, unmetWishes } from '../mirror/all-wishes.ts';
import { Leadership } from '../tabs/leadership.ts';
import type { LedHost } from '../tabs/leadership.ts';
import { failureOf, statusOf, type StartOptions, type TabControl } from './control.ts';
import { hostBroker, type HostedBroker } from './host-broker.ts';
import { preloadWorker } from './preload.ts';

let leadership: Leadership | undefined;
let host: HostedBroker | undefined;
/** Set if the broker is a member of a cluster. */
let wishesOfMember: AllWishes | undefined;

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
    ...options,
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

/** A worker can mirror only with the address of the server, and from some servers only with a login. */
const rankOf = ({ mirror }: StartOptions, credentials: Credentials | undefined): number =>
  mirror === undefined ? 0 : credentials === undefined ? 1 : 2;

const control: TabControl = {
  ping() {},
  start(options, epochSeen, credentials) {
    if (leadership !== undefined) return;
    const wishes = new AllWishes(options.name);
    if (options.config?.['controller.quorum.voters'] !== undefined) wishesOfMember = wishes;
    void wishes.refresh();
    leadership = new Leadership({
      name: options.name,
      clock: createBrowserClock(),
      epochSeen,
      rank: rankOf(options, credentials),
      isRankNeeded: () => wishes.selections.some(({ topics }) => topics.length > 0),
      start: (failed, highest, left) => lead(options, failed, highest, credentials, wishes, left),
    });
  },
  async status() {
    const snapshot = leadership?.actor.getSnapshot();
    const error: unknown = snapshot?.context.error;
    const broker = host && (await statusOf(host));
    const unmet = wishesOfMember === undefined ? [] : unmetWishes(wishesOfMember);
    return {
      role: snapshot === undefined ? 'closed' : String(snapshot.value),
      ...(error !== undefined && { failure: failureOf(error) }),
      ...(broker && { broker: { ...broker, problems: [...broker.problems, ...unmet] } }),
    };
  },
  preload: preloadWorker,
  close: async () => leadership?.close(),
};

expose(control);
