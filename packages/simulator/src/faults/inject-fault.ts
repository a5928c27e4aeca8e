/**
 * Injects one fault of a given kind, such as a power cut, into a simulation. fault-kinds.ts lists the kinds.
 */
import type { BrokerNode } from '../nodes/broker-node.ts';
import {
  closeTab,
  cutAllPower,
  cutPower,
  evictTab,
  freezeTab,
  jumpWallClock,
  kill,
  pause,
  stopInOrder,
} from './broker-faults.ts';
import { killClient, pauseClient } from './client-faults.ts';
import { failOperation, fillDisk, flipBit, replaceDisk, slowDisk } from './disk-faults.ts';
import type { FaultContext, Undo } from './fault-context.ts';
import type { FaultKind } from './fault-kinds.ts';
import { degradeLink, partitionNetwork, resetConnections } from './network-faults.ts';
import { cutLeader, handOver, killJoiner } from './targeted-faults.ts';

/** `node` is a random broker, for the faults that need one. */
type Inject = (node: BrokerNode, context: FaultContext) => Undo;

const FAULTS: Readonly<Record<FaultKind, Inject>> = {
  kill,
  powerCut: cutPower,
  powerCutAll: cutAllPower,
  stopInOrder,
  pause,
  partition: (_, context) => partitionNetwork('partition', context),
  oneWay: (_, context) => partitionNetwork('oneWay', context),
  flapping: (_, context) => partitionNetwork('flapping', context),
  cutLeader: (_, context) => cutLeader(context),
  handOver: (_, context) => handOver(context),
  killJoiner: (_, context) => killJoiner(context),
  slowLink: (_, context) => degradeLink('slow', context),
  lossyLink: (_, context) => degradeLink('lossy', context),
  reset: resetConnections,
  slowDisk,
  failedSync: (node, context) => failOperation('sync', node, context),
  failedWrite: (node, context) => failOperation('append', node, context),
  fullDisk: fillDisk,
  bitFlip: flipBit,
  emptyDisk: replaceDisk,
  wallClockJump: jumpWallClock,
  clientKill: (_, context) => killClient(context),
  clientPause: (_, context) => pauseClient(context),
  freeze: freezeTab,
  eviction: evictTab,
  closedTab: closeTab,
};

export function injectFault(kind: FaultKind, context: FaultContext): Undo {
  return FAULTS[kind](context.randomness.pick(context.nodes), context);
}
