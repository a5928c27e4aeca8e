/**
 * Decides how the metadata changes when a broker is fenced, unfenced, stopped or unregistered (KIP-631). The controller
 * passes in everything that a decision depends on, so these functions read neither the clock nor the metadata log.
 */
import { ErrorCode, type NodeId } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../../../metadata/image.ts';
import { encodeNode, type BrokerNode } from '../../../metadata/nodes.ts';
import {
  BROKER_EPOCHS_PATH,
  brokerPath,
  deletionPath,
  deletionsPath,
} from '../../../metadata/paths.ts';
import { brokerLeaves, brokerReturns, leadsAny } from '../../../controller/broker-changes.ts';
import { decided, refuse, type Decision } from '../../../controller/outcome.ts';
import type { TopicPolicy } from '../../../controller/topic-policy.ts';

/** Accepts a request only with the epoch of the broker's current registration (KIP-631). */
export const checkBrokerEpoch = (
  image: MetadataImage,
  nodeId: NodeId,
  brokerEpoch: number,
): Decision<BrokerNode> => {
  const broker = image.brokers.get(nodeId);
  if (broker === undefined) {
    return refuse(ErrorCode.BROKER_ID_NOT_REGISTERED, `broker ${nodeId} is not registered`);
  }
  return broker.brokerEpoch === brokerEpoch
    ? decided(broker)
    : refuse(
        ErrorCode.STALE_BROKER_EPOCH,
        `broker ${nodeId} is registered in epoch ${broker.brokerEpoch}, not ${brokerEpoch}`,
      );
};

export interface Heartbeat {
  readonly nodeId: NodeId;
  readonly brokerEpoch: number;
  readonly wantFence: boolean;
  readonly wantShutDown: boolean;
  /** The broker has applied the metadata log up to its own registration. */
  readonly isCaughtUp: boolean;
  /** All live brokers have applied the move of this broker's leaderships, and send it no more requests. */
  readonly isShutdownKnown: boolean;
}

export interface HeartbeatReply {
  readonly isCaughtUp: boolean;
  readonly isFenced: boolean;
  readonly shouldShutDown: boolean;
}

export interface HeartbeatDecision {
  readonly ops: readonly TreeOp[];
  readonly reply: HeartbeatReply;
  /** The operations begin the controlled shutdown: the caller passes their offset to `shutdownBegan`. */
  readonly beginsShutdown: boolean;
}

export const decideHeartbeat = (
  heartbeat: Heartbeat,
  image: MetadataImage,
  policy: TopicPolicy,
): Decision<HeartbeatDecision> => {
  const checked = checkBrokerEpoch(image, heartbeat.nodeId, heartbeat.brokerEpoch);
  if (!checked.ok) return checked;
  const broker = checked.value;
  const next = nextState(heartbeat, broker, image);
  const isFenced = next === 'fenced' || next === 'shutDown';
  const reply: HeartbeatReply = {
    isCaughtUp: heartbeat.isCaughtUp,
    isFenced,
    shouldShutDown: next === 'shutDown',
  };
  const decision = (ops: readonly TreeOp[], beginsShutdown = false) =>
    decided({ ops, reply, beginsShutdown });
  switch (next) {
    case 'fenced':
    case 'shutDown':
      return decision(broker.fenced ? [] : fenceBroker(broker, image, policy));
    case 'unfenced':
      return decision(broker.fenced ? unfenceBroker(broker, image, policy) : []);
    case 'inControlledShutdown': {
      const isNew = broker.inControlledShutdown !== true;
      const moved = brokerLeaves(image, policy, broker.nodeId);
      // The flag is written first. So a controller that has only a part of the change gives this broker no new
      // leaderships.
      return isNew
        ? decision([putBroker({ ...broker, inControlledShutdown: true }), ...moved], true)
        : decision(moved);
    }
  }
};

/** For a broker whose session has ended, or that asks to be fenced. */
export const fenceBroker = (
  broker: BrokerNode,
  image: MetadataImage,
  policy: TopicPolicy,
): readonly TreeOp[] => [
  putBroker({ ...withoutShutdown(broker), fenced: true }),
  ...brokerLeaves(image, policy, broker.nodeId),
];

const unfenceBroker = (
  broker: BrokerNode,
  image: MetadataImage,
  policy: TopicPolicy,
): readonly TreeOp[] => [
  putBroker({ ...broker, fenced: false }),
  ...brokerReturns(image, policy, broker.nodeId),
];

/**
 * Removes a broker that will not return (KIP-631's UnregisterBroker). It stays in the replica lists until a
 * reassignment removes it there.
 */
export const decideUnregister = (
  nodeId: NodeId,
  image: MetadataImage,
  policy: TopicPolicy,
): Decision<readonly TreeOp[]> => {
  const broker = image.brokers.get(nodeId);
  if (broker === undefined) {
    return refuse(ErrorCode.BROKER_ID_NOT_REGISTERED, `broker ${nodeId} is not registered`);
  }
  const notes = [...image.deletions.entries()]
    .filter(([path]) => path.startsWith(`${nodeId}/`))
    .map(([, { topicId }]): TreeOp => ({ op: 'delete', path: deletionPath(nodeId, topicId) }));
  const lastBrokerEpoch = Math.max(image.lastBrokerEpoch ?? 0, broker.brokerEpoch);
  return decided([
    ...brokerLeaves(image, policy, nodeId),
    ...notes,
    { op: 'delete', path: deletionsPath(nodeId) },
    {
      op: image.lastBrokerEpoch === undefined ? 'create' : 'set',
      path: BROKER_EPOCHS_PATH,
      value: encodeNode({ lastBrokerEpoch }),
    },
    { op: 'delete', path: brokerPath(nodeId) },
  ]);
};

type BrokerState = 'fenced' | 'unfenced' | 'inControlledShutdown' | 'shutDown';

const nextState = (
  { wantFence, wantShutDown, isCaughtUp, isShutdownKnown }: Heartbeat,
  broker: BrokerNode,
  image: MetadataImage,
): BrokerState => {
  if (broker.fenced) {
    if (wantShutDown) return 'shutDown';
    return wantFence || !isCaughtUp ? 'fenced' : 'unfenced';
  }
  if (broker.inControlledShutdown === true) {
    const isDone = !leadsAny(image, broker.nodeId) && isShutdownKnown;
    return isDone ? 'shutDown' : 'inControlledShutdown';
  }
  if (wantShutDown) return leadsAny(image, broker.nodeId) ? 'inControlledShutdown' : 'shutDown';
  return wantFence ? 'fenced' : 'unfenced';
};

const putBroker = (broker: BrokerNode): TreeOp => ({
  op: 'set',
  path: brokerPath(broker.nodeId),
  value: encodeNode(broker),
});

const withoutShutdown = ({ inControlledShutdown: _, ...broker }: BrokerNode): BrokerNode => broker;
