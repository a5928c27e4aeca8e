/**
 * A broker can keep a mirror: a local copy of a topic from another cluster (`@odradek/broker/mirror`). This file
 * contains the client with which the broker reads from that source cluster.
 */
import {
  ErrorCode,
  ZERO_UUID,
  describeConfigsRequest,
  describeConfigsResponse,
  fetchRequest,
  fetchResponse,
  isRetriableCode,
} from '@odradek/protocol';
import type {
  FetchResponse,
  Input,
  OffsetForLeaderEpochResponse,
  Uuid,
  offsetForLeaderEpochRequest,
} from '@odradek/protocol';
import { CLIENT_SOFTWARE, api, apiVersionsApi, offsetForLeaderEpochApi } from '../cluster/api.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { ClusterOptions } from '../cluster/cluster.ts';
import { ProtocolViolation, RequestTimedOut, UnsupportedApi, check } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import { listOffsets } from '../cluster/list-offsets.ts';
import { AllTopics } from './all-topics.ts';

/** From version 13 on, Fetch names topics by id. So a topic that was deleted and created again is recognised. */
const fetchByIdApi = /*@__PURE__*/ api(fetchRequest, fetchResponse);
const describeConfigsApi = /*@__PURE__*/ api(describeConfigsRequest, describeConfigsResponse);

/**
 * The names of separate connections for fetches (see `Cluster.newLane`). A fetch may wait for records. When a partition
 * is added, the mirror sends a new fetch before the last fetch is answered. On the same connection, the broker would
 * answer the new fetch only after the last one.
 */
const FETCH_CONNECTIONS = ['mirror', 'mirror-2', 'mirror-3'] as const;
/** Kafka's code for the configuration of a topic. */
const TOPIC_RESOURCE = 2;
const EARLIEST = -2;
const LATEST = -1;
/** A socket to a host that went offline stays open and silent, so silence must not last long. */
const REQUEST_TIMEOUT_MS = 10_000;
const ADDED_WAIT_MS_MAX = 500;
/**
 * Some servers and proxies send a large response as one WebSocket message, whose progress cannot be seen. So each fetch
 * that times out doubles the timeout of the next ones, up to this factor. After some fast fetches it is normal again.
 */
const PATIENCE_MAX = 8;
const FAST_FETCHES_MIN = 8;

interface DescribedTopic {
  readonly name: string;
  readonly topicId: Uuid;
  readonly isInternal: boolean;
  readonly partitions: readonly { readonly leader: number; readonly leaderEpoch: number }[];
}

/** The source cluster of a mirror. It does not retry, because the mirror has its own pauses. */
export class ClusterSource {
  readonly #cluster: Cluster;
  readonly #allTopics: AllTopics;
  /** Connections with a fetch that is not answered yet, as "name of leader". */
  readonly #busy = new Set<string>();
  #patience = 1;
  #fastFetches = 0;
  readonly #usedConnections = new WeakSet<BrokerConnection>();
  /** The number of connections for fetches that were opened so far, by leader. */
  readonly #openings = new Map<number, number>();

  /** @param open - creates the client for the source. Pass it if the client needs other options, such as a login. */
  constructor(
    host: ClientHost,
    { bootstrap }: Pick<ClusterOptions, 'bootstrap'>,
    open = (options: ClusterOptions): Cluster => new Cluster(host, options),
  ) {
    this.#cluster = open({
      bootstrap,
      clientId: 'mirror',
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      retry: { timeoutMs: 0 },
    });
    this.#allTopics = new AllTopics(this.#cluster);
  }

  /**
   * Describes topics by name; null for all. Topics that do not exist are left out. Those that this client may not
   * see are in `refused`.
   *
   * @throws UnsupportedApi when the server does not report topic ids
   */
  async describe(names: readonly string[] | null): Promise<{
    readonly clusterId: string;
    readonly topics: readonly DescribedTopic[];
    readonly refused: readonly { readonly name: string; readonly reason: string }[];
  }> {
    const { clusterId, topics } = await (names === null
      ? this.#allTopics.metadata()
      : this.#cluster.metadata({ topics: names }));
    if (clusterId === null)
      throw new ProtocolViolation('the server does not report its cluster id');
    return {
      clusterId,
      refused: topics.flatMap(({ errorCode, name }) =>
        errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED && name !== null
          ? { name, reason: 'this user has no right to see the topic (TOPIC_AUTHORIZATION_FAILED)' }
          : [],
      ),
      topics: topics.flatMap(({ errorCode, name, topicId, isInternal, partitions }) => {
        if (errorCode !== ErrorCode.NONE || name === null) return [];
        if (topicId === ZERO_UUID)
          throw new UnsupportedApi(
            'the server has no topic ids: it must be Apache Kafka 2.8 or newer',
          );
        const inOrder = [...partitions].sort((a, b) => a.partitionIndex - b.partitionIndex);
        return {
          name,
          topicId,
          isInternal,
          partitions: inOrder.map(({ leaderId, leaderEpoch }) => ({
            leader: leaderId,
            leaderEpoch,
          })),
        };
      }),
    };
  }

  /**
   * Fetches records from a leader. The broker holds the request for `request.maxWaitMs` while there are none.
   * `continuity` changes with each new connection to the leader, and when a gateway loses one of its own.
   * `onConnecting` is called if the request needs a new connection.
   */
  async fetch(
    leader: number,
    request: Input<typeof fetchRequest>,
    onConnecting?: () => void,
  ): Promise<FetchResponse & { readonly continuity: string }> {
    const cluster = this.#cluster;
    const { clock } = cluster.host;
    const { maxWaitMs = 0 } = request;
    const patienceMs = cluster.requestTimeoutMs * this.#patience;
    // The long wait of an idle mirror must not delay the discovery of a dead connection.
    const timeoutMs =
      Math.max(patienceMs, maxWaitMs + patienceMs / 2) + Math.min(maxWaitMs, ADDED_WAIT_MS_MAX);
    const connectionName =
      FETCH_CONNECTIONS.find((each) => !this.#busy.has(`${each} of ${leader}`)) ??
      FETCH_CONNECTIONS[0];
    const use = `${connectionName} of ${leader}`;
    this.#busy.add(use);
    try {
      if (cluster.connectionTo(leader, connectionName) === undefined) onConnecting?.();
      const connection = await cluster.connect(leader, connectionName);
      const isNew = !this.#usedConnections.has(connection);
      const openings = (this.#openings.get(leader) ?? 0) + Number(isNew);
      this.#usedConnections.add(connection);
      this.#openings.set(leader, openings);
      const asked = { ...request, wantsContact: true };
      const askedMs = clock.monotonicMs();
      const response = await connection
        .request(fetchByIdApi, asked, timeoutMs)
        .catch((error: unknown) => {
          this.#fastFetches = 0;
          if (error instanceof RequestTimedOut)
            this.#patience = Math.min(PATIENCE_MAX, this.#patience * 2);
          throw error;
        });
      const isFast = clock.monotonicMs() - askedMs < cluster.requestTimeoutMs;
      this.#fastFetches = isFast ? this.#fastFetches + 1 : 0;
      if (this.#fastFetches >= FAST_FETCHES_MIN) this.#patience = 1;
      return { ...response, continuity: `${openings}/${response.clusterContact}` };
    } finally {
      this.#busy.delete(use);
    }
  }

  /** Asks a leader where epochs end in its log. */
  offsetsForLeaderEpoch(
    leader: number,
    request: Input<typeof offsetForLeaderEpochRequest>,
  ): Promise<OffsetForLeaderEpochResponse> {
    return this.#cluster.ask(leader, offsetForLeaderEpochApi, request);
  }

  /**
   * The offset of the first record at or after a time, or of the start or end of the log. If no record is that recent,
   * the result is the end of the log.
   */
  async offsetAt(
    topic: string,
    partition: number,
    at: number | 'earliest' | 'latest',
  ): Promise<number> {
    const asked = async (timestamp: number): Promise<number> =>
      (await listOffsets(this.#cluster, topic, [partition], timestamp)).get(partition) ?? -1;
    const found = await asked(at === 'earliest' ? EARLIEST : at === 'latest' ? LATEST : at);
    return found >= 0 ? found : asked(LATEST);
  }

  /**
   * These settings of a topic, or all, defaults included. Empty if the server does not allow this client to see them.
   */
  async topicConfig(
    topic: string,
    keys: readonly string[] | null = null,
  ): Promise<ReadonlyMap<string, string>> {
    const { results } = await this.#cluster
      .askAny(describeConfigsApi, {
        resources: [{ resourceType: TOPIC_RESOURCE, resourceName: topic, configurationKeys: keys }],
        includeSynonyms: false,
        includeDocumentation: false,
      })
      .catch((error: unknown) => {
        if (error instanceof UnsupportedApi) return { results: [] };
        throw error;
      });
    const { errorCode = ErrorCode.NONE, configs = [] } = results[0] ?? {};
    if (isRetriableCode(errorCode)) check(errorCode, { topic });
    return new Map(
      configs.flatMap(({ name, value }): [string, string][] =>
        value === null ? [] : [[name, value]],
      ),
    );
  }

  /** The time on the server's clock. Undefined from Apache Kafka, unless it is behind Odradek's gateway. */
  async wallTimeMs(): Promise<number | undefined> {
    const { wallTimeMs } = await this.#cluster.askAny(apiVersionsApi, {
      ...CLIENT_SOFTWARE,
      wantsTime: true,
    });
    return wallTimeMs < 0 ? undefined : wallTimeMs;
  }

  /** Closes the connections to the source. */
  close(): void {
    this.#cluster.close();
  }
}
