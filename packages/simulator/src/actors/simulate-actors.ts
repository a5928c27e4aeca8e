/**
 * One simulation of durable actors: money moves between a thousand accounts while three brokers and two or three hosts
 * fail, versions are deployed and rolled back, and callers crash. docs/internals/simulator.md lists the rules that it checks.
 */
import { Bus } from '@odradek/client';
import { ClusterWorld, type ClusterWorldOptions } from '../cluster-world.ts';
import type { FaultKind } from '../faults/fault-kinds.ts';
import { machineOf } from '../nodes/cluster-settings.ts';
import { SeededRandom } from '../seeded-random.ts';
import { describeError, startClient, type ClientRun } from '../workload/client-host.ts';
import { audit, type Audit } from './audit.ts';
import { KIND, accountsOf, type Accounts, type Clearing, type Version } from './bank.ts';
import { Customers } from './customers.ts';
import { HostNode } from './host-node.ts';

const OF_BROKERS: readonly FaultKind[] = ['kill', 'pause', 'powerCut'];
const OF_HOSTS: readonly FaultKind[] = ['clientKill', 'clientPause'];
const OTHERS: readonly FaultKind[] = [
  ...(['powerCutAll', 'stopInOrder', 'slowDisk', 'fullDisk'] as const),
  ...(['partition', 'oneWay', 'flapping', 'slowLink', 'lossyLink', 'reset'] as const),
];
const TRANSFERS_AT_ONCE = 10;
const ORDER_INTERVAL_MS = 500;
const DEPLOYMENT_INTERVAL_MS = 20_000;
const ROLLOUT_INTERVAL_MS = 6000;
const CALLER_CRASH_INTERVAL_MS = 4000;
const INTERRUPT_INTERVAL_MS = 5000;
/** Longer than the session of a host, and shorter than the timeout of its requests. */
const FROZEN_MS = 9000;
const CLEARING_MS = 1000;
/** Longer than the delay of any transfer. */
const QUIET_MS = 12_000;
/** So the actors must go on within about three minutes after the last fault. */
const AUDITS_MAX = 4;
/** So that hosts read states from a compacted log. */
const COMPACTED_SOON = { 'segment.ms': '3000', 'min.cleanable.dirty.ratio': '0.01' };

export interface ActorsResult {
  readonly violation: string | undefined;
  readonly hash: string;
  readonly counts: Partial<Audit['counts']> &
    Readonly<Record<'hostFaults' | 'brokerFaults' | 'otherFaults', number>> &
    Partial<Record<'rollouts' | 'rollbacks' | 'callerCrashes' | 'repeats' | 'waits', number>>;
}

export type ActorsSimulationOptions = Pick<ClusterWorldOptions, 'seed' | 'jobs' | 'print'> & {
  readonly seconds: number;
  /** Hosts write checkpoints only after megabytes of states, which take time to simulate. */
  readonly ballastBytes?: number;
};

export function simulateActors(options: ActorsSimulationOptions): Promise<ActorsResult> {
  return new ActorsSimulation(options).run();
}

class ActorsSimulation {
  readonly #options: ActorsSimulationOptions;
  readonly #world: ClusterWorld;
  readonly #random: SeededRandom;
  readonly #hosts: readonly HostNode[];
  readonly #clearings: Clearing[] = [];
  #counts: ActorsResult['counts'] = { hostFaults: 0, brokerFaults: 0, otherFaults: 0 };
  /** What a host or a caller has when it starts now. */
  #version: Version = 1;
  readonly #versions = new Map<HostNode, Version>();
  readonly #callers = new Map<Customers, ClientRun>();
  readonly #releases = { rollouts: 0, rollbacks: 0, callerCrashes: 0 };
  #hasFaults = true;
  #interruptMs = Infinity;
  #interruptions = 0;

  constructor(options: ActorsSimulationOptions) {
    const random = (this.#random = new SeededRandom(options.seed, 'actors'));
    const settings = { 'log.cleaner.backoff.ms': '3000' };
    this.#options = options;
    this.#world = new ClusterWorld({ ...options, brokers: 3, settings });
    this.#hosts = Array.from(
      { length: random.pick([2, 3]) },
      (_, index) =>
        new HostNode(this.#world.environment, `h${index + 1}`, {
          kindsOf: (run) => {
            this.#versions.set(this.#hosts[index]!, this.#version);
            return [this.#accountsOf(run)];
          },
          onRequest: (...request) => void this.#interrupt(this.#hosts[index]!, ...request),
          memoryBytes: random.pick([1, 500_000, 64_000_000]),
        }),
    );
  }

  async run(): Promise<ActorsResult> {
    const world = this.#world;
    try {
      await this.#start();
      const senders = ['c1', 'c2'].map((machine) => this.#customersAt(machine));
      await this.#runWithFaults(senders);
      await this.#check(senders);
    } catch (error) {
      world.violate(describeError(error));
    }
    return { violation: world.violation, hash: world.trace.hash, counts: this.#counts };
  }

  async #start(): Promise<void> {
    const world = this.#world;
    for (const broker of world.brokers) broker.start();
    await world.until(() => world.brokers.every(({ isUp }) => isUp));
    for (const host of this.#hosts) host.start();
    await world.until(() => this.#hosts.every(({ host, process }) => host ?? !process));
    for (const { process, errors } of this.#hosts)
      if (process === undefined) throw new Error(`a host has not started: ${errors.join()}`);
    if (this.#random.happens(0.5)) return;
    const { admin } = new Bus(startClient(world.environment, 'operator', 'operator').cluster);
    for (const name of ['state', 'index'])
      await world.result(
        admin.alterConfig({ topic: `odradek.actors.${KIND}.${name}` }, COMPACTED_SOON),
      );
  }

  async #runWithFaults(senders: readonly Customers[]): Promise<void> {
    const world = this.#world;
    const hosts = this.#hosts;
    const all = [...world.brokers, ...hosts, { machine: 'c1' }];
    const injectors = [
      world.injector('hosts', { kinds: OF_HOSTS, only: OF_HOSTS }, hosts, all),
      world.injector('brokers', { kinds: OF_BROKERS, only: OF_BROKERS }, [], all),
      world.injector('others', { kinds: OTHERS }, [], all),
    ];
    for (const injector of injectors) injector.start();
    this.#interruptMs = world.scheduler.nowMs + this.#random.waitAround(2000);
    for (const sender of senders) void this.#order(sender);
    void this.#crash(senders[1]!, 'c2');
    let isDeploying = true;
    void this.#deploy().then(() => (isDeploying = false));
    for (let second = 0; second < this.#options.seconds; second++) {
      await world.wait(1000);
      for (const broker of world.brokers)
        if (broker.state === 'down' && broker.failure !== undefined) broker.start();
    }
    this.#hasFaults = false;
    this.#version = 2;
    for (const injector of injectors) injector.stop();
    const [hostFaults = 0, brokerFaults = 0, otherFaults = 0] = injectors.map(({ counts }) =>
      [...counts.values()].reduce((sum, count) => sum + count, 0),
    );
    this.#counts = { hostFaults: hostFaults + this.#interruptions, brokerFaults, otherFaults };
    await world.reach(() => {
      // `host` rejects if no broker answers for a minute.
      for (const host of hosts) if (host.process === undefined) host.start();
      if (isDeploying) return '`close` of a host does not end';
      if (hosts.some(({ host }) => host === undefined)) return 'a host does not start';
      const old = hosts.find((host) => this.#versions.get(host) !== 2);
      old?.kill();
      if (old !== undefined) return 'a host has the old version';
      for (const sender of senders) sender.repeat(({ outcome }) => outcome === 'failed');
      return senders.some(({ isWaiting }) => isWaiting) ? 'a transfer has no outcome' : undefined;
    });
    const repeats = senders.reduce((sum, sender) => sum + sender.repeats, 0);
    const waits = hosts.flatMap(({ errors }) =>
      errors.filter((it) => it.includes('waits for')),
    ).length;
    this.#counts = { ...this.#counts, ...this.#releases, repeats, waits };
  }

  async #check(senders: readonly Customers[]): Promise<void> {
    const world = this.#world;
    const auditor = this.#customersAt('auditor');
    const orders = senders.map((sender) => sender.orders);
    let missing: string | undefined;
    for (let round = 0; round < AUDITS_MAX && world.violation === undefined; round++) {
      await world.wait(QUIET_MS);
      let hasEnded = false;
      const loading = auditor
        .loadAccounts()
        .catch((error: unknown) => void (missing = describeError(error)));
      void loading.then(() => (hasEnded = true));
      await world.reach(() => (hasEnded ? undefined : '`load` does not end'));
      const accounts = hasEnded ? await loading : undefined;
      if (accounts === undefined) continue;
      const result = audit({ orders, accounts, clearings: this.#clearings });
      this.#counts = { ...this.#counts, ...result.counts };
      const setAside = this.#hosts.flatMap(({ errors }) => errors.filter(isSetAside));
      for (const problem of [...result.wrong, ...setAside]) world.violate(problem);
      [missing] = result.missing;
      if (missing === undefined) return;
    }
    world.violate(`after all faults have ended: ${missing}`);
  }

  async #order(sender: Customers): Promise<void> {
    while (this.#hasFaults) {
      sender.order(TRANSFERS_AT_ONCE);
      await this.#world.scheduler.sleep(this.#random.waitAround(ORDER_INTERVAL_MS));
    }
  }

  /** Random faults seldom hit a turn. This one holds back a write to one broker, and then kills or freezes the host. */
  #interrupt(node: HostNode, nodeId: number, request: string, body: unknown): void {
    const { scheduler, network, trace } = this.#world;
    const random = this.#random;
    const { process, machine } = node;
    if (!this.#hasFaults || scheduler.nowMs < this.#interruptMs || process === undefined) return;
    const { topicData = [] } = body as { topicData?: { name: string }[] };
    const hasCredits = topicData.some(({ name }) => name.endsWith('.events'));
    if (!hasCredits && !(request === 'EndTxnRequest' && random.happens(0.1))) return;
    this.#interruptMs = scheduler.nowMs + random.waitAround(INTERRUPT_INTERVAL_MS);
    this.#interruptions += 1;
    const isKilled = random.happens(0.5);
    trace.milestone(machine, `is ${isKilled ? 'killed' : 'paused'} at a ${request}`);
    const restore = network.cut([[machine, machineOf(nodeId)]]);
    scheduler.after(20, process, 'fault', () => {
      if (!isKilled) return scheduler.pause(process);
      network.reset(machine, machineOf(nodeId));
      node.kill();
    });
    scheduler.after(isKilled ? 1000 : FROZEN_MS, undefined, 'end of a fault', () => {
      restore();
      scheduler.resume(process);
      if (node.process === undefined) node.start();
    });
  }

  /** Now and then a host is closed and started again, and so are all, one by one, after a change of the version. */
  async #deploy(): Promise<void> {
    const { scheduler, trace } = this.#world;
    let changeMs = scheduler.nowMs + this.#random.waitAround(ROLLOUT_INTERVAL_MS / 3);
    for (; this.#hasFaults; await scheduler.sleep(1000)) {
      if (scheduler.nowMs >= changeMs) {
        changeMs = scheduler.nowMs + this.#random.waitAround(ROLLOUT_INTERVAL_MS);
        this.#version = this.#version === 1 ? 2 : 1;
        this.#releases[this.#version === 2 ? 'rollouts' : 'rollbacks'] += 1;
        trace.milestone('operator', `deploys version ${this.#version}`);
      }
      const node = this.#random.pick(this.#hosts);
      const isCurrent = this.#versions.get(node) === this.#version;
      if (isCurrent && !this.#random.happens(1000 / DEPLOYMENT_INTERVAL_MS)) continue;
      if (node.host === undefined || node.process!.isPaused) continue;
      trace.milestone(node.machine, 'is closed');
      await node.stop();
      if (node.process === undefined) node.start();
    }
  }

  async #crash(sender: Customers, machine: string): Promise<void> {
    const { scheduler, trace } = this.#world;
    for (;;) {
      await scheduler.sleep(this.#random.waitAround(CALLER_CRASH_INTERVAL_MS));
      if (!this.#hasFaults) return;
      trace.milestone(machine, 'crashes');
      this.#callers.get(sender)!.process.end();
      const run = this.#startCaller(machine, `${machine} run ${++this.#releases.callerCrashes}`);
      this.#callers.set(sender, run);
      sender.restart(new Bus(run.cluster), this.#accountsOf(run));
    }
  }

  #customersAt(machine: string): Customers {
    const run = this.#startCaller(machine, machine);
    const { seed } = this.#world.environment;
    const customers = new Customers(new Bus(run.cluster), this.#accountsOf(run), machine, seed);
    this.#callers.set(customers, run);
    return customers;
  }

  #startCaller(machine: string, name: string): ClientRun {
    const { environment, trace } = this.#world;
    const onError = (error: unknown): void => void trace.add(machine, describeError(error));
    return startClient({ ...environment, onError }, machine, name);
  }

  #accountsOf({ cluster, process, randomness }: ClientRun): Accounts {
    return accountsOf(
      {
        nowMs: () => cluster.host.clock.wallTimeMs(),
        clear: (clearing) => {
          if (process.isAlive) this.#clearings.push(clearing);
          return this.#world.scheduler.sleep(randomness.waitAround(CLEARING_MS), process);
        },
        ballastBytes: this.#options.ballastBytes ?? 0,
      },
      this.#version,
    );
  }
}

const isSetAside = (error: string): boolean => error.startsWith('EventSetAside');
