/**
 * The metrics about records that share groups have given up. They come from the stored state, so they survive a
 * restart. Each partition of a group is reported by one broker: its share coordinator.
 */
import {
  DeliveryState,
  archivingCountOf,
  type ShareStateCoordinator,
} from '@odradek/coordinator/share-groups';
import { GiveUpReason } from '@odradek/protocol';
import type { MetadataImage } from '../../metadata/image.ts';
import type { ReplicaManager } from '../../replicas/replica-manager.ts';
import type { MetricFamily, ScalarSample } from '@odradek/ports/metric-types';

const REASONS = [
  [GiveUpReason.DELIVERY_LIMIT, 'delivery_limit'],
  [GiveUpReason.REJECTED, 'rejected'],
  [GiveUpReason.DELETED, 'deleted'],
] as const;

export const queueFamilies = (
  shareStates: ShareStateCoordinator,
  image: MetadataImage,
  replicas: ReplicaManager | undefined,
): MetricFamily[] => {
  const givenUp: ScalarSample[] = [];
  const waiting: ScalarSample[] = [];
  for (const { key, state } of shareStates.states()) {
    const topic = image.topicsById.get(key.topicId)?.name;
    if (topic === undefined || state.startOffset < 0) continue;
    const labels = { group: key.groupId, topic, partition: String(key.partition) };
    // The partition's leader notes deleted records only when a member fetches, and a group may have no members.
    const logStartOffset = replicas?.get(topic, key.partition)?.log?.logStartOffset ?? 0;
    const unnoticed = state.batches.reduce(
      (left, { deliveryState, firstOffset, lastOffset }) =>
        deliveryState === DeliveryState.AVAILABLE
          ? left
          : left - Math.max(0, Math.min(lastOffset + 1, logStartOffset) - firstOffset),
      Math.max(0, logStartOffset - state.startOffset),
    );
    for (const [reason, name] of REASONS) {
      const count = state.givenUp?.find((it) => it.reason === reason)?.count ?? 0;
      const value = reason === GiveUpReason.DELETED ? count + unnoticed : count;
      givenUp.push({ labels: { ...labels, reason: name }, value });
    }
    waiting.push({ labels, value: archivingCountOf(state.batches) });
  }
  return [
    {
      name: 'kafka_share_group_given_up_records_total',
      help: 'Records that a share group has given up without processing them, by reason',
      type: 'counter',
      samples: givenUp,
    },
    {
      name: 'kafka_share_group_dead_letters_waiting',
      help: 'Records that a share group has given up, and that are not in its dead-letter topic yet',
      type: 'gauge',
      samples: waiting,
    },
  ];
};
