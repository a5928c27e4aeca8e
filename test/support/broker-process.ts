/**
 * Runs a broker as a process of the `odradek` command. A test can send any signal to the process, and start the broker
 * again with the same folder and port. The broker is killed when the test process exits.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Endpoint } from '@odradek/ports';
import { keepLog } from './broker-logs.ts';

/** The benchmark sets TEST_COMMAND to the command of the installed package. */
export const COMMAND =
  process.env['TEST_COMMAND'] ??
  fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
/**
 * A broker makes about twenty writes during its start, one after another. On a slow disk, each of them can take
 * seconds.
 */
const START_TIMEOUT_MS = 180_000;
/** When the log is longer, only its last part is kept. */
const LOG_BYTES_MAX = 16 * 1024 * 1024;
const LOG_LINES_IN_ERROR = 30;

export interface BrokerProcessOptions {
  readonly dataDirectory: string;
  /**
   * With the default 0, the broker uses any free port. Give a port if the broker must keep its address after a restart.
   */
  readonly port?: number;
  readonly httpPort?: number;
  /** Kafka's configuration keys. */
  readonly config?: Readonly<Record<string, string>>;
  /** The file of the command. By default, that of this checkout. */
  readonly command?: string | undefined;
  /** Further flags of the command. */
  readonly flags?: readonly string[];
  /** Flags for Node itself, for example --max-old-space-size. */
  readonly nodeFlags?: readonly string[];
  /** A program that starts Node, with its own arguments, for example `unshare --pid`. */
  readonly within?: readonly string[];
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** One line of the broker's log. */
export interface LogLine {
  readonly level: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

/** The broker exited before it printed its addresses. */
export class BrokerDidNotStart extends Error {
  override readonly name = 'BrokerDidNotStart';
  readonly exit: Exit;
  readonly stderr: string;
  constructor(exit: Exit, stderr: string) {
    super(
      `the broker exited (code ${exit.code}, signal ${exit.signal}) before it was ready:\n${stderr}`,
    );
    this.exit = exit;
    this.stderr = stderr;
  }
}

/** `spawn` returns at once, so that a test can kill the broker during its start. `start` waits until it is ready. */
export class BrokerProcess {
  readonly exited: Promise<Exit>;
  readonly #child: ChildProcess;
  readonly #printedLine: Promise<void>;
  #stdout = '';
  #stderr = '';
  #exit: Exit | undefined;
  #kafka: Endpoint | undefined;
  #websocket = '';
  #http = '';
  #amqp = '';
  #zookeeper = '';

  static spawn(options: BrokerProcessOptions): BrokerProcess {
    return new BrokerProcess(options);
  }

  static async start(options: BrokerProcessOptions): Promise<BrokerProcess> {
    const broker = new BrokerProcess(options);
    await broker.up();
    return broker;
  }

  private constructor({
    dataDirectory,
    port = 0,
    httpPort = 0,
    config = {},
    command = COMMAND,
    flags = [],
    nodeFlags = [],
    within = [],
  }: BrokerProcessOptions) {
    const args = [
      'up',
      '--json',
      '--data-dir',
      dataDirectory,
      '--port',
      String(port),
      '--http-port',
      String(httpPort),
    ];
    for (const [key, value] of Object.entries(config)) args.push('--set', `${key}=${value}`);
    const [program, ...rest] = [...within, process.execPath, ...nodeFlags, command, ...args];
    this.#child = spawn(program!, [...rest, ...flags], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    killOnExit(this.#child);
    keepLog(`the broker of process ${this.#child.pid} logged last`, () =>
      this.#stderr.trimEnd().split('\n'),
    );
    this.#printedLine = new Promise((resolve) => {
      this.#child.stdout!.setEncoding('utf8').on('data', (text: string) => {
        this.#stdout += text;
        if (text.includes('\n')) resolve();
      });
    });
    this.#child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text;
      if (this.#stderr.length > LOG_BYTES_MAX)
        this.#stderr = this.#stderr.slice(-LOG_BYTES_MAX / 2);
    });
    // 'close' comes after all output has been read. 'exit' may come earlier.
    this.exited = new Promise((resolve, reject) => {
      this.#child.on('error', reject);
      this.#child.on('close', (code, signal) => resolve((this.#exit = { code, signal })));
    });
    this.exited.catch(() => {});
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** The address of the Kafka listener. Available after `up`. */
  get kafka(): Endpoint {
    return this.#kafka!;
  }

  get bootstrap(): string {
    return `${this.kafka.host}:${this.kafka.port}`;
  }

  /** "ws://127.0.0.1:49152/kafka" */
  get websocket(): string {
    return this.#websocket;
  }

  /** "http://127.0.0.1:49152" */
  get http(): string {
    return this.#http;
  }

  /** For example "127.0.0.1:5672". Empty unless `amqp.port` is set. */
  get amqp(): string {
    return this.#amqp;
  }

  /** Empty unless `zookeeper.port` is set. */
  get zookeeper(): string {
    return this.#zookeeper;
  }

  get hasExited(): boolean {
    return this.#exit !== undefined;
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** The log so far. Lines that are not JSON, such as a crash report of Node, have the level "raw". */
  get log(): readonly LogLine[] {
    return this.#stderr
      .split('\n')
      .filter((line) => line !== '')
      .map((line): LogLine => {
        try {
          return JSON.parse(line) as LogLine;
        } catch {
          return { level: 'raw', msg: line };
        }
      });
  }

  /** Runs a step. If it fails, the error contains the end of the broker's log. */
  async withLog<T>(step: () => Promise<T>): Promise<T> {
    try {
      return await step();
    } catch (error) {
      const tail = this.#stderr.split('\n').slice(-LOG_LINES_IN_ERROR).join('\n');
      throw new Error(
        `${error instanceof Error ? error.message : String(error)}\nThe broker's log ends:\n${tail}`,
        { cause: error },
      );
    }
  }

  /** Waits until the broker has printed its addresses. */
  async up(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const timedOut = new Promise((resolve) => (timer = setTimeout(resolve, START_TIMEOUT_MS)));
    await Promise.race([this.#printedLine, this.exited, timedOut]).finally(() =>
      clearTimeout(timer),
    );
    if (!this.#stdout.includes('\n')) {
      if (this.#exit !== undefined) throw new BrokerDidNotStart(this.#exit, this.#stderr);
      await this.kill('SIGKILL');
      throw new Error(`the broker was not ready after ${START_TIMEOUT_MS} ms:\n${this.#stderr}`);
    }
    const where = JSON.parse(this.#stdout) as {
      kafka: string;
      websocket?: string;
      http?: string;
      amqp?: string;
      zookeeper?: string;
    };
    const colon = where.kafka.lastIndexOf(':');
    this.#kafka = { host: where.kafka.slice(0, colon), port: Number(where.kafka.slice(colon + 1)) };
    this.#websocket = where.websocket ?? '';
    this.#http = where.http ?? '';
    this.#amqp = where.amqp ?? '';
    this.#zookeeper = where.zookeeper ?? '';
  }

  /** Sends the signal and waits until the process has exited. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    this.#child.kill(signal);
    return this.exited;
  }

  /** For `await using`: kills the process if it still runs. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#exit === undefined) await this.kill('SIGKILL');
  }
}

const alive = new Set<ChildProcess>();

/** Kills the child when this process exits, whatever the result of the test. */
export function killOnExit(child: ChildProcess): void {
  if (alive.size === 0 && !process.listeners('exit').includes(killAll)) {
    process.on('exit', killAll);
    exitOnTermination();
  }
  alive.add(child);
  child.on('exit', () => alive.delete(child));
}

const terminate = (): void => process.exit(143);

/** Vitest ends a worker with SIGTERM. Without a handler there would be no 'exit' event. */
export function exitOnTermination(): void {
  if (!process.listeners('SIGTERM').includes(terminate)) process.once('SIGTERM', terminate);
}

function killAll(): void {
  for (const child of alive) child.kill('SIGKILL');
}
