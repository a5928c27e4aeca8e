/**
 * Lists the state and the delivery count of a share group's messages, as stored by the share coordinators (KIP-932).
 * The list does not show which member has acquired a message, because only the partition leaders know that.
 */
import {
  readShareGroupStateRequest,
  readShareGroupStateResponse,
  uuidToBase64,
} from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import { addTo } from '../../support/add-to.ts';
import { api } from '../../cluster/api.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { findCoordinatorApi } from '../../consumer/group-api.ts';
import { comparePartitions, groupByTopic } from '../../consumer/topic-partition.ts';
import type { TopicPartition } from '../../consumer/topic-partition.ts';
import { withRetries } from '../../errors/retry.ts';
import { check } from '../../admin/asking.ts';
import { listShareGroupOffsets } from './share-groups.ts';

/** Messages of a partition with the same state. */
export interface StoredDeliveries extends TopicPartition {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /**
   * - 'available': they will be delivered again.
   * - 'acknowledged': a member has accepted them.
   * - 'archiving': they are given up, and wait until they are written to the dead-letter topic.
   * - 'archived': they were rejected, or given up after the last delivery.
   */
  readonly state: 'available' | 'acknowledged' | 'archiving' | 'archived';
  /** How often they were delivered. */
  readonly deliveryCount: number;
}

interface StatePlace extends TopicPartition {
  readonly topicId: Uuid;
  /** The broker that stores the state. */
  readonly nodeId: number;
}

const readShareGroupStateApi = /*@__PURE__*/ api(
  readShareGroupStateRequest,
  readShareGroupStateResponse,
);

const SHARE_KEY = 2;
/** With this epoch, reading changes nothing. */
const NO_EPOCH = -1;
const STATES: Readonly<Record<number, StoredDeliveries['state']>> = {
  2: 'acknowledged',
  3: 'archiving',
  4: 'archived',
};

/**
 * Returns the list sorted by topic, partition and offset. For each partition, the list begins at the group's start
 * offset. A client needs the right CLUSTER_ACTION, because normally only partition leaders read this data.
 */
export const listStoredDeliveries = (
  cluster: Cluster,
  groupId: string,
): Promise<readonly StoredDeliveries[]> =>
  withRetries(cluster.host, cluster.retry, async () => {
    const places = await findPlaces(
      cluster,
      groupId,
      await listShareGroupOffsets(cluster, groupId),
    );
    const byNode = new Map<number, StatePlace[]>();
    for (const place of places) addTo(byNode, place.nodeId, place);
    const answers = await Promise.all(
      [...byNode].map(([nodeId, stored]) => readState(cluster, groupId, nodeId, stored)),
    );
    return answers.flat().sort((a, b) => comparePartitions(a, b) || a.firstOffset - b.firstOffset);
  });

async function findPlaces(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<readonly StatePlace[]> {
  if (partitions.length === 0) return [];
  const { topics } = await cluster.metadata({ topics: [...groupByTopic(partitions).keys()] });
  const topicIds = new Map(topics.map(({ name, topicId }) => [name, topicId]));
  const keys = new Map(
    partitions.flatMap(({ topic, partition }) => {
      const topicId = topicIds.get(topic);
      // The topic was deleted in the meantime.
      if (topicId === undefined) return [];
      const key = `${groupId}:${uuidToBase64(topicId)}:${partition}`;
      return [[key, { topic, partition, topicId }] as const];
    }),
  );
  const { coordinators } = await cluster.askAny(findCoordinatorApi, {
    key: '',
    keyType: SHARE_KEY,
    coordinatorKeys: [...keys.keys()],
  });
  return coordinators.map(({ key, nodeId, host, port, errorCode, errorMessage }) => {
    check(errorCode, { api: `FindCoordinator of ${key}`, detail: errorMessage });
    cluster.learnBroker(nodeId, { host, port });
    return { ...keys.get(key)!, nodeId };
  });
}

async function readState(
  cluster: Cluster,
  groupId: string,
  nodeId: number,
  places: readonly StatePlace[],
): Promise<readonly StoredDeliveries[]> {
  const topics = groupByTopic(places, ({ partition }) => ({ partition, leaderEpoch: NO_EPOCH }));
  const names = new Map(places.map(({ topicId, topic }) => [topicId, topic]));
  const { results } = await cluster.ask(nodeId, readShareGroupStateApi, {
    groupId,
    topics: [...names].map(([topicId, topic]) => ({ topicId, partitions: topics.get(topic)! })),
  });
  return results.flatMap(({ topicId, partitions }) => {
    const topic = names.get(topicId)!;
    return partitions.flatMap(({ partition, errorCode, errorMessage, stateBatches }) => {
      check(errorCode, { topic, partition, detail: errorMessage });
      return stateBatches.map(({ deliveryState, ...batch }) => ({
        topic,
        partition,
        ...batch,
        state: STATES[deliveryState] ?? 'available',
      }));
    });
  });
}
