/**
 * Runs one simulation. First the simulator injects faults while the brokers and clients run, and checks that no
 * invariant is violated (safety). Then all faults end, and every operation must complete within a time limit
 * (liveness). At the end the whole state is checked.
 */
import { restartIfUnhealthy } from './faults/disk-faults.ts';
import type { BrokerNode } from './nodes/broker-node.ts';
import { SimulatedSystem } from './simulated-system.ts';
import type { PlannedAct, SimulationOptions, SimulationResult } from './simulation-options.ts';
import { EndlessEvents } from './time/scheduler.ts';
import { Trace } from './trace.ts';

const SETUP_MS_MAX = 60_000;
/** The time limit for each condition after the faults have ended. */
const LIVENESS_MS_MAX = 180_000;
/** How often a condition is checked. The check costs more than most events. */
const CHECK_INTERVAL_MS = 20;
const RESTART_AFTER_MS = 1_000;
/**
 * A restart cannot repair every problem. So after this many restarts of an unhealthy broker, a pause follows each
 * further one. Otherwise a failing run would restart the broker thousands of times, which takes minutes.
 */
const QUICK_RESTARTS_MAX = 20;
const RESTART_PAUSE_MS = 10_000;

export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const trace = new Trace(options.print);
  const simulation = new Simulation(options, trace);
  await simulation.run();
  return simulation.result();
}

/** A condition that must hold within a time limit. */
interface Condition {
  readonly what: string;
  readonly withinMs: number;
  isMet(): boolean;
  /** Describes what is missing. */
  missing?(): readonly string[];
}

class Simulation {
  readonly #options: SimulationOptions;
  readonly #system: SimulatedSystem;
  /** Nodes that the supervisor is about to restart. */
  readonly #restarting = new Set<BrokerNode>();
  readonly #restarts = new Map<BrokerNode, { readonly count: number; readonly lastMs: number }>();

  constructor(options: SimulationOptions, trace: Trace) {
    this.#options = options;
    this.#system = new SimulatedSystem(options, trace);
  }

  async run(): Promise<void> {
    try {
      if (!(await this.#setUp())) return;
      await this.#runWithFaults();
      if (this.#isViolated) return;
      this.#endFaults();
      await this.#checkLiveness();
    } catch (error) {
      if (!(error instanceof EndlessEvents)) throw error;
      this.#system.history.violate('not-live', error.message);
    }
  }

  result(): SimulationResult {
    const { trace, scheduler, faultInjectors, history } = this.#system;
    const { violation, counts } = history;
    trace.mix(counts.acknowledged);
    trace.mix(counts.polled);
    return {
      seed: this.#options.seed,
      hash: trace.hash,
      violation,
      simulatedMs: scheduler.nowMs,
      events: scheduler.eventCount,
      counts,
      faults: new Map(faultInjectors.flatMap((it) => [...it.counts])),
      trace,
    };
  }

  get #isViolated(): boolean {
    return this.#system.history.violation !== undefined;
  }

  async #setUp(): Promise<boolean> {
    const { nodes, workloads } = this.#system;
    for (const node of nodes) node.start();
    const areStarted = await this.#reach({
      what: 'all brokers run',
      withinMs: SETUP_MS_MAX,
      isMet: () => nodes.every((it) => it.isUp),
    });
    if (!areStarted) return false;
    let left = workloads.length;
    for (const workload of workloads) void workload.createTopics().then(() => (left -= 1));
    return this.#reach({
      what: 'the topics are created',
      withinMs: SETUP_MS_MAX,
      isMet: () => left === 0,
    });
  }

  async #runWithFaults(): Promise<void> {
    const { trace, scheduler, workloads, faultInjectors } = this.#system;
    trace.milestone('simulation', 'the faults begin');
    for (const workload of workloads) workload.start();
    for (const injector of faultInjectors) injector.start();
    for (const act of this.#options.plan ?? []) this.#plan(act);
    const endMs = scheduler.nowMs + this.#options.seconds * 1000;
    await scheduler.run(endMs, () => {
      if (this.#isViolated) return true;
      this.#restartFailed();
      return false;
    });
  }

  #plan({ atMs, node: nodeId, act }: PlannedAct): void {
    const node = this.#system.nodes.find((it) => it.nodeId === nodeId)!;
    this.#system.scheduler.after(atMs, undefined, 'plan', () => {
      if (act === 'kill') node.kill();
      else if (act === 'powerCut') node.cutPower();
      else node.start();
    });
  }

  #endFaults(): void {
    const { trace, nodes, faultInjectors } = this.#system;
    trace.milestone('simulation', 'all faults end');
    for (const injector of faultInjectors) injector.stop();
    for (const node of nodes) this.#repair(node);
  }

  async #checkLiveness(): Promise<void> {
    const { nodes, workloads } = this.#system;
    const withinMs = LIVENESS_MS_MAX;
    const areUp = await this.#reach({
      what: 'all brokers run',
      withinMs,
      isMet: () => {
        this.#restartFailed();
        for (const node of nodes) if (node.isUp && node.problems().length > 0) this.#repair(node);
        return nodes.every((it) => it.isUp);
      },
    });
    if (!areUp) return;
    for (const workload of workloads) workload.endProducing();
    const unsettled = (): readonly string[] => workloads.flatMap((it) => it.unsettledSends());
    const isSettled = await this.#reach({
      what: 'every partition takes records, and every send has a result',
      withinMs,
      isMet: () => {
        for (const node of nodes) this.#restartIfUnhealthy(node);
        return unsettled().length === 0;
      },
      missing: unsettled,
    });
    if (!isSettled) return;
    for (const workload of workloads) workload.readEverything();
    const unread = (): readonly string[] => workloads.flatMap((it) => it.unread());
    const isRead = await this.#reach({
      what: 'readers and groups have read everything',
      withinMs,
      isMet: () => unread().length === 0,
      missing: unread,
    });
    if (!isRead) return;
    for (const workload of workloads) workload.checkLogs();
    let left = workloads.length;
    for (const workload of workloads) void workload.checkFinalState().then(() => (left -= 1));
    await this.#reach({ what: 'the final state is checked', withinMs, isMet: () => left === 0 });
  }

  /**
   * Runs the system until the condition is met. Returns false if a rule is broken first; a missed time limit breaks the
   * rule `not-live`.
   */
  async #reach({ what, withinMs, isMet, missing }: Condition): Promise<boolean> {
    const { scheduler, nodes, history } = this.#system;
    const untilMs = scheduler.nowMs + withinMs;
    let nextCheckMs = scheduler.nowMs;
    await scheduler.run(untilMs, () => {
      if (this.#isViolated) return true;
      if (scheduler.nowMs < nextCheckMs) return false;
      nextCheckMs = scheduler.nowMs + CHECK_INTERVAL_MS;
      return isMet();
    });
    if (this.#isViolated) return false;
    if (isMet()) return true;
    const states = nodes.map(
      ({ machine, state, failure }) =>
        `${machine} is ${state}${failure === undefined ? '' : ` (${failure})`}`,
    );
    const details = [states.join(', '), ...(missing?.() ?? [])].join('; ');
    history.violate('not-live', `not reached in ${withinMs / 1000} s: ${what}; ${details}`);
    return false;
  }

  /** Restarts brokers that have exited by themselves, as a supervisor does. */
  #restartFailed(): void {
    for (const node of this.#system.nodes) {
      if (node.state !== 'down' || node.failure === undefined || this.#restarting.has(node))
        continue;
      this.#restarting.add(node);
      this.#system.scheduler.after(RESTART_AFTER_MS, undefined, 'supervisor', () => {
        this.#restarting.delete(node);
        node.start();
      });
    }
  }

  #repair(node: BrokerNode): void {
    node.disk.slowness = 1;
    node.disk.removeLimit();
    node.disk.memory.failNothing();
    node.resume();
    this.#restartIfUnhealthy(node);
  }

  #restartIfUnhealthy(node: BrokerNode): void {
    const { trace, scheduler } = this.#system;
    if (node.isUp && node.problems().length > 0) {
      const { count, lastMs } = this.#restarts.get(node) ?? { count: 0, lastMs: 0 };
      if (count >= QUICK_RESTARTS_MAX && scheduler.nowMs < lastMs + RESTART_PAUSE_MS) return;
      this.#restarts.set(node, { count: count + 1, lastMs: scheduler.nowMs });
    }
    restartIfUnhealthy(node, { trace });
  }
}
