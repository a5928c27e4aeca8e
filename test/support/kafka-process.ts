/**
 * Starts a real Apache Kafka process in a temporary folder. By default, it is a single node that acts as both broker
 * and controller.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from './free-port.ts';
import type { Kafka } from './java.ts';
import { until } from './until.ts';

const CLUSTER_ID = 'goldengoldengoldengold';
const START_TIMEOUT_MS = 180_000;

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port });
    const settle = (isOpen: boolean) => (): void => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.once('connect', settle(true)).once('error', settle(false));
  });

export class KafkaProcess {
  readonly dataDirectory: string;
  readonly port: number;
  readonly #kafka: Kafka;
  readonly #folder: string;
  readonly #properties: string;
  #child: ChildProcess | undefined;

  /** Formats the folder and starts the broker. */
  static async start(
    kafka: Kafka,
    config: Readonly<Record<string, string>> | ((port: number) => Record<string, string>) = {},
  ): Promise<KafkaProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'kafka-test-'));
    const [port, controllerPort] = [await freePort(), await freePort()];
    const broker = new KafkaProcess(kafka, folder, port);
    const all = {
      'process.roles': 'broker,controller',
      'node.id': '1',
      'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
      listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
      'controller.listener.names': 'CONTROLLER',
      'log.dirs': broker.dataDirectory,
      'offsets.topic.replication.factor': '1',
      'transaction.state.log.replication.factor': '1',
      'transaction.state.log.min.isr': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.replication.factor': '1',
      'share.coordinator.state.topic.min.isr': '1',
      'group.initial.rebalance.delay.ms': '0',
      ...(typeof config === 'function' ? config(port) : config),
    };
    const lines = Object.entries(all).map(([key, value]) => `${key}=${value}`);
    await writeFile(broker.#properties, lines.join('\n'));
    const args = ['format', '-t', CLUSTER_ID, '-c', broker.#properties];
    const { code, stdout, stderr } = await kafka.run('kafka.tools.StorageTool', args);
    if (code !== 0) throw new Error(`${stdout}${stderr}`);
    await broker.start();
    return broker;
  }

  private constructor(kafka: Kafka, folder: string, port: number) {
    this.#kafka = kafka;
    this.#folder = folder;
    this.#properties = join(folder, 'server.properties');
    this.dataDirectory = join(folder, 'data');
    this.port = port;
  }

  get bootstrap(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Starts the broker. After a stop, it uses the same folder again. */
  async start(): Promise<void> {
    const child = spawn('java', this.#kafka.command('kafka.Kafka', this.#properties), {
      stdio: 'ignore',
    });
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
    this.#child = child;
    await until(async () => {
      if (child.exitCode !== null) throw new Error(`Apache Kafka exited with ${child.exitCode}`);
      return isListening(this.port);
    }, START_TIMEOUT_MS);
  }

  /** A clean shutdown: Kafka trims its indexes and writes snapshots. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null) return;
    child.kill('SIGTERM');
    await once(child, 'exit');
  }

  /** Ends the process as a crash does. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  async dispose(): Promise<void> {
    await this.kill();
    await rm(this.#folder, { recursive: true, force: true });
  }
}
