/**
 * Decides how the metadata changes when a starting broker registers. After an unclean stop, the broker may have lost
 * its last records. So such a broker is removed from the ISRs and from the lists of eligible leader replicas (KIP-966).
 * It returns to an ISR when it has caught up.
 */
import { ErrorCode, type NodeId, type Uuid } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../metadata/image.ts';
import {
  encodeNode,
  type BrokerNode,
  type ListenerAddress,
  type Software,
} from '../metadata/nodes.ts';
import { brokerPath, deletionsPath } from '../metadata/paths.ts';
import { brokerRestarted, brokerStoppedUncleanly } from './broker-changes.ts';
import { decided, refuse, type Decision } from './outcome.ts';
import { DEFAULT_TOPIC_POLICY, type TopicPolicy } from './topic-policy.ts';

export interface Registration {
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly listeners: readonly ListenerAddress[];
  readonly rack: string | null;
}

/**
 * For a standalone broker after an unclean stop. The broker begins new leader epochs before its partitions accept
 * records, because new records may get the offsets of lost records (KIP-320). If the broker crashes before it is
 * registered, the epochs increase once more.
 */
export const decideNewBrokerEpoch = (
  node: NodeId,
  image: MetadataImage,
  policy: TopicPolicy = DEFAULT_TOPIC_POLICY,
): readonly TreeOp[] =>
  brokerStoppedUncleanly(image, policy, { node, isEmpty: false, mayLead: true });

/** For a standalone broker, which leads its partitions at once, and registers when its listeners are open. */
export const decideRegistration = (
  registration: Registration,
  image: MetadataImage,
): readonly TreeOp[] => {
  const known = image.brokers.get(registration.nodeId);
  const node: BrokerNode = {
    nodeId: registration.nodeId,
    brokerEpoch: nextBrokerEpoch(image, known),
    incarnation: registration.directoryId,
    listeners: registration.listeners,
    rack: registration.rack,
    fenced: false,
  };
  return registrationOps(node, known);
};

export interface ClusterRegistration {
  readonly nodeId: NodeId;
  /** Identifies the storage. */
  readonly directoryId: Uuid;
  /** Identifies the process. */
  readonly processId: Uuid;
  readonly listeners: readonly ListenerAddress[];
  readonly rack: string | null;
  /** The broker epoch of the last run if that run stopped cleanly, else -1. */
  readonly previousBrokerEpoch: number;
  readonly software?: Software;
}

export interface Registered {
  readonly ops: readonly TreeOp[];
  readonly brokerEpoch: number;
}

/**
 * For a broker in a cluster. The broker is fenced when it registers, and leads partitions again when it is unfenced.
 * `isAlive`: the session of the broker that is registered with this id has not ended.
 */
export const decideClusterRegistration = (
  registration: ClusterRegistration,
  image: MetadataImage,
  policy: TopicPolicy,
  isAlive: boolean,
): Decision<Registered> => {
  const { nodeId, directoryId, processId, listeners, rack, software } = registration;
  const known = image.brokers.get(nodeId);
  if (known !== undefined && known.processId === processId) {
    // The broker repeats its request because it has no response.
    return decided({ ops: [], brokerEpoch: known.brokerEpoch });
  }
  if (known !== undefined && isAlive && !known.fenced) {
    return refuse(
      ErrorCode.DUPLICATE_BROKER_REGISTRATION,
      `another process is registered as broker ${nodeId}, and is alive`,
    );
  }
  const brokerEpoch = nextBrokerEpoch(image, known);
  const node: BrokerNode = {
    nodeId,
    brokerEpoch,
    incarnation: directoryId,
    processId,
    listeners,
    rack,
    fenced: true,
    ...(software && { software }),
  };
  const isEmpty = known !== undefined && known.incarnation !== directoryId;
  const isClean =
    !isEmpty && known !== undefined && registration.previousBrokerEpoch === known.brokerEpoch;
  const moved =
    known === undefined || isClean
      ? brokerRestarted(image, policy, nodeId)
      : brokerStoppedUncleanly(image, policy, { node: nodeId, isEmpty, mayLead: false });
  return decided({ ops: [...moved, ...registrationOps(node, known)], brokerEpoch });
};

/** Larger than any epoch that a broker with this id has had, also before it was unregistered. */
const nextBrokerEpoch = (image: MetadataImage, known: BrokerNode | undefined): number =>
  Math.max(known?.brokerEpoch ?? 0, image.lastBrokerEpoch ?? 0) + 1;

const registrationOps = (node: BrokerNode, known: BrokerNode | undefined): readonly TreeOp[] => {
  const path = brokerPath(node.nodeId);
  const value = encodeNode(node);
  return known === undefined
    ? [
        { op: 'create', path: deletionsPath(node.nodeId), value: encodeNode({}) },
        { op: 'create', path, value },
      ]
    : [{ op: 'set', path, value }];
};
