/**
 * Runs one broker for all tabs of an origin. Every tab has a worker, and one of these workers, the leader, runs the
 * broker. When the leader exits for any reason, another worker takes over with the same data. Each tab also watches its
 * own worker, and replaces it if it hangs.
 */
import type { ClientHost } from '@odradek/client';
import type { Clock, TimerHandle } from '@odradek/ports';
import { proxy } from 'comlink';
import { checkOptions } from '@odradek/ports/options';
import { createBrowserClientHost } from '../client-host.ts';
import { IdlePreload } from '../idle-preload.ts';
import { SELECTION_OPTIONS, type MirrorSelection } from '../mirror/selection.ts';
import { OwnWishes } from '../mirror/wishes.ts';
import { LeaderDial } from '../tabs/leader-dial.ts';
import { watchPageCache } from '../tabs/page-cache.ts';
import type { StartOptions, TabStatus } from './control.ts';
import { HOSTED_ENDPOINT, dialHostedOr } from './endpoint.ts';
import { HostedBrokerError } from './failure.ts';
import type { HostBrokerOptions } from './host-broker.ts';
import { runWorker, type RunningWorker } from './running-worker.ts';

export interface ShareBrokerOptions
  extends Omit<StartOptions, 'lockWaitMs' | 'takeOver'>, Pick<HostBrokerOptions, 'credentials'> {
  /** Creates a worker that runs `odradek/tab-worker`, for applications whose bundler does not create it. */
  readonly worker?: () => Worker;
}

/** The result of `shareBroker`. */
export interface SharedBroker {
  /** The environment for clients. It connects to the leading worker. */
  readonly clientHost: ClientHost;
  /** The address for clients. */
  readonly bootstrap: string;
  /** The worker of this tab. It is replaced if it hangs. */
  readonly worker: Worker;
  /**
   * The epoch of the present leader. Each leader has a higher epoch than all earlier ones. Undefined while this tab has
   * found no leader.
   */
  readonly epoch: number | undefined;
  /** Whether the worker of some tab is starting the broker. */
  readonly isStarting: boolean;
  /**
   * Calls `listener` when another tab leads, or when there is no leader. Returns a function that removes the listener.
   */
  subscribe(listener: () => void): () => void;
  /** What this tab wants mirrored: the option `mirror`, and the selections of `want`. */
  readonly wanted: readonly MirrorSelection[];
  /**
   * Mirrors further topics from the server of `mirror`, until the returned function is called or this tab ends. The
   * broker copies what any tab wants.
   */
  want(selection: MirrorSelection): () => void;
  /** Returns the status of this tab's worker. */
  status(): Promise<TabStatus>;
  /**
   * Loads the rest of the worker's code now, so that all features of the broker work offline. The page also does this
   * by itself when it is idle. Rejects if the code cannot be loaded.
   */
  preload(): Promise<void>;
  /** Ends the worker of this tab. If it led, another tab leads. */
  close(): Promise<void>;
}

/** How often the page sends a ping to its worker. */
const PING_MS = 500;
/** After this many checks without an answer the worker is ended, and another one is started. */
const UNANSWERED_MAX = 5;

/** As `shareBroker` of entries/shared-broker.ts, which adds the package's worker. */
export function shareBroker(options: ShareBrokerOptions): SharedBroker {
  const shared = shareWithoutPreload(options);
  const { close } = shared;
  const hasLeader = new Promise<void>((resolve) => void shared.subscribe(resolve));
  const preload = new IdlePreload({
    clock: shared.clientHost.clock,
    load: shared.preload,
    whenQuiet: () => hasLeader,
  });
  return Object.assign(shared, {
    close() {
      preload.close();
      return close();
    },
  });
}

/** For a caller that knows better when the page is idle, and calls `preload` then. */
export function shareWithoutPreload(options: ShareBrokerOptions): SharedBroker {
  const { worker: makeWorker = defaultWorker, credentials, ...start } = options;
  if (!('locks' in navigator))
    throw new HostedBrokerError(
      'this page cannot use Web Locks, which tabs need to share a broker: load it over https or from localhost',
    );
  const { secure } = start;
  const clientHost = createBrowserClientHost(secure === undefined ? {} : { secure });
  const wishes = new OwnWishes(options.name, start.mirror);
  const leader = new LeaderDial({ name: options.name, clock: clientHost.clock });
  let isPreloadWanted = false;
  const begin = (): RunningWorker => {
    // The page may learn of a leader while the program of the worker loads. So it passes the epoch only afterwards.
    const begun = runWorker(makeWorker(), (control) =>
      control.start(start, leader.highestEpoch, credentials && proxy(credentials)),
    );
    // A worker that replaces another one starts without its code. A feature that misses it reports that.
    if (isPreloadWanted) begun.preload(start).catch(() => {});
    return begun;
  };
  let running = begin();
  let reportHung: (() => void) | undefined;
  const watched = watch(clientHost.clock, {
    async ping() {
      const { begun, control } = running;
      const answer = control.ping();
      if (!(await begun)) return false;
      await answer;
      return true;
    },
    replace() {
      // The browser does not give the files of a worker to another one as long as the worker exists.
      running.end();
      if (reportHung === undefined) running = begin();
      else reportHung();
    },
  });
  const unwatchCache = watchPageCache({
    // A suspended worker keeps its locks and its files. No other tab could delete these files when the user signs out.
    stored: () => running.end(),
    restored() {
      wishes.publish();
      leader.rejoin();
      watched.replace();
    },
  });
  return {
    clientHost: { ...clientHost, dial: dialHostedOr(leader.dial, clientHost.dial) },
    bootstrap: `${HOSTED_ENDPOINT.host}:${HOSTED_ENDPOINT.port}`,
    get worker() {
      return running.worker;
    },
    get epoch() {
      return leader.epoch;
    },
    get isStarting() {
      return leader.isStarting;
    },
    subscribe: (listener) => leader.subscribe(listener),
    get wanted() {
      return wishes.selections;
    },
    want(selection) {
      checkOptions('want', selection, SELECTION_OPTIONS);
      return wishes.add(selection);
    },
    status() {
      const { begun, control, broken } = running;
      return Promise.race([begun.then(() => control.status()), broken]);
    },
    preload() {
      isPreloadWanted = true;
      return running.preload(start);
    },
    async close() {
      unwatchCache();
      leader.close();
      wishes.close();
      // A worker that does not answer is not waited for.
      const hung = new Promise<void>((resolve) => (reportHung = resolve));
      await Promise.race([running.control.close(), running.broken, hung]);
      watched.end();
      running.end();
    },
  };
}

/** `ping` resolves with false if the worker will never answer. `replace` ends it and starts another one. */
type Watched = { ping(): Promise<boolean>; replace(): void };

/**
 * Replaces the worker when it does not answer. Checks without an answer are only counted after the first answer of a
 * worker, because before that its program may still be loading. The function counts checks and does not measure time,
 * because the page itself may have been frozen or slow.
 */
function watch(clock: Clock, watched: Watched): { replace(): void; end(): void } {
  let unanswered = 0;
  let hasAnswered = false;
  let isWaiting = false;
  let timer: TimerHandle;
  const ping = (): void => {
    isWaiting = true;
    unanswered = 0;
    void watched.ping().then((canAnswer) => {
      hasAnswered = true;
      // A worker whose program cannot be loaded is replaced like one that hangs, because the network may be available
      // by then.
      isWaiting = !canAnswer;
    });
  };
  const replace = (): void => {
    hasAnswered = false;
    watched.replace();
    ping();
  };
  const look = (): void => {
    if (!isWaiting) ping();
    else if (hasAnswered && ++unanswered >= UNANSWERED_MAX) replace();
    timer = clock.setTimeout(look, PING_MS);
  };
  look();
  return { replace, end: () => clock.clearTimeout(timer) };
}

const defaultWorker = (): Worker =>
  new Worker(new URL('./tab.worker.ts', import.meta.url), { type: 'module' });
