/**
 * Injects disk faults into a simulation: a disk becomes slow or full, fails an operation, or loses data that was
 * already flushed. Data loss is injected only if other replicas still have the records.
 */
import type { BrokerNode } from '../nodes/broker-node.ts';
import type { FaultContext, Undo } from './fault-context.ts';

/** With fewer brokers there are not enough other replicas for a disk that loses data. */
const NODES_MIN = 3;
const FREE_BYTES_MAX = 3_000;

export function slowDisk({ disk, machine }: BrokerNode, context: FaultContext): Undo {
  const { randomness, trace } = context;
  if (disk.slowness !== 1) return undefined;
  disk.slowness = randomness.between(5, 300);
  trace.milestone(machine, `has a disk that is ${Math.round(disk.slowness)} times slower`);
  return () => void (disk.slowness = 1);
}

export function fillDisk(node: BrokerNode, context: FaultContext): Undo {
  context.trace.milestone(node.machine, 'has a full disk');
  node.disk.limit(context.randomness.below(FREE_BYTES_MAX));
  return () => {
    node.disk.removeLimit();
    restartIfUnhealthy(node, context);
  };
}

export function failOperation(
  operation: 'sync' | 'append',
  node: BrokerNode,
  context: FaultContext,
): Undo {
  const { randomness, trace } = context;
  const afterCount = randomness.below(3);
  trace.milestone(
    node.machine,
    `has a disk that will fail one ${operation}, after ${afterCount} successful ones`,
  );
  node.disk.memory.failNext(operation, 'failed', afterCount);
  return () => restartIfUnhealthy(node, context);
}

/** Only one disk of a simulation run loses data, and the other brokers have everything that is needed to repair it. */
export function flipBit(node: BrokerNode, { nodes, trace, othersHaveAll }: FaultContext): Undo {
  if (nodes.length < NODES_MIN || nodes.some((it) => it !== node && hasLostData(it)))
    return undefined;
  if (node.process === undefined || !othersHaveAll(node.nodeId)) return undefined;
  node.kill();
  const where = node.disk.flipBit(isPartitionLog);
  if (where !== undefined) trace.milestone(node.machine, `has a flipped bit in ${where}`);
  return () => node.start();
}

/** The simulation does not damage the metadata log. */
const isPartitionLog = (name: string): boolean =>
  /^.+-\d+\/\d+\.log$/.test(name) && !name.startsWith('__cluster_metadata-');

/**
 * Replaces at most one disk in a simulation run. If a second voter lost its disk before the first one has joined again,
 * the majority could be lost.
 */
export function replaceDisk(node: BrokerNode, { nodes, trace, canLoseDisk }: FaultContext): Undo {
  if (nodes.length < NODES_MIN || nodes.some(hasLostData)) return undefined;
  node.cutPower();
  return () => {
    // Only if no partition needs this disk now. The other brokers may have stopped in the meantime, before the cluster
    // noticed that this broker is down. And another disk may have lost data.
    if (node.state === 'down' && canLoseDisk(node.nodeId) && !nodes.some(hasLostData)) {
      node.disk.replace();
      trace.milestone(node.machine, 'has an empty disk');
    }
    node.start();
  };
}

const hasLostData = ({ disk }: BrokerNode): boolean => disk.hasLostData;

/** Restarts a broker that reports problems, for example an offline partition, as an operator does. */
export function restartIfUnhealthy(node: BrokerNode, { trace }: Pick<FaultContext, 'trace'>): void {
  if (node.isUp && node.problems().length > 0) {
    trace.milestone(node.machine, `is restarted: ${node.problems().join('; ')}`);
    node.kill();
  }
  if (node.state === 'down') node.start();
}
