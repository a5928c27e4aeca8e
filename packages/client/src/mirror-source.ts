/**
 * A broker can keep a mirror: a local copy of a topic from another cluster (`@odradek/broker/mirror`). This file
 * contains the client with which the broker reads from that source cluster.
 */
import { ErrorCode, ZERO_UUID, fetchRequest, fetchResponse } from '@odradek/protocol';
import type {
  FetchResponse,
  Input,
  OffsetForLeaderEpochResponse,
  Uuid,
  offsetForLeaderEpochRequest,
} from '@odradek/protocol';
import { describeConfig } from './admin/configs.ts';
import { api, offsetForLeaderEpochApi } from './api.ts';
import { Cluster } from './cluster.ts';
import type { ClusterOptions } from './cluster.ts';
import { ClientError, ProtocolViolation, UnsupportedApi } from './errors.ts';
import type { ClientHost } from './host.ts';
import { listOffsets } from './list-offsets.ts';

/** From version 13 on, Fetch names topics by id. So a topic that was deleted and created again is recognised. */
const fetchByIdApi = /*@__PURE__*/ api(fetchRequest, fetchResponse);

/**
 * The names of separate connections for fetches (see `Cluster.newLane`). A fetch may wait for records. When a partition
 * is added, the mirror sends a new fetch before the last fetch is answered. On the same connection, the broker would
 * answer the new fetch only after the last one.
 */
const FETCH_CONNECTIONS = ['mirror', 'mirror-2', 'mirror-3'] as const;
const EARLIEST = -2;
const LATEST = -1;
/** A socket to a host that went offline stays open and silent, so responses must not take long. */
const REQUEST_TIMEOUT_MS = 10_000;

interface DescribedTopic {
  readonly name: string;
  readonly topicId: Uuid;
  readonly isInternal: boolean;
  readonly partitions: readonly { readonly leader: number; readonly leaderEpoch: number }[];
}

/** The source cluster of a mirror. It does not retry, because the mirror has its own pauses. */
export class ClusterSource {
  readonly #cluster: Cluster;
  /** Connections with a fetch that is not answered yet, as "name of leader". */
  readonly #busy = new Set<string>();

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
  }

  /**
   * Describes topics by name; null for all. Topics that do not exist are left out.
   *
   * @throws UnsupportedApi when the server does not report topic ids
   */
  async describe(names: readonly string[] | null): Promise<{
    readonly clusterId: string;
    readonly topics: readonly DescribedTopic[];
  }> {
    const { clusterId, topics } = await this.#cluster.metadata({ topics: names });
    if (clusterId === null)
      throw new ProtocolViolation('the server does not report its cluster id');
    return {
      clusterId,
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

  /** Fetches records from a leader. The broker holds the request for `request.maxWaitMs` while there are none. */
  async fetch(leader: number, request: Input<typeof fetchRequest>): Promise<FetchResponse> {
    const extraMs = request.maxWaitMs ?? 0;
    const connectionName =
      FETCH_CONNECTIONS.find((each) => !this.#busy.has(`${each} of ${leader}`)) ??
      FETCH_CONNECTIONS[0];
    const use = `${connectionName} of ${leader}`;
    this.#busy.add(use);
    try {
      return await this.#cluster.ask(leader, fetchByIdApi, request, {
        extraMs,
        lane: connectionName,
      });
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

  /** The configuration of a topic, defaults included. Empty if the server does not allow this client to see it. */
  async topicConfig(topic: string): Promise<ReadonlyMap<string, string>> {
    try {
      const entries = await describeConfig(this.#cluster, { topic }, null);
      return new Map(
        entries.flatMap(({ name, value }): [string, string][] =>
          value === null ? [] : [[name, value]],
        ),
      );
    } catch (error) {
      if (error instanceof ClientError && !error.retriable) return new Map();
      throw error;
    }
  }

  /** Closes the connections to the source. */
  close(): void {
    this.#cluster.close();
  }
}
