/**
 * Builds the system that a simulation runs: a network, one or more clusters of brokers, their clients, and the fault
 * injectors. All random choices are derived from the simulation's seed.
 */
import { History } from './checkers/history.ts';
import { ObservedRules } from './checkers/observed.ts';
import type { FaultContext, ObservedCluster } from './faults/fault-context.ts';
import { FaultInjector } from './faults/fault-injector.ts';
import { FAULT_KINDS, TAB_FAULT_KINDS, type FaultKind } from './faults/fault-kinds.ts';
import { Network } from './network/network.ts';
import { BrokerNode, KAFKA_PORT } from './nodes/broker-node.ts';
import {
  clusterSettings,
  entriesFor,
  machineOf,
  votersAmong,
  type ClusterSettings,
} from './nodes/cluster-settings.ts';
import { SeededRandom } from './seeded-random.ts';
import type { SimulationOptions } from './simulation-options.ts';
import { Scheduler } from './time/scheduler.ts';
import type { MachineTime } from './time/virtual-clock.ts';
import type { Trace } from './trace.ts';
import type { SimulatedClient } from './workload/client-host.ts';
import { ClusterWorkload } from './workload/cluster-workload.ts';

/** The maximum drift of a machine's clock. */
const DRIFT_MAX = 2e-4;
/**
 * How many other disks must have everything before a fault may destroy the data of a disk. One would not be enough:
 * after an unclean stop of its broker the controller no longer relies on that disk.
 */
const GOOD_COPIES_MIN = 2;
/**
 * The possible numbers of brokers of a mixed cluster. Three is the most usual number, and the most frequent one here.
 */
const SIZES = [3, 3, 3, 4, 5, 5, 6, 7] as const;
const TAB_COUNTS = [0, 0, 1, 2] as const;

export class SimulatedSystem {
  readonly trace: Trace;
  readonly scheduler: Scheduler;
  readonly history: History;
  readonly nodes: readonly BrokerNode[];
  readonly workloads: readonly ClusterWorkload[];
  readonly faultInjectors: readonly FaultInjector[];
  readonly #options: SimulationOptions;
  readonly #network: Network;
  readonly #rulesOf = new Map<number, ObservedRules>();

  constructor(options: SimulationOptions, trace: Trace) {
    const { seed, brokers, shape } = options;
    this.#options = options;
    this.trace = trace;
    this.scheduler = new Scheduler(trace, options.jobs);
    this.#network = new Network(this.scheduler, new SeededRandom(seed, 'network'));
    this.history = new History(this.scheduler);
    const count = brokers === 'mixed' ? new SeededRandom(seed, 'size').pick(SIZES) : brokers;
    const ids = Array.from({ length: count }, (_, index) => index + 1);
    const clusters = shape === 'one' ? [ids] : ids.map((id) => [id]);
    const tabs = Array.from({ length: this.#tabCount() }, (_, index) => count + index + 1);
    this.nodes = clusters.flatMap((members, index) => this.#createNodes(index, members, tabs));
    this.workloads = this.#createWorkloads(clusters, tabs);
    this.faultInjectors = this.#createFaultInjectors();
  }

  #tabCount(): number {
    const { tabs = 0, shape, seed } = this.#options;
    if (tabs !== 0 && shape !== 'one')
      throw new RangeError('brokers in tabs need a cluster: use the shape "one"');
    return tabs === 'mixed' ? new SeededRandom(seed, 'tabs').pick(TAB_COUNTS) : tabs;
  }

  #createNodes(
    index: number,
    members: readonly number[],
    tabs: readonly number[],
  ): readonly BrokerNode[] {
    const name = clusterName(index);
    const rules = new ObservedRules(this.history, name, votersAmong(members));
    const random = new SeededRandom(this.#options.seed, `settings ${name}`);
    const settings = clusterSettings(random, members);
    return [...members, ...tabs].map((nodeId) => {
      this.#rulesOf.set(nodeId, rules);
      return this.#createNode(nodeId, settings, rules, tabs.includes(nodeId));
    });
  }

  #createNode(
    nodeId: number,
    settings: ClusterSettings,
    rules: ObservedRules,
    isTab: boolean,
  ): BrokerNode {
    const randomness = new SeededRandom(this.#options.seed, `machine ${nodeId}`);
    const time: MachineTime = {
      drift: randomness.between(-DRIFT_MAX, DRIFT_MAX),
      wallOffsetMs: Math.round(randomness.between(-500, 500)),
      monotonicOffsetMs: Math.round(randomness.between(0, 1e9)),
    };
    return new BrokerNode({
      nodeId,
      machine: machineOf(nodeId),
      entries: entriesFor(nodeId, settings, isTab),
      isTab,
      seed: this.#options.seed,
      scheduler: this.scheduler,
      network: this.#network,
      trace: this.trace,
      time,
      probe: { observer: rules },
      onStart: () => rules.nodeStarted(nodeId),
      onBrokenInvariant: (message) => this.history.violate('broken-invariant', message),
    });
  }

  #createWorkloads(
    clusters: readonly (readonly number[])[],
    tabs: readonly number[],
  ): readonly ClusterWorkload[] {
    const { seed, calm = 1, transactions, queues, groupProtocol } = this.#options;
    const randomness = new SeededRandom(seed, 'simulation');
    let producers = 0;
    return clusters.map((members, index) => {
      const name = clusterName(index);
      const rules = this.#rulesOf.get(members[0]!)!;
      return new ClusterWorkload({
        name,
        environment: {
          seed,
          scheduler: this.scheduler,
          network: this.#network,
          bootstrap: members.map((nodeId) => ({ host: machineOf(nodeId), port: KAFKA_PORT })),
          requestTimeoutMs: randomness.pick([5_000, 15_000, 30_000]),
        },
        history: this.history,
        randomness: new SeededRandom(seed, `workload ${name}`),
        brokers: [...members, ...tabs],
        tabs,
        // All clusters together have the load of one.
        slowdown: clusters.length * calm,
        transactions,
        queues,
        groupProtocol,
        leaderEpoch: (topic, partition, nodeId) => rules.leaderEpoch(topic, partition, nodeId),
        takeNumber: () => ++producers,
        committed: (topic, partition) => rules.committed(topic, partition),
      });
    });
  }

  #createFaultInjectors(): readonly FaultInjector[] {
    const { seed, faults } = this.#options;
    const context = this.#faultContext(this.workloads.flatMap((it) => it.clients));
    const create = (name: string, kinds: readonly FaultKind[], isTab: boolean): FaultInjector =>
      new FaultInjector({
        scheduler: this.scheduler,
        randomness: new SeededRandom(seed, name),
        kinds,
        only: faults,
        context: { ...context, nodes: this.nodes.filter((it) => it.isTab === isTab) },
      });
    // These are names of random streams: other names would change the runs of all seeds.
    return [
      create('nemesis', FAULT_KINDS, false),
      ...(this.nodes.some((it) => it.isTab)
        ? [create('nemesis of tabs', TAB_FAULT_KINDS, true)]
        : []),
    ];
  }

  #faultContext(clients: readonly SimulatedClient[]): FaultContext {
    const { nodes, scheduler, trace } = this;
    return {
      randomness: new SeededRandom(this.#options.seed, 'faults'),
      trace,
      network: this.#network,
      nodes,
      clients,
      machines: [...nodes, ...clients].map((it) => it.machine),
      canLoseDisk: (nodeId) => this.#rulesOf.get(nodeId)!.canLose(nodeId),
      othersHaveAll: (nodeId) => {
        const excluded = nodes.filter(({ disk }) => disk.hasLostData).map((it) => it.nodeId);
        const rules = this.#rulesOf.get(nodeId)!;
        return rules.othersHaveAll(nodeId, GOOD_COPIES_MIN, new Set(excluded));
      },
      pauseClient: (client) => {
        const { process } = client;
        if (process === undefined) return () => {};
        trace.milestone(process.name, 'is paused');
        scheduler.pause(process);
        return () => scheduler.resume(process);
      },
      after: (delayMs, run) => void scheduler.after(delayMs, undefined, 'targeted fault', run),
      cluster: this.#observedCluster(),
    };
  }

  #observedCluster(): ObservedCluster | undefined {
    const [workload] = this.workloads;
    const rules = this.#rulesOf.get(1);
    if (this.#options.shape !== 'one' || rules === undefined || workload === undefined) return;
    return {
      controller: () => rules.controller(),
      partitions: () => rules.partitions(),
      electLeader: ({ topic, partition, replicas }, nodeId) => {
        const others = replicas.filter((it) => it !== nodeId);
        void workload.operator.electLeader(topic, partition, [nodeId, ...others]);
      },
      get onJoin() {
        return rules.onJoin;
      },
      set onJoin(listener) {
        rules.onJoin = listener;
      },
    };
  }
}

const clusterName = (index: number): string => `c${index + 1}`;
