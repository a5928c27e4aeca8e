/** Admin operations on the metadata quorum: describing its state, and adding and removing voters. */
import type { Uuid } from '@odradek/protocol';
import { UnsupportedApi } from '../errors/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { addRaftVoterApi, describeQuorumApi, removeRaftVoterApi } from './admin-api.ts';
import { ADMIN_TIMEOUT_MS, asController, check } from './asking.ts';

/** The metadata quorum. */
export interface QuorumInfo {
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly highWatermark: number;
  readonly members: readonly QuorumMember[];
}

/** A node that has the metadata log. */
export interface QuorumMember {
  readonly nodeId: number;
  /** The id of the node's metadata directory; zeros from brokers that do not report it. */
  readonly directoryId: Uuid;
  readonly role: 'leader' | 'voter' | 'observer';
  readonly logEndOffset: number;
  /** Milliseconds since the node last fetched from the leader; undefined from brokers that do not report it. */
  readonly silentMs: number | undefined;
  /** How many records the node is behind the voter with the longest log. */
  readonly lag: number;
}

const METADATA_TOPIC = '__cluster_metadata';

export const describeQuorum = (cluster: Cluster): Promise<QuorumInfo | undefined> =>
  asController(cluster, async () => {
    const body = { topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }] };
    const answer = await cluster.askController(describeQuorumApi, body).catch((error: unknown) => {
      if (error instanceof UnsupportedApi) return undefined;
      throw error;
    });
    if (answer === undefined) return undefined;
    check(answer.errorCode, { api: 'DescribeQuorum', detail: answer.errorMessage });
    const partition = answer.topics[0]?.partitions[0];
    if (partition === undefined) return undefined;
    check(partition.errorCode, { api: 'DescribeQuorum', detail: partition.errorMessage });
    const { leaderId, leaderEpoch, highWatermark, currentVoters, observers } = partition;
    const end = Math.max(...currentVoters.map(({ logEndOffset }) => logEndOffset), highWatermark);
    // The times are those of the leader's clock. As the time of its own last fetch, the leader reports the current
    // time.
    const nowMs = currentVoters.find((it) => it.replicaId === leaderId)?.lastFetchTimestamp ?? -1;
    const member = (
      {
        replicaId: nodeId,
        replicaDirectoryId: directoryId,
        logEndOffset,
        lastFetchTimestamp,
      }: (typeof currentVoters)[number],
      role: QuorumMember['role'],
    ): QuorumMember => ({
      nodeId,
      directoryId,
      role,
      logEndOffset,
      silentMs: lastFetchTimestamp < 0 || nowMs < 0 ? undefined : nowMs - lastFetchTimestamp,
      lag: Math.max(0, end - logEndOffset),
    });
    return {
      leaderId,
      leaderEpoch,
      highWatermark,
      members: [
        ...currentVoters.map((it) => member(it, it.replicaId === leaderId ? 'leader' : 'voter')),
        ...observers.map((it) => member(it, 'observer')),
      ],
    };
  });

export const addVoter = (cluster: Cluster, nodeId: number, directoryId: Uuid): Promise<void> =>
  asController(cluster, async () => {
    const { errorCode, errorMessage } = await cluster.askController(addRaftVoterApi, {
      clusterId: null,
      timeoutMs: ADMIN_TIMEOUT_MS,
      voterId: nodeId,
      voterDirectoryId: directoryId,
      listeners: [],
    });
    check(errorCode, { api: `AddRaftVoter of ${nodeId}`, detail: errorMessage });
  });

export const removeVoter = (cluster: Cluster, nodeId: number, directoryId: Uuid): Promise<void> =>
  asController(cluster, async () => {
    const { errorCode, errorMessage } = await cluster.askController(removeRaftVoterApi, {
      clusterId: null,
      voterId: nodeId,
      voterDirectoryId: directoryId,
    });
    check(errorCode, { api: `RemoveRaftVoter of ${nodeId}`, detail: errorMessage });
  });
