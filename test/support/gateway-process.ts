/**
 * Runs the command `odradek gateway` as a process of its own. A gateway is a proxy between Kafka clients and the
 * brokers of a cluster. The gateway process is killed when the test process exits.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Endpoint } from '@odradek/ports';
import { freePort } from './free-port.ts';
import { until } from './until.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));

export interface GatewayProcessOptions {
  /** The brokers behind the gateway, as "host:port". */
  readonly brokers: readonly string[];
  /** Kafka's configuration keys for the gateway's own listeners. */
  readonly config?:
    | Readonly<Record<string, string>>
    | ((ports: Ports) => Promise<Readonly<Record<string, string>>>);
  /** The port for Kafka clients. Set it if the gateway must listen at the address of a former broker. */
  readonly port?: number;
}

interface Ports {
  readonly port: number;
  readonly httpPort: number;
}

export class GatewayProcess {
  readonly kafka: Endpoint;
  readonly webSocket: Endpoint;
  readonly #brokers: readonly string[];
  readonly #config: Readonly<Record<string, string>>;
  #child: ChildProcess | undefined;
  #stderr = '';

  /** Resolves when the gateway is ready. */
  static async start(options: GatewayProcessOptions): Promise<GatewayProcess> {
    const ports = { port: options.port ?? (await freePort()), httpPort: await freePort() };
    const { brokers, config = {} } = options;
    const settings = typeof config === 'function' ? await config(ports) : config;
    const gateway = new GatewayProcess(brokers, settings, ports);
    await gateway.start();
    return gateway;
  }

  private constructor(
    brokers: readonly string[],
    config: Readonly<Record<string, string>>,
    { port, httpPort }: Ports,
  ) {
    this.#brokers = brokers;
    this.#config = config;
    this.kafka = { host: '127.0.0.1', port };
    this.webSocket = { host: '127.0.0.1', port: httpPort };
  }

  get log(): string {
    return this.#stderr;
  }

  /** Starts the gateway, or starts it again with the same ports. */
  async start(): Promise<void> {
    const args = ['gateway', '--json', '--brokers', this.#brokers.join()];
    args.push('--port', String(this.kafka.port), '--http-port', String(this.webSocket.port));
    for (const [key, value] of Object.entries(this.#config)) args.push('--set', `${key}=${value}`);
    const child = spawn(process.execPath, [COMMAND, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
    child.stderr.on('data', (chunk) => (this.#stderr += String(chunk)));
    this.#child = child;
    const exit = once(child, 'exit').then(([code]) => {
      throw new Error(`the gateway exited with code ${code}:\n${this.#stderr}`);
    });
    exit.catch(() => {});
    await Promise.race([once(createInterface(child.stdout), 'line'), exit]);
    const { host, port } = this.webSocket;
    await until(async () => (await fetch(`http://${host}:${port}/readyz`)).status === 200);
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, 'exit');
  }
}
