/**
 * The class `Mirror` copies topics from a source cluster to a broker. This file defines `MirrorSource`, the interface
 * through which it reads from that cluster. The interface needs only ordinary client requests, so the source cluster
 * can treat the broker like any other client.
 *
 * The program that creates a `Mirror` must pass it a `MirrorSource`. `@odradek/client/mirror-source` provides one that
 * uses Odradek's client library.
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
