/**
 * Looks up a partition's current leader, so that a response with an error such as NOT_LEADER_OR_FOLLOWER can name it
 * (KIP-951). The client can then contact the leader at once, without a Metadata request.
 */
import { ErrorCode, type LeaderEpoch, type NodeId, type Uuid } from '@odradek/protocol';
import type { PartitionAssignment } from '@odradek/replication';
import type { FetchServices } from '../services.ts';
import { addressOn, type BrokerAddress } from './addresses.ts';

export interface CurrentLeader {
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
}

/**
 * The broker that clients should contact for a partition. Usually this is the leader. But clients cannot connect to a
 * leader in a browser tab. Then the result is a broker that forwards their requests to the leader (cluster/relay.ts):
 * an available replica of the partition if there is one. All brokers choose the same broker.
 */
export const leaderForClients = (
  { image, nodeId }: Pick<FetchServices, 'image' | 'nodeId'>,
  { leader, replicas }: PartitionAssignment,
  partition: number,
): NodeId => {
  if (leader === nodeId || !image.hidden.has(leader)) return leader;
  const live = image.liveBrokers().map((it) => it.nodeId);
  return replicas.find((it) => live.includes(it)) ?? live[partition % live.length] ?? leader;
};

export const isWrongBroker = (errorCode: number | undefined): boolean =>
  errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || errorCode === ErrorCode.FENCED_LEADER_EPOCH;

/**
 * With `topicId` null the topic is found by name. Returns undefined when the partition does not exist. The broker calls
 * this only when it builds the response, because the leader can change while a produce request waits.
 */
export const currentLeader = (
  broker: FetchServices,
  topicId: Uuid | null,
  topicName: string,
  partition: number,
): CurrentLeader | undefined => {
  const { image } = broker;
  const topic = topicId === null ? image.topics.get(topicName) : image.topicsById.get(topicId);
  const known = topic?.partitions[partition];
  return (
    known && {
      leaderId: leaderForClients(broker, known, partition),
      leaderEpoch: known.leaderEpoch,
    }
  );
};

/** The addresses of the leaders for the client's listener. */
export const leaderEndpoints = (
  broker: FetchServices,
  listenerName: string,
  leaders: readonly (CurrentLeader | undefined)[],
): BrokerAddress[] => {
  const ids = new Set(leaders.flatMap((it) => (it === undefined ? [] : [it.leaderId])));
  return [...ids].flatMap((id) => addressOn(broker, id, listenerName) ?? []);
};
