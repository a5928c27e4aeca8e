/**
 * Decides how a partition's metadata changes when the log of a replica fails or becomes available again. Brokers report
 * both events with AssignReplicasToDirs (KIP-858), and use the request's directory id to encode the state of the log:
 *
 * - `LOST_DIRECTORY`: the log has failed or is damaged. The replica leaves the ISR and cannot lead.
 * - `REOPENED_DIRECTORY`: the log is open again, and still has its records.
 * - The broker's own directory id: the replica has started over with an empty log, and has to catch up.
 */
import {
  ErrorCode,
  nodeId,
  type AssignReplicasToDirsRequest,
  type AssignReplicasToDirsResponse,
  type NodeId,
  type Uuid,
} from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import { offlineOf, type PartitionAssignment } from '@odradek/replication';
import type { MetadataImage } from '../../../metadata/image.ts';
import { electionIn, partitionOp } from '../../../controller/broker-changes.ts';
import { checkBrokerEpoch } from './broker-lifecycle.ts';
import { decided, type Decision } from '../../../controller/outcome.ts';
import { changePartition, type PartitionUpdate } from '../../../controller/partition-change.ts';
import type { TopicPolicy } from '../../../controller/topic-policy.ts';

/** Kafka's DirectoryId.LOST. */
export const LOST_DIRECTORY = '00000000000000000000000000000002' as Uuid;

/** One of the hundred ids that Kafka reserves. Kafka does not use it. */
export const REOPENED_DIRECTORY = '00000000000000000000000000000063' as Uuid;

export interface AssignedReplicas {
  readonly ops: readonly TreeOp[];
  /** The response, to be sent when the operations are committed. */
  readonly response: AssignReplicasToDirsResponse;
}

export const decideDirectories = (
  request: AssignReplicasToDirsRequest,
  image: MetadataImage,
  policy: TopicPolicy,
): Decision<AssignedReplicas> => {
  const asker = nodeId(request.brokerId);
  const checked = checkBrokerEpoch(image, asker, request.brokerEpoch);
  if (!checked.ok) return checked;
  const ops: TreeOp[] = [];
  const assignOne = (directory: Uuid, topicId: Uuid, partition: number): ErrorCode => {
    const topic = image.topicsById.get(topicId);
    if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    const known = topic.partitions[partition];
    if (known === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (!known.replicas.includes(asker)) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const isEmpty = directory === checked.value.incarnation;
    // A broker has one directory. Any other id belongs to an earlier registration.
    if (!isEmpty && directory !== LOST_DIRECTORY && directory !== REOPENED_DIRECTORY)
      return ErrorCode.INVALID_REQUEST;
    const update =
      directory === LOST_DIRECTORY ? lostUpdate(known, asker) : foundUpdate(known, asker, isEmpty);
    const election = policy.isUncleanElectionEnabled(topic.name) ? 'unclean' : 'online';
    const next =
      update &&
      changePartition(known, { election, ...update }, electionIn(image, policy, topic.name));
    if (next !== null) ops.push(partitionOp(topic.name, partition, next));
    return ErrorCode.NONE;
  };
  const directories = request.directories.map(({ id, topics }) => ({
    id,
    topics: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: assignOne(id, topicId, partitionIndex),
      })),
    })),
  }));
  return decided({
    ops,
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, directories },
  });
};

/** Null if the metadata already contains the report. */
const lostUpdate = (known: PartitionAssignment, replica: NodeId): PartitionUpdate | null =>
  offlineOf(known).includes(replica) ? null : { offlineReplica: replica, uncleanReplica: replica };

/** Begins a new leader epoch, so that the leader ignores fetch requests that the replica sent for its old log. */
const foundUpdate = (
  known: PartitionAssignment,
  replica: NodeId,
  isEmpty: boolean,
): PartitionUpdate | null =>
  offlineOf(known).includes(replica)
    ? { onlineReplica: replica, ...(isEmpty && { emptyReplica: replica }), isNewEpoch: true }
    : null;
