/**
 * Runs clients that contend for one lock, and collects each client's history: a list of events such as acquiring or
 * releasing the lock. Each client is a separate process that uses kazoo, a ZooKeeper library for Python.
 */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { killOnExit } from '../support/broker-process.ts';
import { keepLog } from '../support/broker-logs.ts';
import { until } from '../support/until.ts';
import { hostsOf, ROOT, type Ensemble } from './ensemble.ts';
import { installKazoo, PYTHON } from './kazoo/install.ts';
import { monotonicMs, type History, type LockEvent } from './locks-history.ts';

export const SESSION_TIMEOUT_MS = 10_000;
const CLIENTS_PER_SERVER = 2;
const PROGRAM = join(ROOT, 'test/zookeeper/locks_client.py');

export class Contenders implements Disposable {
  readonly #histories: LockEvent[][] = [];
  readonly #children: ChildProcessWithoutNullStreams[] = [];
  #errors = '';
  #ended = 0;

  static async start(ensemble: Ensemble): Promise<Contenders> {
    return new Contenders(ensemble, await installKazoo());
  }

  private constructor({ members }: Ensemble, env: NodeJS.ProcessEnv) {
    keepLog('the kazoo clients logged last', () => this.#errors.split('\n'));
    for (let client = 0; client < members.length * CLIENTS_PER_SERVER; client++) {
      // A client tries the servers in this order. So every server has clients at the start.
      const order = members.map((_, at) => members[(client + at) % members.length]!);
      const child = spawn(PYTHON, [PROGRAM, hostsOf(order), String(SESSION_TIMEOUT_MS)], { env });
      const history: LockEvent[] = [];
      killOnExit(child);
      createInterface(child.stdout).on('line', (it) => history.push(JSON.parse(it) as LockEvent));
      child.stderr.on('data', (chunk: Buffer) => (this.#errors += chunk.toString()));
      // A write fails if the client has exited. `#until` reports this.
      child.stdin.on('error', () => {});
      child.on('close', () => (this.#ended += 1));
      this.#children.push(child);
      this.#histories.push(history);
    }
  }

  /** Waits until every client has acquired the lock again. */
  async progress(): Promise<void> {
    const sinceMs = monotonicMs();
    await this.#until(() => this.#histories.every((it) => has(it, 'acquired', sinceMs)));
  }

  /** Waits until a client has the lock and keeps it. It releases the lock after `go`. */
  async keep(): Promise<void> {
    const sinceMs = monotonicMs();
    for (const { stdin } of this.#children) stdin.write('keep\n');
    await this.#until(() => this.#histories.some((it) => has(it, 'keeping', sinceMs)));
  }

  go(): void {
    for (const { stdin } of this.#children) stdin.write('go\n');
  }

  /** Lets all clients end, and resolves to their histories. */
  async finish(): Promise<readonly History[]> {
    for (const { stdin } of this.#children) stdin.end();
    await until(() => this.#ended === this.#children.length);
    return this.#histories;
  }

  [Symbol.dispose](): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }

  async #until(holds: () => boolean): Promise<void> {
    await until(() => this.#ended > 0 || holds()).catch((cause: unknown) => {
      const last = this.#histories.map((it) => JSON.stringify(it.slice(-3))).join('\n');
      throw new Error(`the clients make no progress. Their last events:\n${last}`, { cause });
    });
    if (this.#ended > 0) throw new Error(`a client has exited:\n${this.#errors}`);
  }
}

const has = (history: History, kind: LockEvent['kind'], sinceMs: number): boolean =>
  history.some((it) => it.kind === kind && it.atMs > sinceMs);
