/** Moves partitions to other brokers, elects partition leaders, and removes brokers from the cluster. */
import { ErrorCode } from '@odradek/protocol';
import type { Cluster } from '../cluster/cluster.ts';
import { comparePartitions } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import {
  alterPartitionReassignmentsApi,
  electLeadersApi,
  listPartitionReassignmentsApi,
  unregisterBrokerApi,
} from './admin-api.ts';
import { ADMIN_TIMEOUT_MS, asController, check, missing } from './asking.ts';

/** The brokers to which a partition is moved. */
export interface Reassignment extends TopicPartition {
  /** Node ids; the first one is the preferred leader. Null cancels a move. */
  readonly replicas: readonly number[] | null;
}

/** A move of a partition that is in progress. */
export interface OngoingReassignment extends TopicPartition {
  /** All present replicas, the old and the new ones. */
  readonly replicas: readonly number[];
  readonly addingReplicas: readonly number[];
  readonly removingReplicas: readonly number[];
}

/**
 * 'preferred' elects the first replica if it is in sync. 'unclean' elects any replica of a partition without a leader,
 * which may lose records.
 */
export type ElectionType = 'preferred' | 'unclean';

/** The result of an election. */
export interface ElectionResult extends TopicPartition {
  /** 0 when a leader was elected; ELECTION_NOT_NEEDED when the right broker leads already. */
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

const ELECTION_TYPES = { preferred: 0, unclean: 1 } as const;

export const alterReassignments = (
  cluster: Cluster,
  reassignments: readonly Reassignment[],
): Promise<void> =>
  asController(cluster, async () => {
    const names = [...new Set(reassignments.map(({ topic }) => topic))];
    const answer = await cluster.askController(alterPartitionReassignmentsApi, {
      timeoutMs: ADMIN_TIMEOUT_MS,
      topics: names.map((name) => ({
        name,
        partitions: reassignments
          .filter(({ topic }) => topic === name)
          .map(({ partition: partitionIndex, replicas }) => ({ partitionIndex, replicas })),
      })),
    });
    check(answer.errorCode, { api: 'AlterPartitionReassignments', detail: answer.errorMessage });
    for (const { name, partitions } of answer.responses)
      for (const { partitionIndex, errorCode, errorMessage } of partitions)
        check(errorCode, {
          topic: name,
          partition: partitionIndex,
          detail: errorMessage,
          ...missing(errorCode),
        });
  });

export const listReassignments = (cluster: Cluster): Promise<readonly OngoingReassignment[]> =>
  asController(cluster, async () => {
    const answer = await cluster.askController(listPartitionReassignmentsApi, {
      timeoutMs: ADMIN_TIMEOUT_MS,
      topics: null,
    });
    check(answer.errorCode, { api: 'ListPartitionReassignments', detail: answer.errorMessage });
    return answer.topics
      .flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, ...replicas }) => ({
          topic,
          partition,
          ...replicas,
        })),
      )
      .sort(comparePartitions);
  });

export const electLeaders = (
  cluster: Cluster,
  type: ElectionType,
  partitions: readonly TopicPartition[] | null,
): Promise<readonly ElectionResult[]> =>
  asController(cluster, async () => {
    const names = [...new Set(partitions?.map(({ topic }) => topic))];
    const answer = await cluster.askController(electLeadersApi, {
      electionType: ELECTION_TYPES[type],
      topicPartitions:
        partitions &&
        names.map((name) => ({
          topic: name,
          partitions: partitions
            .filter(({ topic }) => topic === name)
            .map(({ partition }) => partition),
        })),
      timeoutMs: ADMIN_TIMEOUT_MS,
    });
    check(answer.errorCode, { api: 'ElectLeaders' });
    const results = answer.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      partitionResult.map(({ partitionId: partition, errorCode, errorMessage }) => ({
        topic,
        partition,
        errorCode,
        errorMessage,
      })),
    );
    for (const { topic, errorCode } of results)
      if (errorCode === ErrorCode.NONE) cluster.forgetLeaders(topic);
    return results.sort(comparePartitions);
  });

export const unregisterBroker = (cluster: Cluster, nodeId: number): Promise<void> =>
  asController(cluster, async () => {
    const { errorCode, errorMessage } = await cluster.askController(unregisterBrokerApi, {
      brokerId: nodeId,
    });
    check(errorCode, { api: `UnregisterBroker of ${nodeId}`, detail: errorMessage });
  });
