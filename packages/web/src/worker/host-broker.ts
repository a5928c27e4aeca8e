/**
 * Runs a broker in the current web worker. It is the same broker as on a server, but it does not listen on a port: the
 * caller passes each connection to `accept`. The broker stores its data in the browser, either in the origin private
 * file system (OPFS) or in IndexedDB.
 */
import { Broker, type LogTail } from '@odradek/broker';
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import {
  problemOfLogger,
  silentLogger,
  type Connection,
  type Dial,
  type Endpoint,
  type Logger,
  type Volume,
  type VolumeError,
} from '@odradek/ports';
import { createWebCryptography } from '@odradek/ports/cryptography';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { createLazyCompression } from '../compression.ts';
import { createBrowserCrc32c } from '../crc32c.ts';
import type { Credentials } from '../credentials/token-source.ts';
import { createBrowserClock, createBrowserRandom } from '../host.ts';
import type { Wishes } from '../mirror/all-wishes.ts';
import { LateMirror } from '../mirror/late-mirror.ts';
import { isWantedBy } from '../mirror/selection.ts';
import type { MirrorOptions } from '../mirror/selection.ts';
import { within } from '../timing.ts';
import { placeOfData, type StorageKind } from './data-place.ts';
import { HOSTED_ENDPOINT } from './endpoint.ts';
import {
  HostConfigError,
  LISTENER,
  MEMBER_DEFAULTS,
  VOTERS_KEY,
  listenerAt,
  toEntries,
} from './host-config.ts';
import { EPOCH_FILE, nextEpoch, type HostEpoch } from './host-epoch.ts';
import { HOST_OPTIONS } from './host-options.ts';
import { loaded } from './loaded.ts';
import { StorageWatch } from './storage-watch.ts';

export { HostConfigError } from './host-config.ts';

export interface HostBrokerOptions {
  /** The name of the data. Another name is another broker. */
  readonly name: string;
  /**
   * Where the data is stored: in the origin private file system (OPFS) or in IndexedDB.
   *
   * @defaultValue where the data with this name is. New data is stored in OPFS in Chromium, and in IndexedDB in other
   * browsers: only in Chromium can a tab take over the data in OPFS from a tab that hangs
   */
  readonly storage?: StorageKind;
  /**
   * Only for IndexedDB. With `strict` a commit waits for the disk, with `relaxed` only for the operating system.
   *
   * @defaultValue 'strict'
   */
  readonly durability?: 'strict' | 'relaxed';
  /**
   * Configuration with Kafka's keys. Defaults that differ from a server's: segments have 16 MiB, `__consumer_offsets`
   * has one partition, and the first rebalance of a group does not wait.
   */
  readonly config?: Readonly<Record<string, string>>;
  /** Without it nothing is logged. */
  readonly logger?: Logger;
  /** The address of `zstd.wasm`. It is loaded when zstd is first needed. */
  readonly zstdWasm?: string | URL;
  /**
   * How long to wait for another owner of the data to end, in milliseconds.
   *
   * @defaultValue 2000
   */
  readonly lockWaitMs?: number;
  /**
   * Takes the data from an owner that hangs. The caller must be sure that the owner hangs. The former owner cannot
   * write afterwards.
   *
   * @defaultValue false
   */
  readonly takeOver?: boolean;
  /**
   * Copies topics of a server. All clients of this broker can read the copies. Not available to members of a cluster.
   */
  readonly mirror?: MirrorOptions;
  /** The topics that other tabs want, in addition to those of `mirror`. They come from the server of `mirror`. */
  readonly wishes?: Wishes;
  /**
   * Returns a token for the server of `mirror`, if that requires a login, or for the servers of the cluster that this
   * broker joins over TLS. It is called again when the token ends.
   */
  readonly credentials?: Credentials;
  /** The highest epoch that was seen. The stored epoch may be lower if the storage was cleared. */
  readonly epochSeen?: number;
  /**
   * The address that clients and other members receive. Only needed in a cluster: otherwise all addresses lead to this
   * broker.
   */
  readonly endpoint?: Endpoint;
  /**
   * For a member of a cluster in the page (`controller.quorum.voters`): opens connections to the other members, which
   * reach this one at `endpoint`. Without it the other members are servers. This broker connects to them over
   * WebSocket, and they send their requests over the same connections.
   */
  readonly dialPeer?: Dial;
  /**
   * For a member of a cluster of servers: whether to connect to the servers with TLS (`wss:`). The default is the
   * protocol of the page: a page that was loaded over https can only use `wss:`.
   */
  readonly secure?: boolean;
  /** Called before the broker has started, because the members of a cluster need connections to each other to start. */
  readonly onListening?: (entryPoints: BrokerEntryPoints) => void;
}

const OPTIONS: OptionTable<HostBrokerOptions> = HOST_OPTIONS;

/** Accepts connections for a broker, also while the broker starts. */
export interface BrokerEntryPoints {
  /** Accepts a connection from a client. */
  accept(connection: Connection): void;
  /** Accepts a connection from another member of the cluster. */
  acceptPeer(connection: Connection): void;
  stop(): Promise<void>;
}

/** @deprecated Use BrokerEntryPoints. */
export type BrokerDoors = BrokerEntryPoints;

/** A broker that runs in this worker. */
export interface HostedBroker extends BrokerEntryPoints {
  /** Increases each time that a worker starts a broker on this data. */
  readonly epoch: number;
  readonly status: HostStatus;
  /** The end of this broker's own log of a partition. Undefined if it has no open replica of it. */
  readTail(topic: string, partition: number): Promise<LogTail | undefined>;
  /** Resolves when the broker has stopped. Rejects if it had to stop because of an error. */
  readonly stopped: Promise<void>;
}

export interface HostStatus {
  /** The state of the broker: "running" or another state of docs/internals/machines/broker.md. */
  readonly state: string;
  /** Where the data is, for example "opfs:my-app" or "indexeddb:odradek/my-app". */
  readonly location: string;
  /** What an acknowledged record survives: `os` the end of the browser, `disk` also a power failure, `none` neither. */
  readonly durability: 'none' | 'os' | 'disk';
  /** Why the broker is not ready, or which partitions it cannot serve. */
  readonly problems: readonly string[];
  readonly mirror?: MirrorSnapshot;
}

/** How long the broker may take to stop after its storage has failed. */
const STOP_MS = 2_000;
const LOST =
  'the storage was cleared by the user or the browser: its data is lost, and the broker has started with empty storage';

/**
 * A member of a cluster of servers needs their metadata to start. If no server accepts it within this time, the start
 * fails.
 */
const SERVERS_TIMEOUT_MS = 10_000;

/**
 * Starts a broker in this worker, for applications with a worker of their own. Resolves when the broker accepts
 * requests.
 *
 * @throws VolumeError of kind `locked` when another worker uses the data of this name
 * @throws HostConfigError when `config` is invalid
 * @throws ClusterUnreachableError when the broker is a member of a cluster of servers, and none of them accepts it
 */
export async function hostBroker(options: HostBrokerOptions): Promise<HostedBroker> {
  checkOptions('hostBroker', options, OPTIONS, options?.logger);
  const problem = problemOfLogger(options.logger);
  if (problem !== undefined) throw new HostConfigError(`hostBroker: ${problem}`);
  const voters = options.dialPeer === undefined ? options.config?.[VOTERS_KEY] : undefined;
  const member =
    voters === undefined ? undefined : await loaded('a cluster', import('./dial-servers.ts'));
  const servers = member?.createServersDial(options.secure, options.credentials);
  if (options.mirror !== undefined && (servers ?? options.dialPeer) !== undefined)
    throw new HostConfigError('a member of a cluster cannot have `mirror`');
  const entries = toEntries({
    ...(servers && MEMBER_DEFAULTS),
    ...(options.endpoint && { listeners: listenerAt(options.endpoint) }),
    ...options.config,
  });
  const clock = createBrowserClock();
  const volume = await openVolume(options);
  let broker: Broker | undefined;
  let isGivenUp = false;
  const timeout = clock.setTimeout(() => {
    isGivenUp = servers?.hasReached === false;
    if (isGivenUp) void broker?.stop().catch(() => {});
  }, SERVERS_TIMEOUT_MS);
  try {
    broker = new Broker({
      entries,
      volume,
      clock,
      random: createBrowserRandom(),
      ...(crypto.subtle && { cryptography: createWebCryptography(() => crypto.subtle) }),
      logger: options.logger ?? silentLogger,
      crc32c: createBrowserCrc32c(),
      compression: createLazyCompression(options.zstdWasm),
      loadsPartsOnDemand: true,
      isMirrored: (topic) =>
        isWantedBy([options.mirror ?? [], options.wishes?.selections ?? []].flat(), topic),
      ...(servers
        ? {
            dialPeer: servers.dial,
            isReachable: false,
            ...(servers.newPeerToken && { newPeerToken: servers.newPeerToken }),
          }
        : options.dialPeer && { dialPeer: options.dialPeer }),
    });
    const entryPoints = entryPointsOf(broker);
    options.onListening?.(entryPoints);
    const listeners = [{ name: LISTENER, ...(options.endpoint ?? HOSTED_ENDPOINT) }];
    const [hostEpoch] = await Promise.all([
      nextEpoch(volume, options.epochSeen ?? 0, clock.wallTimeMs()),
      broker.recover(listeners),
    ]);
    await broker.open(listeners);
    const mirror = options.mirror && new LateMirror(broker, { ...options, mirror: options.mirror });
    return hosted(broker, entryPoints, volume, hostEpoch, mirror);
  } catch (error) {
    // The broker may have stopped or failed already.
    await broker?.stop().catch(() => {});
    await volume.close().catch(() => {});
    throw isGivenUp
      ? new member!.ClusterUnreachableError(voters!, SERVERS_TIMEOUT_MS, servers?.tokenProblem)
      : error;
  } finally {
    clock.clearTimeout(timeout);
  }
}

const entryPointsOf = (broker: Broker): BrokerEntryPoints => ({
  accept: (connection) => broker.accept(connection, LISTENER),
  acceptPeer: (connection) => broker.acceptPeer(connection),
  stop: () => broker.stop(),
});

function hosted(
  broker: Broker,
  entryPoints: BrokerEntryPoints,
  volume: Volume,
  { epoch, isLost }: HostEpoch,
  mirror: LateMirror | undefined,
): HostedBroker {
  let reason: VolumeError | undefined;
  let giveUp!: () => void;
  const givenUp = new Promise<void>((resolve) => (giveUp = resolve));
  const watch = new StorageWatch({
    volume,
    clock: createBrowserClock(),
    giveUp(error) {
      reason = error;
      // A clean stop may be impossible without the storage, so it has a time limit.
      void within(STOP_MS, broker.stop(), () => {}).then(giveUp, giveUp);
    },
  });
  const untilStopped = async (): Promise<void> => {
    let failure: unknown;
    try {
      await Promise.race([broker.stopped, givenUp]);
    } catch (error) {
      failure = error;
    }
    watch.end();
    // If the volume has failed, its error is the cause of all others.
    await volume.readSmall(EPOCH_FILE).catch((error: VolumeError) => (reason ??= error));
    await volume.close();
    failure = reason ?? failure;
    if (failure !== undefined) throw failure;
  };
  const stopped = untilStopped();
  // The log already contains the error, so nothing has to handle it.
  stopped.catch(() => {});
  return {
    ...entryPoints,
    epoch,
    readTail: (topic, partition) => broker.readTail(topic, partition),
    get status() {
      const problems = [...broker.problems()];
      if (isLost) problems.push(LOST);
      const mirrored = mirror?.getSnapshot();
      return {
        state: broker.state,
        location: volume.traits.location,
        durability: volume.traits.durability,
        problems,
        ...(mirrored && { mirror: mirrored }),
      };
    },
    async stop() {
      if (reason === undefined) await broker.stop();
      await stopped;
    },
    stopped,
  };
}

async function openVolume({
  name,
  storage,
  durability = 'strict',
  lockWaitMs,
  takeOver,
}: HostBrokerOptions): Promise<Volume> {
  const place = await placeOfData(name, storage);
  const options = {
    name: place.name,
    ...(lockWaitMs !== undefined && { lockWaitMs }),
    ...(takeOver !== undefined && { takeOver }),
  };
  if (place.storage === 'opfs')
    return (await loaded('OPFS', import('@odradek/storage/opfs'))).openOpfsVolume(options);
  const indexedDb = await loaded('IndexedDB', import('@odradek/storage/indexeddb'));
  return indexedDb.openIndexedDbVolume({ ...options, durability });
}
