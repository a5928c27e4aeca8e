/**
 * Simulates a client of the coordination tree, Odradek's equivalent of ZooKeeper's tree of nodes. The client writes
 * unique values, reads them, and takes a lock from time to time. After each write, it uses a callback to make the other
 * simulated clients read the same node. They must not see an older value.
 */
import { Coordination, TreeRefused } from '@odradek/client/coordination';
import type { TreeCheck } from '../checkers/tree.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  describeError,
  type SimulatedClient,
  type ClientRun,
  type ClientEnvironment,
} from './client-host.ts';

export interface TreeClientOptions {
  readonly machine: string;
  readonly name: string;
  readonly check: TreeCheck;
  /** The average time between two operations. */
  readonly intervalMs: number;
  /** Makes the other clients read this path. */
  readonly notifyOthers: (path: string) => void;
}

const PATHS = ['/first', '/second'];
const LOCK = '/lock';
/** The probability that an operation takes the lock. */
const LOCK_PROBABILITY = 0.15;
const LOCK_HELD_MS_MAX = 2_000;
const SESSION_MS = 6_000;

export class TreeClient implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  /** After `quiet`: all paths were read a last time. */
  isDone = false;
  readonly #environment: ClientEnvironment;
  readonly #options: TreeClientOptions;
  #runs = 0;
  #writes = 0;
  #isQuiet = false;
  #tree: Coordination | undefined;

  constructor(environment: ClientEnvironment, options: TreeClientOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
  }

  start(): void {
    this.#runs += 1;
    const run = startClient(this.#environment, this.machine, `${this.#options.name}.${this.#runs}`);
    this.process = run.process;
    const tree = new Coordination(run.cluster, { sessionTimeoutMs: SESSION_MS });
    this.#tree = tree;
    void this.#work(run, tree);
  }

  /** Another client has written this path. */
  readNow(path: string): void {
    const { process } = this;
    if (process === undefined || this.#tree === undefined || this.#isQuiet) return;
    this.#read(this.#tree, path).catch((error: unknown) => {
      this.#environment.scheduler.trace.add(
        process.name,
        `a tree operation failed: ${describeError(error)}`,
      );
    });
  }

  kill(): void {
    if (this.process !== undefined) this.#options.check.lockReleased(this.process.name);
    this.process?.end();
    this.process = undefined;
  }

  /** Writes no more, and reads all paths a last time. */
  quiet(): void {
    this.#isQuiet = true;
  }

  async #work(run: ClientRun, tree: Coordination): Promise<void> {
    const { randomness, process } = run;
    const { intervalMs } = this.#options;
    for (;;) {
      await this.#environment.scheduler.sleep(randomness.waitAround(intervalMs), process);
      if (this.#isQuiet) return this.#readLast(run, tree);
      try {
        if (randomness.happens(LOCK_PROBABILITY)) await this.#lock(run, tree);
        else if (randomness.happens(0.5)) await this.#write(run, tree, randomness.pick(PATHS));
        else await this.#read(tree, randomness.pick(PATHS));
      } catch (error) {
        this.#environment.scheduler.trace.add(
          process.name,
          `a tree operation failed: ${describeError(error)}`,
        );
      }
    }
  }

  async #readLast({ process }: ClientRun, tree: Coordination): Promise<void> {
    const left = [...PATHS];
    while (left.length > 0) {
      try {
        await this.#read(tree, left[0]!);
        left.shift();
      } catch (error) {
        this.#environment.scheduler.trace.add(
          process.name,
          `a tree operation failed: ${describeError(error)}`,
        );
        await this.#environment.scheduler.sleep(this.#options.intervalMs, process);
      }
    }
    this.isDone = true;
  }

  async #write({ process }: ClientRun, tree: Coordination, path: string): Promise<void> {
    const { check } = this.#options;
    this.#writes += 1;
    const value = `${this.machine}.${this.#writes}`;
    const beganMs = this.#nowMs;
    const write = async (op: 'set' | 'create'): Promise<void> => {
      check.writeInvoked(path, value);
      const { offset } = await tree.multi([{ op, path, value }]);
      if (!process.isAlive) return;
      check.wrote(path, value, offset, beganMs, this.#nowMs);
      this.#options.notifyOthers(path);
    };
    try {
      await write('set');
    } catch (error) {
      if (!(error instanceof TreeRefused) || error.code !== 'noNode') throw error;
      await write('create');
    }
  }

  /** With `fresh`, because other reads may return older values on purpose. */
  async #read(tree: Coordination, path: string): Promise<void> {
    const beganMs = this.#nowMs;
    const { offset, nodes } = await tree.getAll([path], { fresh: true });
    const node = nodes.get(path);
    const value = node && textOf(node.value);
    this.#options.check.read(path, value, node?.modifiedAt ?? -1, offset, beganMs, this.#nowMs);
  }

  async #lock({ randomness, process }: ClientRun, tree: Coordination): Promise<void> {
    const { check } = this.#options;
    const lock = await tree.lock(LOCK);
    if (!process.isAlive) return;
    check.lockAcquired(process.name, lock.fence, () => process.isAlive && lock.isHeld);
    await this.#environment.scheduler.sleep(randomness.between(0, LOCK_HELD_MS_MAX), process);
    check.lockReleased(process.name);
    await lock.release();
  }

  get #nowMs(): number {
    return this.#environment.scheduler.nowMs;
  }
}

const textOf = (bytes: Uint8Array): string => {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
};
