/**
 * A gateway forwards client requests to a Kafka cluster. This module fetches records for the gateway from the partition
 * leaders of that cluster.
 */
import {
  ErrorCode,
  ZERO_UUID,
  fetchRequest,
  fetchResponse,
  type Body,
  type Uuid,
} from '@odradek/protocol';
import type { PartitionAssignment } from '@odradek/replication';
import { LEADER_ERRORS } from '../answer-errors.ts';
import type { KnownCluster } from '../known-cluster.ts';
import type { Upstream, UpstreamApi } from '../upstream.ts';

export type Isolation = 'readCommitted' | 'readUncommitted';

export interface WantedRecords {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly fetchOffset: number;
  /** The leader epoch of the record before `fetchOffset`; -1 if the log need not be checked. */
  readonly lastFetchedEpoch: number;
  readonly maxBytes: number;
}

export interface FetchWait {
  readonly connectionName: string;
  readonly maxWaitMs: number;
}

export type FetchedPartition = Body<
  typeof fetchResponse
>['responses'][number]['partitions'][number];

const FETCH: UpstreamApi = { request: fetchRequest, response: fetchResponse, version: 16 };
/** The maximum size of a response. If the first batch is larger, the leader returns this batch nevertheless. */
const RESPONSE_BYTES_MAX = 8 * 1024 * 1024;

export class ClusterReader {
  readonly cluster: KnownCluster;
  readonly #upstream: Upstream;

  constructor(cluster: KnownCluster, upstream: Upstream) {
    this.cluster = cluster;
    this.#upstream = upstream;
  }

  leaderOf(topicId: Uuid, partition: number): PartitionAssignment | undefined {
    return this.cluster.image.topicsById.get(topicId)?.partitions[partition];
  }

  /**
   * Fetches partitions that have the same leader. The result has the same order. Rejects with a PeerError if there is
   * no response.
   */
  async fetch(
    leader: PartitionAssignment['leader'],
    wanted: readonly WantedRecords[],
    isolation: Isolation,
    { connectionName, maxWaitMs }: FetchWait,
  ): Promise<readonly FetchedPartition[]> {
    const topics = new Map<Uuid, { topic: string; topicId: Uuid; partitions: object[] }>();
    for (const { topic, topicId, partition, ...each } of wanted) {
      const known = topics.get(topicId) ?? { topic, topicId, partitions: [] };
      topics.set(topicId, known);
      known.partitions.push({
        partition,
        currentLeaderEpoch: each.leaderEpoch,
        fetchOffset: each.fetchOffset,
        lastFetchedEpoch: each.lastFetchedEpoch,
        partitionMaxBytes: each.maxBytes,
      });
    }
    const body = {
      maxWaitMs,
      minBytes: 1,
      maxBytes: RESPONSE_BYTES_MAX,
      isolationLevel: isolation === 'readCommitted' ? 1 : 0,
      topics: [...topics.values()],
      forgottenTopicsData: [],
    };
    const response = (await this.#upstream.ask(leader, FETCH, body, {
      connectionName,
      holdMs: maxWaitMs,
    })) as Body<typeof fetchResponse>;
    // Older versions name topics by name. No name has the character that begins an id here.
    const answers = new Map<string, FetchedPartition>();
    for (const { topic, topicId, partitions } of response.responses)
      for (const it of partitions)
        answers.set(`${topicId === ZERO_UUID ? topic : `#${topicId}`}/${it.partitionIndex}`, it);
    return wanted.map(({ topic, topicId, partition }) => {
      const it = answers.get(`#${topicId}/${partition}`) ?? answers.get(`${topic}/${partition}`);
      const answer = it ?? { ...NOTHING, errorCode: response.errorCode || NOTHING.errorCode };
      if (LEADER_ERRORS.has(answer.errorCode)) this.cluster.outdated();
      return answer;
    });
  }
}

/** Stands for a partition that is missing in a response. */
const NOTHING = {
  errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  abortedTransactions: null,
  records: null,
} as unknown as FetchedPartition;
