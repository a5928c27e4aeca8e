/**
 * Decides how partitions change when a broker joins or leaves. When a broker fails or stops, it is removed from every
 * ISR, and the partitions that it led get new leaders. When a broker returns, it takes over the leaderless partitions
 * that it is eligible to lead.
 */
import type { NodeId } from '@odradek/protocol';
import { elrOf, lastKnownElrOf, offlineOf, type PartitionAssignment } from '@odradek/replication';
import type { TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../metadata/image.ts';
import { encodeNode } from '../metadata/nodes.ts';
import { partitionPath } from '../metadata/paths.ts';
import {
  changePartition,
  inOrderOfPreference,
  type ChangeContext,
  type PartitionUpdate,
} from './partition-change.ts';
import type { TopicPolicy } from './topic-policy.ts';

/** Less than the tree's limit for one multi-operation. */
export const OPS_PER_PROPOSAL_MAX = 5_000;

/** Whether the broker is registered, not fenced, and not about to stop. */
export const isActive = (image: MetadataImage, node: NodeId): boolean => {
  const broker = image.brokers.get(node);
  return broker !== undefined && !broker.fenced && broker.inControlledShutdown !== true;
};

/** The replica that normally leads (Kafka's preferred leader). */
export const preferredLeader = (image: MetadataImage, replicas: readonly NodeId[]): NodeId =>
  inOrderOfPreference(replicas, (it) => image.hidden.has(it))[0]!;

/** The rules for elections in the topic. */
export const electionIn = (
  image: MetadataImage,
  policy: TopicPolicy,
  topic: string,
): ChangeContext => ({
  canLead: (it) => isActive(image, it),
  // Clients can only use such a broker through a relay: it leads only if no other in-sync replica can.
  isHidden: (it) => image.hidden.has(it),
  minInsyncReplicas: policy.minInsyncReplicas(topic),
});

/**
 * If the partition has changed meanwhile, the tree refuses the operation, because the version of a partition's node
 * equals the partition epoch.
 */
export const partitionOp = (
  topic: string,
  partition: number,
  next: PartitionAssignment,
): TreeOp => ({
  op: 'set',
  path: partitionPath(topic, partition),
  value: encodeNode(next),
  expectedVersion: next.partitionEpoch - 1,
});

/** For a broker that is fenced, unregistered or about to stop: it leaves every ISR, and leads nothing. */
export const brokerLeaves = (image: MetadataImage, policy: TopicPolicy, gone: NodeId): TreeOp[] =>
  changeAll(image, policy, {
    affects: (known) => known.isr.includes(gone),
    update: (known) => ({ isr: without(known.isr, gone) }),
    canLead: (node) => node !== gone && isActive(image, node),
  });

/** For a broker that has stopped cleanly and starts again: it opens all its logs again, also those that had failed. */
export const brokerRestarted = (
  image: MetadataImage,
  policy: TopicPolicy,
  node: NodeId,
): TreeOp[] =>
  changeAll(image, policy, {
    affects: (known) => known.isr.includes(node) || offlineOf(known).includes(node),
    update: (known) => ({ isr: without(known.isr, node), onlineReplica: node }),
    canLead: (it) => it !== node && isActive(image, it),
  });

/** For a broker that may lead again: it gets the partitions without a leader that it is allowed to lead. */
export const brokerReturns = (image: MetadataImage, policy: TopicPolicy, back: NodeId): TreeOp[] =>
  changeAll(image, policy, {
    affects: (known) => known.leader < 0,
    update: () => ({}),
    canLead: (node) => node === back || isActive(image, node),
  });

export interface UncleanStop {
  readonly node: NodeId;
  /** The broker has come back without any log. */
  readonly isEmpty: boolean;
  /**
   * The broker is registered without being fenced, as a standalone broker is. It leads at once what no other broker can
   * lead.
   */
  readonly mayLead: boolean;
}

/**
 * For a broker that has stopped uncleanly, and may have lost the ends of its logs. It leaves the ISRs and the lists of
 * eligible leader replicas (KIP-966).
 */
export const brokerStoppedUncleanly = (
  image: MetadataImage,
  policy: TopicPolicy,
  { node, isEmpty, mayLead }: UncleanStop,
): TreeOp[] => {
  return changeAll(image, policy, {
    affects: (known) =>
      known.isr.includes(node) ||
      elrOf(known).includes(node) ||
      offlineOf(known).includes(node) ||
      (isEmpty && (known.lastKnownLeader === node || lastKnownElrOf(known).includes(node))),
    update: (known) => ({
      isr: without(known.isr, node),
      uncleanReplica: node,
      onlineReplica: node,
      ...(isEmpty && { emptyReplica: node }),
    }),
    canLead: (it) => it !== node && isActive(image, it),
    ...(mayLead && { thenLeads: node }),
  });
};

/**
 * Completes the changes of a controller that has stopped between two proposals: ISRs with brokers that are down, and
 * partitions without a leader that could have one.
 */
export const interruptedChanges = (image: MetadataImage, policy: TopicPolicy): TreeOp[] =>
  changeAll(image, policy, {
    affects: (known) => known.leader < 0 || known.isr.some((it) => !isActive(image, it)),
    update: (known) => ({ isr: known.isr.filter((it) => isActive(image, it)) }),
    canLead: (node) => isActive(image, node),
  });

/** Elects leaders for partitions without one, in topics with `unclean.leader.election.enable`. */
export const uncleanElections = (image: MetadataImage, policy: TopicPolicy): TreeOp[] =>
  changeAll(image, policy, {
    affects: (known, topic) => known.leader < 0 && policy.isUncleanElectionEnabled(topic),
    update: () => ({}),
    canLead: (node) => isActive(image, node),
  });

/**
 * For a topic whose `min.insync.replicas` was lowered. If enough replicas are in sync now, the list of eligible leader
 * replicas (KIP-966) becomes empty.
 */
export const minInsyncReplicasChanged = (
  image: MetadataImage,
  policy: TopicPolicy,
  topic: string,
): TreeOp[] =>
  changeAll(image, policy, {
    affects: (known, name) => name === topic && elrOf(known).length > 0,
    update: () => ({}),
    canLead: (node) => isActive(image, node),
  });

/** Whether the broker still leads a partition. */
export const leadsAny = (image: MetadataImage, node: NodeId): boolean => {
  for (const topic of image.topics.values()) {
    if (topic.partitions.some((it) => it.leader === node)) return true;
  }
  return false;
};

/**
 * Splits operations into several proposals to the metadata quorum, because a single broker may lead thousands of
 * partitions. If the controller stops between two proposals, the next controller completes the change
 * (`interruptedChanges`).
 */
export const splitIntoProposals = (ops: readonly TreeOp[]): readonly (readonly TreeOp[])[] => {
  const parts: (readonly TreeOp[])[] = [];
  for (let first = 0; first < ops.length; first += OPS_PER_PROPOSAL_MAX) {
    parts.push(ops.slice(first, first + OPS_PER_PROPOSAL_MAX));
  }
  return parts;
};

interface PartitionSweep {
  affects(known: PartitionAssignment, topic: string): boolean;
  update(known: PartitionAssignment): PartitionUpdate;
  readonly canLead: (node: NodeId) => boolean;
  /** After the change this broker may lead, too. */
  readonly thenLeads?: NodeId;
}

const changeAll = (image: MetadataImage, policy: TopicPolicy, sweep: PartitionSweep): TreeOp[] => {
  const ops: TreeOp[] = [];
  for (const topic of image.topics.values()) {
    const { name, partitions } = topic;
    const context = { ...electionIn(image, policy, name), canLead: sweep.canLead };
    const election = policy.isUncleanElectionEnabled(name) ? 'unclean' : 'online';
    for (let partition = 0; partition < partitions.length; partition++) {
      const known = partitions[partition]!;
      if (!sweep.affects(known, name)) continue;
      let next = changePartition(known, { election, ...sweep.update(known) }, context);
      const { thenLeads } = sweep;
      if (thenLeads !== undefined && (next ?? known).leader < 0) {
        const isLast = (next ?? known).lastKnownLeader === thenLeads;
        const led = changePartition(next ?? known, isLast ? { longestLogReplica: thenLeads } : {}, {
          ...context,
          canLead: (it) => it === thenLeads || sweep.canLead(it),
        });
        // Both changes count as one, because no broker has seen the state between them.
        if (led !== null) {
          next = {
            ...led,
            leaderEpoch: (known.leaderEpoch + 1) as PartitionAssignment['leaderEpoch'],
            partitionEpoch: known.partitionEpoch + 1,
          };
        }
      }
      if (next !== null) ops.push(partitionOp(name, partition, next));
    }
  }
  return ops;
};

const without = (nodes: readonly NodeId[], gone: NodeId): readonly NodeId[] =>
  nodes.filter((it) => it !== gone);
