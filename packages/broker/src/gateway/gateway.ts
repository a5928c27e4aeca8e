/**
 * Runs a gateway: a proxy that forwards the requests of clients to a Kafka cluster. One use is to connect web pages to
 * Apache Kafka, which does not support WebSockets. To its clients, the gateway looks like a cluster with one broker: it
 * has listeners, authenticates clients and checks access rules. It stores no data, so several gateways can serve the
 * same cluster.
 */
import {
  sharingStates,
  type Clock,
  type Connection,
  type CreateTokenVerifier,
  type Cryptography,
  type Logger,
  type Random,
  type RoomInspector,
} from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { nodeId, type NodeId } from '@odradek/protocol';
import { createActor, fromPromise, waitFor, type ActorRefFrom } from 'xstate';
import type { ConfigEntry } from '../config/index.ts';
import { Connections, type Authentication } from '../connection/connections.ts';
import { FetchSessions } from '../fetch/fetch-sessions.ts';
import { FollowedPartitions } from '../fetch/followed-partitions.ts';
import { CLOSE_CONNECTION, type RequestContext } from '../handlers/handler.ts';
import { MetadataImage } from '../metadata/image.ts';
import type { ListenerAddress } from '../metadata/nodes.ts';
import { brokerMetrics } from '../metrics/broker-metrics.ts';
import { RequestMetrics } from '../metrics/request-metrics.ts';
import type { MetricFamily } from '@odradek/ports/metric-types';
import { createRequestBudget } from '../lifecycle/create-services.ts';
import { periodically, type PeriodicTask } from '../scheduling/periodically.ts';
import type { ClientLogin } from '../security/principal.ts';
import type { ConnectionServices, FetchServices } from '../services.ts';
import { Settings } from '../config/settings.ts';
import { checkAccessSettings } from './access-settings.ts';
import { parseAcls } from './acls.ts';
import { Capabilities } from './capabilities.ts';
import { ClientLogins, type ConnectAs } from './client-logins.ts';
import { GatewayAccess } from './gateway-access.ts';
import { gatewayMachine } from './gateway.machine.ts';
import { KnownCluster } from './known-cluster.ts';
import { PausedTopics } from './paused-topics.ts';
import { RecordCache } from './reads/record-cache.ts';
import { apiTable, routeOf, servedApis } from './served-apis.ts';
import type { Upstream } from './upstream.ts';
import { createUserParts, type CommonParts, type UserParts } from './user-parts.ts';
import { AccessGate } from '../security/access-gate.ts';
import type { RunningPart } from '../lifecycle/part.ts';
import { type Fields, securityPart } from '../parts/security/index.ts';
import { quotasPart } from '../parts/quotas/index.ts';

export interface GatewayOptions {
  /** The configuration of the listeners, of logins and of limits, as for a broker. */
  readonly entries: readonly ConfigEntry[];
  /** Connects to the cluster with the gateway's own login. */
  readonly upstream: Upstream;
  /** Connects to the cluster with the login of a client, for `odradek.gateway.forward.logins`. */
  readonly connectAs: ConnectAs;
  readonly clock: Clock;
  readonly random: Random;
  readonly cryptography?: Cryptography;
  readonly createTokenVerifier?: CreateTokenVerifier;
  readonly logger: Logger;
  /** Access rules for clients, in the format of acls.ts. */
  readonly acls?: string | undefined;
  /** Answers InspectRooms. Set if the host runs the rooms of an app. */
  readonly inspectRooms?: RoomInspector | undefined;
}

/** The node id that clients see. It is higher than the ids of the cluster's brokers. */
const NODE_ID = nodeId(1_000_000);
/** The maximum size of the records that the gateway keeps in memory, because other clients may read them soon. */
const CACHE_BYTES_MAX = 64 * 1024 * 1024;
const CLEAN_MS = 10_000;

export class Gateway {
  readonly nodeId: NodeId = NODE_ID;
  readonly settings: Settings;
  readonly #options: GatewayOptions;
  readonly #image = new MetadataImage();
  readonly #metrics = new RequestMetrics();
  /** The parts of a broker that a gateway has, too. */
  readonly #parts: RunningPart[] = [];
  readonly #services: ConnectionServices & Omit<FetchServices, 'relay'>;
  readonly #common: CommonParts;
  /** For requests with the gateway's own login. */
  readonly #own: UserParts;
  readonly #logins: ClientLogins;
  readonly #connections: Connections;
  readonly #cleaning: PeriodicTask;
  readonly #actor: ActorRefFrom<typeof gatewayMachine>;
  /** Connections that wait for the first contact with the cluster. */
  #early: { readonly connection: Connection; readonly listenerName: string }[] = [];
  #listeners: readonly ListenerAddress[] = [];

  constructor(options: GatewayOptions) {
    const { upstream, connectAs, clock, random, logger, acls } = options;
    this.#options = options;
    this.#image.apply(parseAcls(acls ?? '', random));
    this.settings = new Settings(options.entries, this.#image);
    checkAccessSettings(
      this.settings,
      acls === undefined ? undefined : this.#image.acls.size,
      logger,
    );
    const cluster = new KnownCluster({
      image: this.#image,
      upstream,
      clock,
      nodeId: NODE_ID,
      onContact: (failure) => void this.#contacted(failure),
    });
    this.#services = this.#createServices(cluster);
    const paused = this.settings.broker['odradek.gateway.paused.topics'];
    const offered = servedApis.filter(
      ({ name }) => name !== 'InspectRooms' || options.inspectRooms,
    );
    this.#common = {
      clock,
      services: this.#services,
      cache: new RecordCache(CACHE_BYTES_MAX),
      capabilities: new Capabilities(offered, upstream),
      cluster,
      inspectRooms: options.inspectRooms,
      pausedTopics: paused.length > 0 ? new PausedTopics(cluster, paused) : undefined,
    };
    this.#own = createUserParts(this.#common, upstream);
    this.#logins = new ClientLogins({
      connectAs,
      clock,
      createParts: (it) => createUserParts(this.#common, it),
    });
    this.#connections = new Connections({
      broker: this.#services,
      serve: (api, request, context) => {
        const parts = this.#partsOf(context);
        // The client connects again, and learns at its login that the cluster refuses it.
        if (parts === undefined) return CLOSE_CONNECTION;
        return routeOf.get(api.name)!(parts, { api, request: request as Fields, context });
      },
      metrics: this.#metrics,
      clock,
      logger,
    });
    this.#cleaning = periodically(
      'cleaning',
      () => CLEAN_MS,
      clock,
      logger,
      async () => {
        this.#own.reads.clean();
        this.#logins.clean();
        this.#connections.closeIdle();
      },
    );
    this.#actor = createActor(this.#machine(), { clock });
  }

  /** Call this when the listeners are open. Clients get these addresses. */
  open(listeners: readonly ListenerAddress[]): void {
    this.#listeners = listeners;
    this.#common.cluster.serveAt(listeners);
    this.#actor.start();
    this.#common.cluster.start();
  }

  accept(connection: Connection, listenerName: string): void {
    const state = this.#actor.getSnapshot();
    if (state.hasTag('takesConnections')) this.#connections.accept(connection, listenerName);
    else if (state.hasTag('isConnecting') && this.#early.length < this.#connectionsMax)
      this.#early.push({ connection, listenerName });
    else connection.destroy();
  }

  authenticationOf(
    connection: Pick<Connection, 'peerCertificate'>,
    listenerName: string,
  ): Authentication {
    return this.#connections.authenticationOf(connection, listenerName);
  }

  get access(): ConnectionServices['access'] {
    return this.#services.access;
  }

  /** Brokers cannot join a gateway. */
  acceptPeer(connection: Connection): void {
    connection.destroy();
  }

  async stop(): Promise<void> {
    // The listeners may have failed before the gateway began.
    this.#actor.start();
    this.#actor.send({ type: 'stop.requested' });
    await this.stopped;
  }

  get stopped(): Promise<void> {
    return waitFor(this.#actor, (it) => it.hasTag('isOver')).then(() => {});
  }

  /** Whether the gateway can use the cluster. */
  get isReady(): boolean {
    return this.#actor.getSnapshot().hasTag('isReady');
  }

  get state(): string {
    return String(this.#actor.getSnapshot().value);
  }

  get clusterId(): string {
    return this.#image.clusterId;
  }

  problems(): readonly string[] {
    const { problem } = this.#actor.getSnapshot().context;
    return problem === null ? [] : [problem];
  }

  metrics(): readonly MetricFamily[] {
    const ofCore = brokerMetrics({
      requests: this.#metrics,
      connections: this.#connections,
      image: this.#image,
      fetchSessions: this.#services.fetchSessions,
      replicas: undefined,
      quorum: undefined,
    });
    return [...ofCore, ...this.#parts.flatMap((it) => it.metrics?.() ?? [])];
  }

  #machine(): typeof gatewayMachine {
    const { logger } = this.#options;
    return sharingStates(gatewayMachine).provide({
      actions: {
        reportProblem: (_, { reason }) => logger.warn(`the cluster cannot be used: ${reason}`),
        reportContact: () => logger.info('connected to the cluster', { clusterId: this.clusterId }),
      },
      actors: {
        drain: fromPromise(async () => {
          await this.#connections.drain();
          this.#common.cluster.close();
          this.#logins.close();
          this.#own.close();
          await this.#cleaning.stop();
        }),
      },
    }) as typeof gatewayMachine;
  }

  async #contacted(failure: unknown): Promise<void> {
    const problem =
      failure === undefined
        ? await this.#common.capabilities.check(this.#image.hidden)
        : messageOf(failure);
    this.#actor.send(
      problem === undefined
        ? { type: 'cluster.reached' }
        : { type: 'cluster.failed', reason: problem },
    );
    for (const { connection, listenerName } of this.#early.splice(0))
      this.accept(connection, listenerName);
  }

  get #connectionsMax(): number {
    return this.settings.broker['max.connections'];
  }

  #partsOf({ principal: { login } }: RequestContext): UserParts | undefined {
    return login === undefined ? this.#own : this.#logins.partsOf(login);
  }

  #createServices(cluster: KnownCluster): ConnectionServices & Omit<FetchServices, 'relay'> {
    const { clock, random, cryptography, createTokenVerifier, logger } = this.#options;
    const image = this.#image;
    const { settings } = this;
    const common = { image, settings, clock, logger, access: new AccessGate(settings, image) };
    const security = securityPart.start({
      ...common,
      random,
      cryptography,
      createTokenVerifier,
      ...(settings.broker['odradek.gateway.forward.logins'] && {
        checkLogin: (login: ClientLogin) => this.#logins.check(login),
      }),
      accessControl: new GatewayAccess(common, cluster),
    });
    const quotas = quotasPart.start(common);
    this.#parts.push(security, quotas);
    return {
      ...common,
      ...security.services,
      ...quotas.services,
      nodeId: NODE_ID,
      apis: apiTable,
      budget: createRequestBudget(settings),
      fetchSessions: new FetchSessions(
        settings.broker['max.incremental.fetch.session.cache.slots'],
        clock,
        random,
      ),
      followed: new FollowedPartitions(clock),
      ownListeners: () => this.#listeners,
      replicas: { get: () => undefined },
    };
  }
}
