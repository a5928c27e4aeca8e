/**
 * Injects faults whose target is chosen from the cluster's internal state, for example by disconnecting a partition's
 * current leader from the other brokers. Some bugs appear only if a fault hits the right place at the right moment, and
 * random faults rarely do that.
 */
import type { BrokerNode } from '../nodes/broker-node.ts';
import { once, type FaultContext, type Undo } from './fault-context.ts';

/** How long each replica leads: long enough for producers to find it, and shorter than replica.lag.time.max.ms. */
const LEADER_MS = [50, 1_000] as const;
const RESTART_MS = [10, 300] as const;
/**
 * How much longer the link to the follower stays cut than the link to the controller. The proposal is usually resent in
 * this time.
 */
const FOLLOWER_CUT_MS = [500, 2_500] as const;
const CHECK_MS = 20;

/**
 * Cuts a leader off from the other brokers, but not from clients. The leader does not notice at once that it is
 * deposed.
 */
export function cutLeader({ cluster, randomness, nodes, network, trace }: FaultContext): Undo {
  const partitions = cluster?.partitions().filter((it) => it.leader >= 0) ?? [];
  const isController = partitions.length === 0 || randomness.happens(0.5);
  const leader = isController ? cluster?.controller() : randomness.pick(partitions).leader;
  const node = nodes.find((it) => it.nodeId === leader);
  if (node === undefined) return undefined;
  const others = nodes.filter((it) => it !== node);
  trace.milestone('network', `is cut between ${node.machine}, a leader, and the other brokers`);
  const restore = network.cut(others.flatMap((other) => bothWays(node, other)));
  return once(() => {
    trace.milestone('network', `is restored (${node.machine}, a leader)`);
    restore();
  });
}

/**
 * Cuts two replicas off from each other, and elects them in turn. So each of them writes records that the other does
 * not have. The controller reaches both.
 */
export function handOver(context: FaultContext): Undo {
  const { cluster, randomness, nodes, network, trace, after } = context;
  const controller = cluster?.controller();
  // `nodes` does not contain brokers in browser tabs, which an operator cannot elect.
  const isPossible = (id: number): boolean =>
    id !== controller && nodes.some((it) => it.nodeId === id);
  const choices = (cluster?.partitions() ?? [])
    .filter(({ leader }) => isPossible(leader))
    .flatMap((partition) =>
      partition.isr
        .filter((it) => it !== partition.leader && isPossible(it))
        .map((other) => ({ partition, other })),
    );
  if (cluster === undefined || choices.length === 0) return undefined;
  const { partition, other } = randomness.pick(choices);
  const [one, two] = [partition.leader, other].map((id) => nodes.find((it) => it.nodeId === id)!);
  const { topic, partition: index } = partition;
  trace.milestone(
    'network',
    `is cut between ${one!.machine} and ${two!.machine}, which lead ${topic}-${index} in turn`,
  );
  const restore = network.cut(bothWays(one!, two!));
  let isOver = false;
  let atMs = 0;
  for (const next of [other, partition.leader]) {
    atMs += randomness.between(...LEADER_MS);
    after(atMs, () => {
      if (!isOver) cluster.electLeader(partition, next);
    });
  }
  return once(() => {
    isOver = true;
    trace.milestone('network', `is restored (${one!.machine} and ${two!.machine})`);
    restore();
  });
}

/**
 * Restarts a follower just after its leader has proposed it for the ISR, and before the controller receives the
 * proposal. What the follower had before the restart must not count for its new broker epoch (KIP-903). To delay the
 * proposal and the follower's next fetches, the links from the leader to the controller and to the follower are cut.
 * The link to the controller is restored first.
 */
export function killJoiner(context: FaultContext): Undo {
  const { cluster, randomness, nodes, network, trace, after } = context;
  const node = randomness.pick(nodes);
  if (cluster === undefined || cluster.onJoin !== undefined || !node.isUp) return undefined;
  if (node.nodeId === cluster.controller()) return undefined;
  const restores: (() => void)[] = [];
  const restoreNext = (): void => restores.shift()?.();
  const restoreWhenBack = (): void => {
    if (restores.length === 0) return;
    if (!node.isUp) return after(CHECK_MS, restoreWhenBack);
    restoreNext();
    after(randomness.between(...FOLLOWER_CUT_MS), restoreNext);
  };
  node.kill();
  after(randomness.between(...RESTART_MS), () => node.start());
  cluster.onJoin = (leader, follower) => {
    const controller = nodes.find((it) => it.nodeId === cluster.controller());
    const proposer = nodes.find((it) => it.nodeId === leader);
    if (follower !== node.nodeId || controller === undefined || proposer === undefined) return;
    if (controller === proposer || controller === node) return;
    cluster.onJoin = undefined;
    for (const { machine } of [controller, node]) {
      trace.milestone('network', `is cut: ${proposer.machine}→${machine}`);
      restores.push(network.cut([[proposer.machine, machine]]));
    }
    after(0, () => node.kill());
    after(randomness.between(...RESTART_MS), () => {
      node.start();
      restoreWhenBack();
    });
  };
  return () => {
    cluster.onJoin = undefined;
    while (restores.length > 0) restoreNext();
    node.start();
  };
}

const bothWays = (one: BrokerNode, other: BrokerNode): [string, string][] => [
  [one.machine, other.machine],
  [other.machine, one.machine],
];
