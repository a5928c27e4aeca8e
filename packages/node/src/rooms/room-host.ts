/** Runs the room server of an app in a broker or a gateway. This module is loaded only if there is an app. */
import { hostname } from 'node:os';
import type { Server } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { configOfListener, type BrokerConfig, type ParsedBrokerConfig } from '@odradek/broker';
import {
  ENTRANCES,
  entrancesOf,
  waysAroundRules,
  type ServerKind,
} from '@odradek/broker/entrances';
import { localBrokerOf } from '@odradek/broker/local-broker';
import type { Cluster } from '@odradek/client';
import type { HttpHandler } from '@odradek/http';
import type { BlobStore, LocalBroker, Logger, RoomInspector } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { MetricFamily } from '@odradek/ports/metric-types';
import { checkOptions } from '@odradek/ports/options';
import { isApp, type App } from '@odradek/rooms/app';
import {
  sharingWith,
  startRoomServer,
  type RoomServerOptions,
  type RoomServer,
} from '@odradek/rooms/server';
import { openStores } from '@odradek/rooms/store';
import { createOriginCheck } from '@odradek/transport/websocket';
import { attachTo, checkPath } from '../entrances/attach.ts';
import { SharedPortClaim } from '../entrances/shared-port.ts';
import type {
  PageAcceptorOptions,
  RequestAcceptor,
  RoomsAcceptor,
  WebListener,
} from '../entrances/web-listener.ts';
import { copiesAside } from '../copies-aside.ts';
import { copiesAtBrokers } from './copies-at-brokers.ts';
import { HANDOVER_KEY, type Handover } from '../handover.ts';
import { createNodeAsyncContext } from './async-context.ts';
import { createNodeClock, createNodeCrc32c, createNodeRandom } from '../host.ts';
import type { MonitorSource } from '../monitor.ts';
import { connectToOwnCluster, type OwnCluster } from '../own-cluster/connect.ts';
import { BrokerConfigError } from '../running-broker.ts';
import { ATTACH_OPTIONS, FETCH_OPTIONS, type HostedRooms } from './api.ts';
import { openStoreFolder, placeOf, type StoreFolder, type StorePlace } from './store-folder.ts';
import { LocalUsers, identifyLocalUser } from './local-users.ts';
import {
  acceptingPages,
  acceptingRequests,
  httpHandlerAt,
  identifyingRelayed,
  type PageSocketsOptions,
} from './page-sockets.ts';
import { openPeerPort, type PeerPort } from './peer-port.ts';
import { unmatchedRoomsOf } from './unmatched-rooms.ts';

export const ROOMS_CLIENT_ID = 'odradek-rooms';

export interface RoomHostOptions {
  readonly app: App;
  readonly blobs?: BlobStore | undefined;
  readonly parsed: ParsedBrokerConfig;
  /** Undefined if the process has no listeners of its own. */
  readonly server: ServerKind | undefined;
  readonly logger: Logger;
}

export class RoomHost implements HostedRooms, MonitorSource, RoomsAcceptor {
  isReady = false;
  /** Why the rooms could not start. */
  failure: Error | undefined;
  /** As `RoomServer.ready`. Set by `open`. Also resolves if the host is closed first. */
  ready!: Promise<void>;
  readonly #options: RoomHostOptions;
  readonly #clock = createNodeClock();
  readonly #handover: Handover;
  readonly #detachers = new Set<() => void>();
  readonly #handlers = new Set<HttpHandler>();
  /** Those of `fetch`, by path. */
  readonly #fetchers = new Map<string, HttpHandler>();
  #server!: RoomServer;
  /** Whether no other process can serve the same data. */
  #isStandalone = false;
  #localUsers: LocalUsers | undefined;
  #folder: StoreFolder | undefined;
  #peerPort: PeerPort | undefined;
  #closing: Promise<void> | undefined;

  /** @throws BrokerConfigError when the app is invalid */
  constructor(options: RoomHostOptions) {
    const { app, parsed, server, logger } = options;
    if (!isApp(app)) throw new BrokerConfigError('`app` must be a result of defineApp()');
    if (!parsed.config['process.roles'].includes('broker'))
      throw new BrokerConfigError('an app needs a node with the role broker: see process.roles');
    try {
      createOriginCheck(app.origins);
    } catch (cause) {
      throw new BrokerConfigError(`the app's \`origins\`: ${messageOf(cause)}`, { cause });
    }
    this.#options = options;
    this.#handover = {
      timeoutMs: parsed.config[HANDOVER_KEY],
      warn: (message) => logger.warn(message),
    };
    for (const way of server === undefined ? [] : waysAroundRules(parsed, server))
      logger.warn(`NO RULES: ${way} (docs/guides/rooms-servers.md)`);
  }

  /** Without `dataDir` the store is in memory. */
  openInBroker(own: OwnCluster, dataDir: string | undefined): Promise<void> {
    this.#isStandalone = !own.broker.isMember;
    return this.#open(
      connectToOwnCluster(own, ROOMS_CLIENT_ID),
      dataDir === undefined ? 'memory' : { dataDir },
      own.broker.settings.broker['default.replication.factor'],
      localBrokerOf(own.broker),
    );
  }

  /** Takes over `cluster`. Without `dataDir` the store is in a temporary folder. */
  openInGateway(cluster: Cluster, dataDir: string | undefined): Promise<void> {
    const { config, layers } = this.#options.parsed;
    const key = 'default.replication.factor';
    const place = dataDir === undefined ? 'temporary' : { dataDir };
    return this.#open(cluster, place, layers.given.has(key) ? config[key] : undefined);
  }

  /** Resolves without waiting for the stores that need long to catch up. Rejects as `ready` does. */
  async serving(): Promise<void> {
    await this.#server.serving.catch(() => this.ready);
  }

  /** Resolves before the topics are read, which can take long. Rejects as `ready` does. */
  async hasTopics(): Promise<void> {
    await this.#server.hasTopics.catch(() => this.ready);
  }

  /** Calls `stop` if the rooms cannot start. Its error is for those who wait for the stop. */
  onFailure(stop: () => Promise<void>): void {
    this.ready.catch(stop).catch(() => {});
  }

  optionsFor(listener: WebListener): PageAcceptorOptions {
    const { tls } = listener;
    return {
      ...acceptingPages(this.#optionsOf(listener)),
      certificateOf: tls && ((socket) => tls.certificateOf(socket as TLSSocket)),
    };
  }

  requestsFor(listener: WebListener): RequestAcceptor {
    return acceptingRequests(ENTRANCES.rooms.paths[0], this.#optionsOf(listener), this.#handlers);
  }

  readonly fetch: HostedRooms['fetch'] = async (request, options) => {
    checkOptions('fetch', options, FETCH_OPTIONS, this.#options.logger);
    const { path = ENTRANCES.rooms.paths[0], remoteAddress } = options ?? {};
    if (this.#closing !== undefined)
      return new Response('the rooms have stopped\n', { status: 503 });
    let handler = this.#fetchers.get(path);
    if (handler === undefined) {
      checkPath(path);
      handler = httpHandlerAt(path, this.#server, this.#optionsOf());
      this.#fetchers.set(path, handler);
      this.#handlers.add(handler);
    }
    return handler.fetch(request, { address: remoteAddress });
  };

  readonly attach: HostedRooms['attach'] = (server, given = {}) => {
    checkOptions('attach', given, ATTACH_OPTIONS, this.#options.logger);
    const { path = ENTRANCES.rooms.paths[0] } = given;
    if (this.#closing !== undefined) throw new Error('the rooms have stopped');
    const common = this.#optionsOf();
    const options = {
      ...common,
      server: () => (claim?.isHeld === false ? undefined : common.server()),
    };
    const undo = attachTo(
      server,
      path,
      acceptingPages(options),
      acceptingRequests(path, options, this.#handlers),
      this.#clock,
      (isLeaving) => this.#server.sendAway(isLeaving),
    );
    const claim: SharedPortClaim | undefined = this.#isStandalone
      ? new SharedPortClaim(server as Server, path, this.#handover)
      : undefined;
    const detach = (): void => {
      undo();
      claim?.release();
    };
    this.#detachers.add(detach);
    return () => {
      this.#detachers.delete(detach);
      detach();
    };
  };

  readonly connectAs: HostedRooms['connectAs'] = async (user) => {
    if (this.#closing !== undefined) throw new Error('the rooms have stopped');
    const hasPeers = this.#peerPort !== undefined;
    this.#localUsers ??= new LocalUsers(this.#server, this.#options.logger, hasPeers);
    return this.#localUsers.connect(user);
  };

  readonly room: HostedRooms['room'] = (name) => this.#server.room(name);
  readonly bridgePort: HostedRooms['bridgePort'] = () => this.#server.bridgePort();
  readonly recheck: HostedRooms['recheck'] = (options) => this.#server.recheck(options);
  readonly eraseAuthor: HostedRooms['eraseAuthor'] = (author, options) =>
    this.#server.eraseAuthor(author, options);
  readonly failures: HostedRooms['failures'] = (handler) => this.#server.failures(handler);
  readonly listRooms: HostedRooms['listRooms'] = (topic, options) =>
    this.#server.listRooms(topic, options);

  readonly inspect: RoomInspector = async (request) =>
    this.#closing === undefined ? this.#server?.inspect(request) : undefined;

  metrics(): readonly MetricFamily[] {
    return this.#server?.metrics() ?? [];
  }

  async writeProblems(): Promise<readonly string[]> {
    if (this.#closing !== undefined) return ['the rooms are stopping'];
    return this.isReady ? this.#server.writeProblems() : ['the rooms are starting'];
  }

  /** Never rejects: the store can be rebuilt, and the broker's own stop must follow. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close().catch((error: unknown) =>
      this.#options.logger.error('the rooms did not stop cleanly', { error }),
    ));
  }

  async #open(
    cluster: Cluster,
    place: StorePlace,
    replicationFactor: number | undefined,
    localBroker?: LocalBroker,
  ): Promise<void> {
    const { app, logger } = this.#options;
    const isInCluster = localBroker !== undefined && !this.#isStandalone;
    try {
      this.#folder = await openStoreFolder(place, this.#handover, logger);
      const files = app.hasFiles ? await this.#openFiles(place) : undefined;
      const peers = await this.#openPeers();
      const stores = openStores({
        engine: this.#folder.engine,
        oldIndexes: { volume: this.#folder.volume, crc32c: createNodeCrc32c() },
        clock: this.#clock,
        random: createNodeRandom(),
        logger,
      });
      this.#server = startRoomServer({
        app,
        cluster,
        localBroker,
        stores,
        place: placeOf(this.#folder, localBroker?.nodeId),
        ...files,
        logger,
        createAsyncContext: createNodeAsyncContext,
        replicationFactor,
        peers,
        explainUnmatched: unmatchedRoomsOf(app, logger),
        copiesAside:
          typeof place === 'string' || isInCluster
            ? undefined
            : (topics) => copiesAside(place.dataDir, topics),
        copiesAtBrokers:
          this.#isStandalone || (isInCluster && place === 'memory')
            ? undefined
            : (topics) => copiesAtBrokers(cluster, topics),
      });
    } catch (error) {
      cluster.close();
      throw error;
    }
    this.ready = this.#server.ready.then(
      () => void (this.isReady = true),
      (cause: unknown) => {
        if (this.#closing !== undefined) return;
        this.failure = new Error(`the rooms cannot start: ${messageOf(cause)}`, { cause });
        throw this.failure;
      },
    );
    this.ready.catch(() => {});
  }

  async #openFiles(place: StorePlace): Promise<Pick<RoomServerOptions, 'blobs' | 'blobsPlace'>> {
    const { app, blobs, parsed, logger } = this.#options;
    return (await import('../files/server-store.ts')).openServerStore({
      appName: app.name,
      blobs,
      config: parsed.config,
      dataDir: typeof place === 'string' ? undefined : place.dataDir,
      isStandalone: this.#isStandalone,
      logger,
    });
  }

  async #openPeers(): Promise<RoomServerOptions['peers']> {
    const { parsed, server, logger } = this.#options;
    this.#peerPort = await openPeerPort(parsed, this.#clock, logger, (connection) =>
      this.#server ? this.#server.acceptPeer(connection) : connection.destroy(),
    );
    if (this.#peerPort === undefined) return undefined;
    const ofListeners = (server ? entrancesOf({ ...parsed, hasApp: true }, server) : [])
      .filter(({ name }) => name === 'rooms')
      .map(({ listener }) => this.#optionsOf({ config: listener }));
    const identify = identifyingRelayed([...ofListeners, this.#optionsOf()]);
    return sharingWith({
      ...this.#peerPort.options,
      identify: (request) => identifyLocalUser(request) ?? identify(request),
    });
  }

  #optionsOf(listener?: Pick<WebListener, 'config'>): PageSocketsOptions {
    const { parsed } = this.#options;
    const config: BrokerConfig = listener
      ? configOfListener(parsed.config, parsed.listenerEntries, listener.config.name, 'OAUTHBEARER')
      : parsed.config;
    return {
      ...this.#options,
      config,
      entrance: listener?.config.name ?? '',
      allowedHosts: [hostname(), ...config['odradek.http.allowed.hosts']],
      server: () => (this.#closing === undefined ? this.#server : undefined),
      clock: this.#clock,
    };
  }

  async #close(): Promise<void> {
    this.isReady = false;
    try {
      for (const handler of this.#handlers) handler.close();
      await this.#localUsers?.close();
      await this.#server?.close();
    } finally {
      for (const detach of this.#detachers) detach();
      await this.#peerPort?.close();
      await this.#folder?.close();
    }
  }
}
