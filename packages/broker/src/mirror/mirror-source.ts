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
  /** Topics that were requested by name, and that the source does not show to this client. */
  readonly refused?: readonly { readonly name: string; readonly reason: string }[];
}

export interface SourceFetch extends FetchResponse {
  /**
   * Two responses of a leader have the same value only if the leader has not been restarted between them. Without it, a
   * mirror notices a restart only by a request that fails.
   */
  readonly continuity?: string;
}

/** All methods reject when there is no response. If the login fails, the error has the name `AuthenticationFailed`. */
export interface MirrorSource {
  /** `null` requests all topics. Topics that do not exist are left out of the result. */
  describe(topics: readonly string[] | null): Promise<SourceCluster>;
  /** Calls `onConnecting` if the request needs a new connection. */
  fetch(
    leader: number,
    request: Parameters<LeaderLink['fetch']>[0],
    onConnecting?: () => void,
  ): Promise<SourceFetch>;
  offsetsForLeaderEpoch(
    leader: number,
    request: Parameters<LeaderLink['offsetsForLeaderEpoch']>[0],
  ): Promise<OffsetForLeaderEpochResponse>;
  /**
   * The offset of the first record with this timestamp or a later one, or of the start or end of the log. If no
   * record is late enough, the result is the end of the log.
   */
  offsetAt(topic: string, partition: number, at: number | 'earliest' | 'latest'): Promise<number>;
  /** The effective values of these settings of the topic. Empty if the source does not show them to this client. */
  topicConfig(topic: string, keys: readonly string[]): Promise<ReadonlyMap<string, string>>;
  /** The time on the source's clock. Undefined if the source does not tell it. */
  wallTimeMs?(): Promise<number | undefined>;
  close(): void;
}
