/**
 * Represents a Kafka cluster in the client. A `Cluster` knows the brokers and the leaders of partitions, and sends each
 * request to the right broker. The code that speaks Kafka's protocol is passed in, so that a page can load it later.
 */
import type { Endpoint } from '@odradek/ports';
import { checkOptions, rejectBadOptions, type OptionTable } from '@odradek/ports/options';
import { ErrorCode } from '@odradek/protocol/basics';
import type { MetadataResponse } from '@odradek/protocol';
import { SASL_OPTIONS } from '../sasl/option-table.ts';
import type { Api, metadataApi } from './api.ts';
import type { BrokerConnection, Throttle } from './broker-connection.ts';
import type { TopicCreator } from '../bus/topic-settings.ts';
import { ConnectionPool } from './connection-pool.ts';
import type { ClusterStatus } from './connection-pool.ts';
import {
  AuthenticationFailed,
  BrokerError,
  NoBrokerReachable,
  asError,
  formatEndpoint,
  isRetriable,
} from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import { LeadersSeen } from './leaders-seen.ts';
import type { PartitionLeader, TopicMetadata } from './leaders-seen.ts';
import { RETRY_DEFAULT, RETRY_OPTIONS, withRetries } from '../errors/retry.ts';
import type { RetryPolicy } from '../errors/retry.ts';
import type { SaslOptions } from '../sasl/options.ts';

/** How a client finds its cluster, and how long it waits for answers. */
export interface ClusterOptions {
  /**
   * The first addresses to try, at least one. The client uses them until a broker has reported the addresses of all
   * brokers, and again when it can reach none of those. A load balancer's address is possible, too.
   */
  readonly bootstrap: readonly Endpoint[];
  /**
   * The name under which the client appears in the brokers' logs and metrics.
   *
   * @defaultValue 'odradek'
   */
  readonly clientId?: string;
  /**
   * How long the client waits for one response while no bytes get through, in milliseconds. After that it closes the
   * connection and rejects with `RequestTimedOut`. A slow transfer may take any time as long as it makes progress.
   * Some requests allow the broker to wait before it answers, for example for new records. For such
   * a request, the client adds the time that the broker may wait to this timeout.
   *
   * @defaultValue 30000
   */
  readonly requestTimeoutMs?: number;
  /** How often and how long a failed request is tried again. Missing fields are taken from `RETRY_DEFAULT`. */
  readonly retry?: Partial<RetryPolicy>;
  /**
   * The login at brokers whose listener requires SASL.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({
   *   brokers: '127.0.0.1:9092',
   *   sasl: { mechanism: 'scram-sha-256', username: 'alice', password: 'secret' },
   * });
   * ```
   */
  readonly sasl?: SaslOptions;
  /**
   * Receives errors that no call can reject with, such as the error of a listener, or `HandlersAbandoned`. By default
   * they are written to the console.
   */
  readonly onError?: (error: unknown) => void;
  /**
   * Called when a broker asks the client to wait, because it is over a quota. The client sends nothing on that
   * connection for `throttleTimeMs`. The time does not count towards `requestTimeoutMs` or `deliveryTimeoutMs`.
   */
  readonly onThrottle?: (throttle: Throttle) => void;
}

export const CLUSTER_OPTIONS: OptionTable<ClusterOptions> = {
  bootstrap: 'list',
  clientId: 'string',
  requestTimeoutMs: 'number',
  retry: RETRY_OPTIONS,
  sasl: SASL_OPTIONS,
  onError: 'function',
  onThrottle: 'function',
};

/** What to ask for with Metadata. */
export interface MetadataQuery {
  /** Names of topics. Null asks for all topics; an empty list asks for the brokers alone. */
  readonly topics: readonly string[] | null;
  /**
   * Whether the broker may create missing topics. For this, the broker's setting `auto.create.topics.enable` must be
   * on.
   *
   * @defaultValue false
   */
  readonly mayCreate?: boolean;
  /**
   * Whether the answer has each topic's `topicAuthorizedOperations`.
   *
   * @defaultValue false
   */
  readonly withRights?: boolean;
}

const METADATA_OPTIONS: OptionTable<MetadataQuery> = {
  topics: 'list',
  mayCreate: 'truthy',
  withRights: 'truthy',
};

const TOPIC_OPTIONS: OptionTable<NonNullable<Parameters<ClusterBase['topic']>[1]>> = {
  mayCreate: 'truthy',
  timeoutMs: 'numeric',
};

export interface AskOptions<Out = unknown> {
  /** How long the broker may hold the request on purpose, in milliseconds. It is added to `requestTimeoutMs`. */
  readonly extraMs?: number;
  /**
   * The name of a separate connection for this request, see `Cluster.newLane`. By default, requests to a broker share
   * one connection.
   */
  readonly lane?: string;
  /** Called with each response. Returns true if the broker sends another response to the same request. */
  readonly onPart?: (response: Out) => boolean;
}

const ASK_OPTIONS: OptionTable<AskOptions> = {
  extraMs: 'number',
  lane: 'string',
  onPart: 'function',
};

/** @internal */
export interface ClusterProtocol {
  readonly connect: typeof BrokerConnection.open;
  /** Only an open connection reads its fields. */
  readonly metadataApi: typeof metadataApi;
}

const MAIN_CONNECTION = 'main';
const REQUEST_TIMEOUT_MS = 30_000;

/** The members of `Cluster`. */
export class ClusterBase {
  readonly host: ClientHost;
  readonly retry: RetryPolicy;
  readonly requestTimeoutMs: number;
  /**
   * Whether brokers can be reached, and the last error, for a program that shows it: `getSnapshot()` and `subscribe()`.
   */
  readonly status: ClusterStatus;
  /** The leaders of partitions. Use `leader`, `leaderOf` and `forgetLeaders`. */
  readonly leadersSeen: LeadersSeen;
  /** Creates missing topics with the settings that the program has passed to the function `topic()`. */
  describedTopics?: TopicCreator;
  /** Whether a topic is a mirror: a local copy of a topic of another server. Only the broker may create such a copy. */
  readonly isMirrored?: (topic: string) => boolean;
  /** Passes an error to `onError`, in a microtask. */
  readonly report: (error: unknown) => void;
  /** When a slow transfer last made progress, on the monotonic clock. */
  readonly traffic: { slowMs: number } = { slowMs: -Infinity };
  readonly #bootstrap: readonly Endpoint[];
  readonly #connections: ConnectionPool;
  readonly #metadataApi: typeof metadataApi;
  #brokers: ReadonlyMap<number, Endpoint> = new Map();
  #controllerId = -1;
  #nextConnectionNumber = 1;
  /** The address of the broker that answered `askAny` last. */
  #lastAnswered: string | undefined;
  /**
   * The address of a broker whose metadata turned out to be wrong. It may be cut off from its cluster, so others are
   * asked first.
   */
  #doubted: string | undefined;

  /** @internal */
  constructor(host: ClientHost, options: ClusterOptions, protocol: ClusterProtocol) {
    checkOptions('Cluster', options, CLUSTER_OPTIONS);
    if (options.bootstrap.length === 0)
      throw new RangeError('name at least one broker in bootstrap');
    this.host = host;
    this.retry = { ...RETRY_DEFAULT, ...options.retry };
    this.requestTimeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    this.#bootstrap = options.bootstrap;
    this.#metadataApi = protocol.metadataApi;
    // Without either function the rejection is not handled, which every host shows.
    this.report = (error) => void Promise.reject(error).catch(options.onError ?? host.reportError);
    this.#connections = new ConnectionPool(host, protocol.connect, {
      clientId: options.clientId ?? 'odradek',
      requestTimeoutMs: this.requestTimeoutMs,
      sasl: options.sasl,
      traffic: this.traffic,
      onThrottle: (throttle) =>
        void Promise.resolve(throttle).then(options.onThrottle).catch(this.report),
    });
    this.leadersSeen = new LeadersSeen(this.retry.timeoutMs);
    this.status = this.#connections.status;
    this.status.report = this.report;
  }

  /** Whether `close` was called. */
  get isClosed(): boolean {
    return this.#connections.isClosed;
  }

  /**
   * Asks a broker for Metadata, and remembers the brokers and leaders that it reports. If a single topic has an error,
   * `metadata` does not reject. The error is in the `errorCode` of the topic. To wait for a topic, use `topic`.
   *
   * @throws NoBrokerReachable when no address can be reached. Each is tried once.
   */
  async metadata(query: MetadataQuery): Promise<MetadataResponse> {
    checkOptions('cluster.metadata', query, METADATA_OPTIONS);
    const { topics, mayCreate = false, withRights = false } = query;
    const failed = (mayCreate && topics && (await this.describedTopics?.create(topics))) || [];
    const response = await this.askAny(this.#metadataApi, {
      // The broker must not create a topic with its default settings that should have others.
      topics:
        topics &&
        topics.flatMap((name) => (failed.some((topic) => topic.name === name) ? [] : { name })),
      allowAutoTopicCreation: mayCreate,
      includeTopicAuthorizedOperations: withRights,
    });
    this.#brokers = new Map(
      response.brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]),
    );
    this.#controllerId = response.controllerId;
    const nowMs = this.host.clock.monotonicMs();
    const topicsSeen = response.topics.map((topic) => this.leadersSeen.update(topic, nowMs));
    if (topicsSeen.some((topic, index) => topic !== response.topics[index]))
      this.#doubted = this.#lastAnswered;
    return { ...response, topics: [...topicsSeen, ...failed] };
  }

  /**
   * Describes one topic. If the topic is still being created, or none of its partitions has a leader, the client
   * repeats the request. It does so for `timeoutMs` or `retry.timeoutMs`, whichever is shorter. The client waits for a
   * missing topic only if `mayCreate` is set.
   *
   * @throws BrokerError UNKNOWN_TOPIC_OR_PARTITION when there is no such topic.
   */
  topic(
    name: string,
    options: { readonly mayCreate?: boolean; readonly timeoutMs?: number } = {},
  ): Promise<TopicMetadata> {
    const rejected = rejectBadOptions('cluster.topic', options, TOPIC_OPTIONS);
    if (rejected !== undefined) return rejected;
    const policy = {
      ...this.retry,
      timeoutMs: Math.min(options.timeoutMs ?? Infinity, this.retry.timeoutMs),
    };
    return withRetries(this.host, policy, async () => {
      const { topics } = await this.metadata({ topics: [name], mayCreate: options.mayCreate });
      const topic = topics.find((candidate) => candidate.name === name);
      if (topic === undefined)
        throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, { topic: name });
      const { partitions } = topic;
      // If only some partitions have no leader, a program can use the others.
      const errorCode =
        topic.errorCode ||
        (partitions.some((each) => each.errorCode === 0) ? 0 : (partitions[0]?.errorCode ?? 0));
      if (errorCode === 0) return topic;
      // Kafka's table calls an unknown topic retriable, for clients that wait for it to appear. But a missing topic
      // appears only if it is being created.
      const isMissing =
        errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION &&
        options.mayCreate !== true &&
        !(this.leadersSeen.createdTopics.get(name)! > this.host.clock.monotonicMs());
      throw new BrokerError(errorCode, {
        topic: name,
        ...(isMissing && { retriable: false }),
      });
    });
  }

  /**
   * The node id of a partition's leader. Undefined if this client does not know the leader. Call `metadata` for the
   * topic then.
   */
  leaderOf(topic: string, partition: number): number | undefined {
    return this.leader(topic, partition)?.nodeId;
  }

  /** The same as `leaderOf`, with the leader epoch and the topic's id. */
  leader(topic: string, partition: number): PartitionLeader | undefined {
    const leader = this.leadersSeen.get(topic, partition);
    // A partition without a leader has the node id -1, which no broker has.
    return leader && this.#brokers.has(leader.nodeId) ? leader : undefined;
  }

  /** Whether the partition has no leader, as far as this client knows. */
  isOffline(topic: string, partition: number): boolean {
    return this.leadersSeen.get(topic, partition)?.nodeId === -1;
  }

  /**
   * Remembers the new leader of a partition. A broker that no longer leads a partition can name the new leader in its
   * response (KIP-951). Passing that leader to this method saves a Metadata request.
   *
   * Returns true if the client now knows a leader whose epoch is greater than `askedEpoch`. Otherwise, call `metadata`
   * to find the leader.
   *
   * @param endpoints - the addresses of brokers in the same response
   * @param askedEpoch - the leader epoch that the client knew when it sent the request. By default, this is the epoch
   * that the client knows now.
   */
  learnLeader(
    topic: string,
    partition: number,
    { leaderId, leaderEpoch }: { readonly leaderId: number; readonly leaderEpoch: number },
    endpoints: readonly { readonly nodeId: number; readonly host: string; readonly port: number }[],
    askedEpoch = this.leadersSeen.get(topic, partition)?.epoch ?? -1,
  ): boolean {
    if (this.leadersSeen.learn(topic, partition, leaderId, leaderEpoch))
      for (const { nodeId, host, port } of endpoints) this.learnBroker(nodeId, { host, port });
    const leader = this.leader(topic, partition);
    return leader !== undefined && leader.epoch > askedEpoch;
  }

  /**
   * Checks whether the leader that a broker has named in a response is out of date. Pass the `leaderEpoch` from that
   * response. Returns true if this client already knows a leader with a later epoch.
   */
  knowsNewerLeader(
    topic: string,
    partition: number,
    { leaderEpoch }: { readonly leaderEpoch: number },
  ): boolean {
    return leaderEpoch >= 0 && (this.leadersSeen.get(topic, partition)?.epoch ?? -1) > leaderEpoch;
  }

  /** Forgets the leaders of a topic, after a request has shown that they are wrong. `metadata` asks for them again. */
  forgetLeaders(topic: string): void {
    this.leadersSeen.forget(topic);
    this.#doubted = this.#lastAnswered;
  }

  /** The address of a broker as "host:port", for the texts of errors. */
  addressOf(nodeId: number): string {
    const endpoint = this.#brokers.get(nodeId);
    return endpoint === undefined ? `broker ${nodeId}` : formatEndpoint(endpoint);
  }

  /** The node ids of the brokers in the last Metadata response, and of those that `learnBroker` has added since. */
  get nodeIds(): readonly number[] {
    return [...this.#brokers.keys()];
  }

  /** Adds a broker that a response other than Metadata names, such as a group's coordinator. */
  learnBroker(nodeId: number, endpoint: Endpoint): void {
    this.#brokers = new Map([...this.#brokers, [nodeId, endpoint]]);
  }

  /**
   * Sends a request to one broker and resolves with its response. The caller must check the error codes in the
   * response.
   *
   * @throws NoBrokerReachable when the client does not know the broker
   * @throws ConnectionLost, RequestTimedOut, UnsupportedApi, ClientClosed
   */
  async ask<In, Out>(
    nodeId: number,
    api: Api<In, Out>,
    body: NoInfer<In>,
    options: AskOptions<NoInfer<Out>> = {},
  ): Promise<Out> {
    checkOptions('cluster.ask', options, ASK_OPTIONS);
    const { extraMs = 0, lane: name = MAIN_CONNECTION, onPart } = options;
    const connection = this.connectionTo(nodeId, name) ?? (await this.connect(nodeId, name));
    return connection.request(api, body, this.requestTimeoutMs + extraMs, onPart);
  }

  /**
   * Returns the open connection to a broker, or undefined if there is none. Unlike `connect`, this method is
   * synchronous, so you can get the connection and send several requests with no `await` in between. The requests are
   * sent in the order of your calls. `name` selects a separate connection (see `newLane`).
   */
  connectionTo(nodeId: number, name: string = MAIN_CONNECTION): BrokerConnection | undefined {
    const endpoint = this.#brokers.get(nodeId);
    return endpoint && this.#connections.find(endpoint, name);
  }

  /** Resolves with a connection to a broker, which it opens if necessary. `name` is as in `connectionTo`. */
  async connect(nodeId: number, name: string = MAIN_CONNECTION): Promise<BrokerConnection> {
    const endpoint = this.#brokers.get(nodeId);
    if (endpoint === undefined)
      throw new NoBrokerReachable(`broker ${nodeId} is not in the cluster`);
    return this.#connections.open(endpoint, name);
  }

  /**
   * Sends a request to the controller. If another broker is the controller now, the response has the error
   * NOT_CONTROLLER. Call `forgetController` then, and try again.
   */
  async askController<In, Out>(api: Api<In, Out>, body: NoInfer<In>): Promise<Out> {
    if (!this.#brokers.has(this.#controllerId)) await this.metadata({ topics: [] });
    return this.#brokers.has(this.#controllerId)
      ? this.ask(this.#controllerId, api, body)
      : this.askAny(api, body);
  }

  /** The next `askController` looks for the controller first. */
  forgetController(): void {
    this.#controllerId = -1;
  }

  /**
   * Sends a request to the first broker that can be reached. Known brokers are tried before the bootstrap addresses,
   * and addresses that failed lately come last. Each address is tried once. `name` is as in `connectionTo`.
   *
   * @throws NoBrokerReachable with the reason for each address.
   * @throws AuthenticationFailed when a broker rejects the login
   */
  async askAny<In, Out>(
    api: Api<In, Out>,
    body: NoInfer<In>,
    name: string = MAIN_CONNECTION,
  ): Promise<Out> {
    const failures: { readonly address: string; readonly error: unknown }[] = [];
    const endpoints = [...this.#brokers.values(), ...this.#bootstrap];
    for (const endpoint of this.#connections.inOrder(endpoints, this.#doubted)) {
      const address = formatEndpoint(endpoint);
      let connection: BrokerConnection;
      try {
        connection = await this.#connections.open(endpoint, name);
      } catch (error) {
        // All brokers have the same users, so another one would reject the login, too.
        if (this.isClosed || error instanceof AuthenticationFailed) throw error;
        failures.push({ address, error });
        continue;
      }
      const answer = await connection.request(api, body);
      this.#lastAnswered = address;
      return answer;
    }
    const reasons = failures.map(({ address, error }) => `${address} (${asError(error).message})`);
    const reason = [...new Set(reasons)].join(', ');
    this.status.send('brokers.unreachable', { lastError: reason });
    throw new NoBrokerReachable(`no broker can be reached: ${reason}`, {
      cause: failures[0]?.error,
      retriable: failures.some(({ error }) => isRetriable(error)),
    });
  }

  /**
   * Returns a unique name for a separate set of connections to the brokers. A request uses these connections only if
   * you pass the name as its option `lane`.
   *
   * A broker answers the requests of a connection in order. So a request that the broker may hold (a fetch that waits
   * for records, a join that waits for other members) delays all requests behind it on the same connection. Send such
   * requests with a `lane`. Call `closeLane` when you no longer need the connections.
   *
   * @param purpose - the beginning of the name
   */
  newLane(purpose: string): string {
    return `${purpose}-${this.#nextConnectionNumber++}`;
  }

  /**
   * Closes the set of connections that has this name (see `newLane`). Requests that are still waiting for a response
   * on these connections reject with `ClientClosed`.
   */
  closeLane(name: string): void {
    this.#connections.closeNamed(name);
  }

  /** Closes all connections. Requests that wait for a response, and all later ones, reject with `ClientClosed`. */
  close(): void {
    this.#connections.close();
  }
}
