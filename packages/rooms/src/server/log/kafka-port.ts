/** Reaches a partition with Kafka's requests, whichever broker leads it. */
import type { Cluster } from '@odradek/client';
import { fetchApi, lookUpOffsets, prepareCodecs, produceApi } from '@odradek/client/internals';
import { ErrorCode, type RecordWithTexts } from '@odradek/protocol';
import { LeaderReplaced, type LeaderWatch } from './leader-watch.ts';
import { APPEND_TIMEOUT_MS, batchOf, errorAt, type FetchedData, type LogPort } from './log-port.ts';

const READ_COMMITTED = 1;
const ALL_REPLICAS = -1;
/** All partitions share the connections for reads that do not wait. */
const READS = 'room-reads';

export class KafkaPort implements LogPort {
  readonly cluster: Cluster;
  readonly topic: string;
  readonly partition: number;
  readonly #leaders: LeaderWatch;
  readonly #followLane: string;
  readonly #appendLane: string;
  #followedLeader: number | undefined;

  constructor(leaders: LeaderWatch, topic: string, partition: number) {
    const { cluster } = leaders;
    this.#leaders = leaders;
    this.cluster = cluster;
    this.topic = topic;
    this.partition = partition;
    this.#followLane = cluster.newLane('room-follow');
    this.#appendLane = cluster.newLane('room-append');
  }

  /** Whether `follow` would use the same connection as the last time, and so continues in the same log. */
  get isStillConnected(): boolean {
    const leader = this.cluster.leaderOf(this.topic, this.partition);
    return (
      leader !== undefined &&
      leader === this.#followedLeader &&
      this.cluster.connectionTo(leader, this.#followLane) !== undefined
    );
  }

  /** Fetches on a connection of its own, so that it holds up no other request. */
  async follow(offset: number, maxBytes: number, waitMs: number): Promise<FetchedData | undefined> {
    this.#followedLeader = this.#knownLeader() ?? (await this.#findLeader());
    return this.#fetch(this.#followedLeader, this.#followLane, offset, maxBytes, waitMs);
  }

  async read(offset: number, maxBytes: number): Promise<FetchedData | undefined> {
    const leader = this.#knownLeader() ?? (await this.#findLeader());
    return this.#fetch(leader, READS, offset, maxBytes, 0);
  }

  async offsetAt(end: 'start' | 'end'): Promise<number> {
    const wanted = {
      topic: this.topic,
      partition: this.partition,
      timestamp: end === 'end' ? -1 : -2,
    };
    const leader = this.#knownLeader() ?? (await this.#findLeader());
    const request = lookUpOffsets(this.cluster, [wanted], false);
    const [found] = (await this.#watched(leader, 0, request)).values();
    if (found === undefined) throw errorAt(this, ErrorCode.OFFSET_NOT_AVAILABLE);
    return found.offset;
  }

  async append(records: readonly RecordWithTexts[], sequence?: number): Promise<number> {
    const batch = batchOf(records, sequence, this.cluster.host.crc32c);
    const leader = this.#knownLeader() ?? (await this.#findLeader());
    const request = {
      transactionalId: null,
      acks: ALL_REPLICAS,
      timeoutMs: APPEND_TIMEOUT_MS,
      topicData: [{ name: this.topic, partitionData: [{ index: this.partition, records: batch }] }],
    };
    const { responses } = await this.#watched(
      leader,
      0,
      this.cluster.ask(leader, produceApi, request, { lane: this.#appendLane }),
      this.#appendLane,
    );
    const answer = responses[0]?.partitionResponses[0];
    const code = answer?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    const isFromLeader = code === ErrorCode.NONE || code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER;
    if (!isFromLeader) this.cluster.forgetLeaders(this.topic);
    // A fetch may still wait at a former leader that does not answer.
    else if (leader !== this.#followedLeader) this.stopFollowing();
    if (code !== ErrorCode.NONE) throw errorAt(this, code, answer?.errorMessage, batch.length);
    return answer!.baseOffset;
  }

  /** A `follow` that waits rejects. */
  stopFollowing(): void {
    this.cluster.closeLane(this.#followLane);
  }

  /** The next `append` opens a new connection. */
  reconnect(): void {
    this.cluster.closeLane(this.#appendLane);
  }

  async #fetch(
    leader: number,
    lane: string,
    fetchOffset: number,
    maxBytes: number,
    maxWaitMs: number,
  ): Promise<FetchedData | undefined> {
    const { topic, partition, cluster } = this;
    const currentLeaderEpoch = cluster.leader(topic, partition)?.epoch ?? -1;
    const partitions = [
      { partition, currentLeaderEpoch, fetchOffset, partitionMaxBytes: maxBytes },
    ];
    const request = {
      maxWaitMs,
      minBytes: 1,
      maxBytes,
      isolationLevel: READ_COMMITTED,
      topics: [{ topic, partitions }],
      forgottenTopicsData: [],
    };
    const response = await this.#watched(
      leader,
      maxWaitMs,
      cluster.ask(leader, fetchApi, request, { lane, extraMs: maxWaitMs }),
      lane === READS ? undefined : lane,
    );
    const data = response.responses[0]?.partitions[0];
    const code = response.errorCode || (data?.errorCode ?? ErrorCode.OFFSET_NOT_AVAILABLE);
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE) return undefined;
    if (code !== ErrorCode.NONE) {
      cluster.forgetLeaders(topic);
      throw errorAt(this, code);
    }
    await prepareCodecs(cluster, response);
    return data;
  }

  #knownLeader(): number | undefined {
    return this.cluster.leaderOf(this.topic, this.partition);
  }

  async #findLeader(): Promise<number> {
    const { errorCode } = await this.#leaders.describe(this.topic);
    const leader = this.#knownLeader();
    if (leader !== undefined) return leader;
    throw errorAt(this, errorCode || ErrorCode.LEADER_NOT_AVAILABLE);
  }

  /** `ownLane` is closed if the leader is replaced, because later requests would wait behind this one. */
  #watched<T>(leader: number, waitMs: number, request: Promise<T>, ownLane?: string): Promise<T> {
    return this.#leaders.watch(this, leader, waitMs, request).catch((error: unknown) => {
      if (!(error instanceof LeaderReplaced)) this.cluster.forgetLeaders(this.topic);
      else if (ownLane !== undefined) this.cluster.closeLane(ownLane);
      throw error;
    });
  }
}
