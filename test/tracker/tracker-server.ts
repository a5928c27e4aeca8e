/** Runs the server of a built tracker as a process. The benchmark and the pictures use it, too. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../support/free-port.ts';
import { ACCESS } from '../support/template-access.ts';
import { until } from '../support/until.ts';

export class TrackerServer implements AsyncDisposable {
  readonly port: number;
  readonly url: string;
  /** What its last run has printed. */
  output = '';
  readonly #app: string;
  readonly #variables: NodeJS.ProcessEnv;
  #child: ChildProcess | undefined;
  #closed: Promise<unknown> | undefined;

  static async start(app: string, variables: NodeJS.ProcessEnv): Promise<TrackerServer> {
    const server = new TrackerServer(app, await freePort(), variables);
    await server.start();
    return server;
  }

  private constructor(app: string, port: number, variables: NodeJS.ProcessEnv) {
    [this.#app, this.port, this.url] = [app, port, `http://127.0.0.1:${port}`];
    // Nothing else is inherited, because Better Auth relaxes its checks if the environment is that of a test.
    this.#variables = {
      PATH: process.env['PATH'],
      PORT: String(port),
      ...ACCESS,
      ...variables,
    };
  }

  /** Runs the command of `npm start`, without npm in between, so that signals reach it. */
  async start(): Promise<void> {
    const { scripts } = JSON.parse(readFileSync(join(this.#app, 'package.json'), 'utf8'));
    const args = String(scripts.start).split(' ').slice(1);
    const child = (this.#child = spawn(process.execPath, args, {
      cwd: this.#app,
      env: this.#variables,
    }));
    let isClosed = false;
    this.#closed = once(child, 'close').then(() => (isClosed = true));
    this.output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (this.output += chunk.toString()));
    await until(() => isClosed || this.output.includes('Tracker: http'));
    if (isClosed) throw new Error(`the tracker has exited: ${this.output}`);
  }

  /** Resolves with the exit code. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.#child!.kill(signal);
    await this.#closed;
    return this.#child!.exitCode;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('SIGKILL');
  }
}
