/**
 * A broker can mirror topics, that is, copy them from a source cluster. This file defines the interface through which
 * the class `Mirror` reads from that cluster. `Mirror` sends only ordinary client requests, so the source cluster can
 * treat the broker like any other client.
 *
 * `@odradek/client/mirror-source` implements the interface with Odradek's client library. The program that runs the
 * broker passes this implementation to `Mirror`.
 */
import type { FetchResponse, OffsetForLeaderEpochResponse, Uuid } from '@odradek/protocol';
import type { LeaderLink } from '@odradek/replication';

export interface SourceTopic {
  readonly name: string;
  readonly topicId: Uuid;
  readonly isInternal: boolean;
  /** By partition index, without gaps. */
  readonly partitions: readonly SourcePartition[];
}

export interface SourcePartition {
  /** -1 when the partition has no leader. */
  readonly leader: number;
  readonly leaderEpoch: number;
}

export interface SourceCluster {
  readonly clusterId: string;
  readonly topics: readonly SourceTopic[];
}

/** All methods reject when there is no response. */
export interface MirrorSource {
  /** `null` requests all topics. Topics that do not exist are left out of the result. */
  describe(topics: readonly string[] | null): Promise<SourceCluster>;
  fetch(leader: number, request: Parameters<LeaderLink['fetch']>[0]): Promise<FetchResponse>;
  offsetsForLeaderEpoch(
    leader: number,
    request: Parameters<LeaderLink['offsetsForLeaderEpoch']>[0],
  ): Promise<OffsetForLeaderEpochResponse>;
  /**
   * The offset of the first record with this timestamp or a later one, or of the start or end of the log. If no
   * record is late enough, the result is the end of the log.
   */
  offsetAt(topic: string, partition: number, at: number | 'earliest' | 'latest'): Promise<number>;
  /** The effective configuration of the topic. */
  topicConfig(topic: string): Promise<ReadonlyMap<string, string>>;
  close(): void;
}
