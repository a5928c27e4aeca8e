/**
 * Runs the processes of a development cluster: starts the brokers, forwards their log messages to stderr, reports when
 * a broker exits, and stops all brokers at the end.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '@odradek/ports';
import { clusterBanner, describeCluster } from './banner.ts';
import type { StartedBroker } from './banner.ts';
import { optionsOf } from './layout.ts';
import type { ClusterLayout } from './layout.ts';
import { linesOf } from '../../../records/lines.ts';
import { labelFor } from './log-label.ts';
import { printMessage } from '../../../output/messages.ts';
import { upArguments } from '../options.ts';
import type { UpOptions } from '../options.ts';
import { EXIT_FAILURE, EXIT_OK } from '../../../host/world.ts';
import type { Child, ChildExit, World } from '../../../host/world.ts';

/**
 * The pause before a broker is restarted. It doubles from `firstMs` to `maxMs`, and is `firstMs` again after a run of
 * at least `stableMs`.
 */
export interface RestartPolicy {
  readonly firstMs: number;
  readonly maxMs: number;
  readonly stableMs: number;
}

/**
 * A broker that stops waits until the controller has moved its leaderships. If the controller stops at the same time,
 * they may never be moved. So the process is killed after this time.
 */
const KILL_AFTER_MS = 30_000;

/** The outcome of the first start of a broker. */
type FirstStart = { readonly addresses: StartedBroker } | { readonly exit: ChildExit };

export class ClusterSupervisor {
  readonly #options: UpOptions;
  readonly #world: World;
  readonly #layout: ClusterLayout;
  readonly #folder: string;
  readonly #restart: RestartPolicy;
  readonly #running = new Map<number, Child>();
  readonly #stop = new AbortController();
  readonly #nodeIds: readonly number[];

  constructor(
    options: UpOptions,
    world: World,
    layout: ClusterLayout,
    folder: string,
    restart: RestartPolicy,
  ) {
    this.#options = options;
    this.#world = world;
    this.#layout = layout;
    this.#folder = folder;
    this.#restart = restart;
    this.#nodeIds = Array.from({ length: layout.brokers }, (_, index) => index + 1);
  }

  /** Resolves with the exit code when all brokers have stopped. */
  async run(): Promise<number> {
    const { monotonicMs } = this.#world;
    let signals = 0;
    let stopping: Promise<boolean> | undefined;
    const stopAll = (): Promise<boolean> => (stopping ??= this.#stopInOrder());
    const removeSignalListener = this.#world.onSignal((exitCode) => {
      signals += 1;
      if (signals === 1) void stopAll();
      else {
        for (const child of this.#running.values()) child.kill('SIGKILL');
        this.#world.exit(exitCode);
      }
    });
    const removeParentListener = await this.#world.onParentExit(() => void stopAll());
    try {
      const brokers = this.#nodeIds.map((nodeId) => this.#start(nodeId));
      const starts = await allOrFirstExit(brokers.map(({ firstStart }) => firstStart));
      const failed = starts.find((each) => 'exit' in each);
      if (failed !== undefined) {
        const wasStopped = signals > 0;
        await stopAll();
        // The broker has already printed the reason, such as an invalid option.
        return wasStopped ? EXIT_OK : failed.exit.code || EXIT_FAILURE;
      }
      await this.#printAddresses(
        starts.filter((each) => 'addresses' in each).map(({ addresses }) => addresses),
        monotonicMs(),
      );
      await Promise.all(brokers.map(({ lastExit }) => lastExit));
      return (await stopping) === true ? EXIT_OK : EXIT_FAILURE;
    } finally {
      removeSignalListener();
      removeParentListener();
    }
  }

  /** `lastExit` resolves when the broker has exited and is not restarted. */
  #start(nodeId: number): {
    readonly firstStart: Promise<FirstStart>;
    readonly lastExit: Promise<ChildExit>;
  } {
    let settle: (outcome: FirstStart) => void = () => {};
    const firstStart = new Promise<FirstStart>((resolve) => (settle = resolve));
    const runWithRestarts = async (): Promise<ChildExit> => {
      for (let failures = 0; ; failures++) {
        const startedMs = this.#world.monotonicMs();
        const exit = await this.#runOnce(nodeId, (addresses) => settle({ addresses }));
        const isLast = this.#stop.signal.aborted || !this.#options.restart;
        if (this.#world.monotonicMs() - startedMs >= this.#restart.stableMs) failures = 0;
        const pauseMs = backoffMs(this.#restart, failures);
        await this.#reportExit(nodeId, exit, isLast ? undefined : pauseMs);
        settle({ exit });
        if (isLast) return exit;
        await sleep(pauseMs, undefined, { signal: this.#stop.signal }).catch(() => {});
        if (this.#stop.signal.aborted) return exit;
      }
    };
    return { firstStart, lastExit: runWithRestarts() };
  }

  async #runOnce(
    nodeId: number,
    onStarted: (addresses: StartedBroker) => void,
  ): Promise<ChildExit> {
    const args = upArguments(optionsOf(this.#layout, nodeId, this.#folder, this.#options));
    const child = await this.#world.spawnSelf(args);
    this.#running.set(nodeId, child);
    if (this.#stop.signal.aborted) child.kill('SIGTERM');
    const readAddresses = async (): Promise<void> => {
      for await (const lines of linesOf(child.stdout))
        for (const line of lines)
          onStarted(JSON.parse(Buffer.from(line).toString()) as StartedBroker);
    };
    const [exit] = await Promise.all([
      child.exited,
      readAddresses(),
      this.#forwardLog(nodeId, child),
    ]);
    this.#running.delete(nodeId);
    return exit;
  }

  async #forwardLog(nodeId: number, { stderr }: Child): Promise<void> {
    const label = await labelFor(this.#world, nodeId);
    for await (const lines of linesOf(stderr))
      await this.#world.stderr.write(
        lines.map((line) => label(Buffer.from(line).toString())).join(''),
      );
  }

  async #printAddresses(brokers: readonly StartedBroker[], tookMs: number): Promise<void> {
    const { stdout } = this.#world;
    if (this.#options.json) await stdout.write(`${JSON.stringify(describeCluster(brokers))}\n`);
    else if (!this.#options.quiet) await stdout.write(clusterBanner(brokers, this.#world, tookMs));
  }

  /** `restartMs` is undefined if the broker is not restarted. */
  async #reportExit(nodeId: number, exit: ChildExit, restartMs: number | undefined): Promise<void> {
    const isStopping = this.#stop.signal.aborted;
    if (isStopping && exit.code === EXIT_OK) return;
    const what =
      exit.error !== undefined
        ? `could not be started: ${exit.error.message}`
        : exit.signal !== null
          ? `was ended by ${exit.signal}`
          : `exited with code ${exit.code}`;
    const next =
      restartMs !== undefined
        ? `it restarts in ${restartMs} ms`
        : this.#options.memory
          ? 'its data in memory is lost'
          : `start it again with: odradek up --node-id ${nodeId} --data-dir ${this.#folder}`;
    await printMessage(
      this.#world,
      `odradek: broker ${nodeId} ${what}${isStopping ? '' : `; ${next}`}`,
    );
  }

  /**
   * Stops brokers one after another while a majority remains. So each one can transfer its leaderships to the others.
   * The last majority stops together, because a smaller group cannot commit anything. Resolves to whether all of them
   * exited with code 0.
   */
  async #stopInOrder(): Promise<boolean> {
    this.#stop.abort();
    const running = [...this.#running].reverse();
    const majority = Math.floor(this.#layout.brokers / 2) + 1;
    const aboveMajority = Math.max(0, running.length - majority);
    const exits: ChildExit[] = [];
    for (const [, child] of running.slice(0, aboveMajority)) exits.push(await stop(child));
    exits.push(
      ...(await Promise.all(running.slice(aboveMajority).map(([, child]) => stop(child)))),
    );
    return exits.every(({ code }) => code === EXIT_OK);
  }
}

/**
 * Resolves when all brokers have started, or when the first one exits, because the others may wait for that broker
 * without end.
 */
const allOrFirstExit = (brokers: readonly Promise<FirstStart>[]): Promise<readonly FirstStart[]> =>
  new Promise((resolve) => {
    void Promise.all(brokers).then(resolve);
    for (const broker of brokers)
      void broker.then((outcome) => {
        if ('exit' in outcome) resolve([outcome]);
      });
  });

async function stop(child: Child): Promise<ChildExit> {
  child.kill('SIGTERM');
  const timer = setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS);
  const exit = await child.exited;
  clearTimeout(timer);
  return exit;
}
