/**
 * Simulates a machine that runs a broker. The broker's code is the same as in production, but the disk, the network and
 * the clock are simulated, and the clock is slightly skewed. Both the files on the disk and the clock skew persist when
 * the broker restarts.
 */
import { Broker, type BrokerOptions, type ConfigEntry } from '@odradek/broker';
import { createPatternEngine } from '@odradek/broker/pattern-engine';
import {
  CompressionError,
  type Compression,
  type LogFields,
  type Logger,
  type Probe,
} from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { crc32cJs } from '@odradek/protocol';
import { SeededRandom } from '../seeded-random.ts';
import { journalLimits } from '../disk/journal-limits.ts';
import { VirtualDisk } from '../disk/virtual-disk.ts';
import type { Network } from '../network/network.ts';
import type { Process } from '../time/process.ts';
import type { Scheduler } from '../time/scheduler.ts';
import { VirtualClock, type MachineTime } from '../time/virtual-clock.ts';
import type { Trace } from '../trace.ts';
import { allParts } from '@odradek/broker/all-parts';

export type NodeState = 'down' | 'starting' | 'running' | 'stopping';

export interface BrokerNodeOptions {
  readonly nodeId: number;
  readonly machine: string;
  readonly entries: readonly ConfigEntry[];
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly trace: Trace;
  readonly time: MachineTime;
  readonly probe: Probe;
  /** The broker runs in a browser tab: it connects to other brokers, and accepts no connections. */
  readonly isTab?: boolean;
  /** Called when the broker is about to start. */
  readonly onStart: () => void;
  /** An assertion of a log or a replica has failed. A restart would hide that. */
  readonly onBrokenInvariant: (message: string) => void;
}

export const KAFKA_PORT = 9092;
/** The port for the other brokers of the cluster. */
export const PEER_PORT = 9094;
const LISTENER_NAME = 'PLAINTEXT';
const PEER_LISTENER_NAME = 'WS';

export class BrokerNode {
  readonly nodeId: number;
  readonly machine: string;
  readonly disk: VirtualDisk;
  readonly time: MachineTime;
  state: NodeState = 'down';
  /** The error with which the broker has exited by itself. Undefined if there was none. */
  failure: string | undefined;
  /** The number of starts. */
  starts = 0;
  /** For its next start: when its disk was restored from a backup. */
  restoredMs: number | undefined;
  /** Starts what else runs in the broker's process. */
  onRunning: (process: Process, broker: Broker) => void = () => {};
  /** For its next start. Without them, it cannot copy from another cluster. */
  linkRunners: ((process: Process) => NonNullable<BrokerOptions['linkRunners']>) | undefined;
  readonly #options: BrokerNodeOptions;
  #boots = 1;
  #process: Process | undefined;
  #broker: Broker | undefined;

  constructor(options: BrokerNodeOptions) {
    this.#options = options;
    this.nodeId = options.nodeId;
    this.machine = options.machine;
    this.time = options.time;
    this.disk = new VirtualDisk(
      options.scheduler,
      new SeededRandom(options.seed, `disk of ${options.machine}`),
      options.machine,
    );
  }

  get isTab(): boolean {
    return this.#options.isTab === true;
  }

  get broker(): Broker | undefined {
    return this.#broker;
  }

  get process(): Process | undefined {
    return this.#process;
  }

  get isUp(): boolean {
    return this.state === 'running';
  }

  /** Starts the broker if it is down. `state` shows the progress. */
  start(): void {
    if (this.state !== 'down') return;
    const { scheduler, network, trace } = this.#options;
    this.starts += 1;
    this.#options.onStart();
    this.failure = undefined;
    this.state = 'starting';
    network.powerOn(this.machine);
    const run = `${this.machine} run ${this.starts}`;
    const process = scheduler.startProcess(run, this.machine);
    this.#process = process;
    trace.milestone(this.machine, `starts (run ${this.starts})`);
    this.#run(process, run).catch((error: unknown) => this.#ended(process, error));
  }

  async #run(process: Process, run: string): Promise<void> {
    const { scheduler, network, entries, seed, probe } = this.#options;
    const clock = new VirtualClock(scheduler, process, this.time);
    const logger = traceLogger(this.#options, process);
    const random = new SeededRandom(seed, `journal of ${run}`);
    const limits = this.isTab ? undefined : journalLimits(random);
    const onFailed = (error: Error): void => void this.#ended(process, error);
    const volume = await this.disk.journal.open(
      this.disk.mount(process),
      limits && { clock, random, logger, limits, onFailed },
    );
    if (!process.isAlive) return;
    const broker = new Broker({
      entries,
      volume,
      clock,
      random: new SeededRandom(seed, run),
      logger,
      crc32c: crc32cJs,
      compression: noCompression,
      loadPatternEngine: async () => createPatternEngine(),
      importedParts: allParts,
      bootId: `boot ${this.#boots}`,
      dialPeer: network.dialFrom(process),
      isReachable: this.#options.isTab !== true,
      probe,
      restoredMs: this.restoredMs,
      ...(this.linkRunners && { linkRunners: this.linkRunners(process) }),
    });
    this.#broker = broker;
    await this.#serve(process, broker);
    await volume.close();
    await this.#ended(process, undefined);
  }

  async #serve(process: Process, broker: Broker): Promise<void> {
    const { network, trace } = this.#options;
    const address = { host: this.machine, port: KAFKA_PORT };
    const peerAddress = { host: this.machine, port: PEER_PORT };
    const listen = (): void => {
      if (this.#options.isTab === true) return;
      network.listen(process, address, (connection) => broker.accept(connection, LISTENER_NAME));
      network.listen(process, peerAddress, (connection) => broker.acceptPeer(connection));
    };
    // A member of a cluster needs the other members for its recovery, so it must accept connections first.
    if (broker.isMember) listen();
    const listeners = [
      { name: LISTENER_NAME, ...address },
      { name: PEER_LISTENER_NAME, ...peerAddress },
    ];
    await broker.recover(listeners);
    if (!broker.isMember) listen();
    await broker.open(listeners);
    if (!process.isAlive) return;
    if (this.state === 'starting') this.state = 'running';
    trace.milestone(this.machine, 'runs');
    if (broker.isReady) this.onRunning(process, broker);
    await broker.stopped;
  }

  /** The broker has exited by itself, with or without an error. */
  async #ended(process: Process, error: unknown): Promise<void> {
    if (!process.isAlive) return;
    if (error !== undefined) {
      this.failure = messageOf(error);
      this.#options.trace.milestone(this.machine, `has exited: ${this.failure}`);
    }
    this.#endProcess(process);
    this.disk.kill();
  }

  /** An orderly shutdown (SIGTERM). */
  stop(): void {
    if (this.state !== 'running') return;
    this.state = 'stopping';
    this.#options.trace.milestone(this.machine, 'is asked to stop');
    this.#broker?.stop().catch(() => {});
  }

  /** SIGKILL, as with `kill -9`. The page cache survives. */
  kill(): void {
    if (this.#process === undefined) return;
    this.#options.trace.milestone(this.machine, 'is killed');
    this.#endProcess(this.#process);
    this.disk.kill();
  }

  /**
   * A power failure. Data that was not flushed may be lost. Other machines do not notice that their connections have
   * ended. The machine gets a new boot id.
   */
  cutPower(): void {
    this.#options.network.powerOff(this.machine);
    this.#boots += 1;
    this.#options.trace.milestone(this.machine, 'loses power');
    if (this.#process !== undefined) this.#endProcess(this.#process);
    this.disk.cutPower();
  }

  /** SIGSTOP, or a long garbage collection. */
  pause(): void {
    if (this.#process === undefined || this.#process.isPaused) return;
    this.#options.trace.milestone(this.machine, 'is paused');
    this.#options.scheduler.pause(this.#process);
  }

  resume(): void {
    if (this.#process?.isPaused !== true) return;
    this.#options.trace.milestone(this.machine, 'is resumed');
    this.#options.scheduler.resume(this.#process);
  }

  /** The problems that the broker's health check reports. */
  problems(): readonly string[] {
    return this.#broker?.problems() ?? ['the broker does not run'];
  }

  #endProcess(process: Process): void {
    // Replication would repair most of what such an entry damages, so no other rule is likely to notice it.
    const stale = this.#broker && this.disk.journal.contradictedFile(this.disk.memory);
    if (stale !== undefined)
      this.#options.onBrokenInvariant(`${this.machine}: the journal has a stale entry of ${stale}`);
    process.end();
    this.#process = undefined;
    this.#broker = undefined;
    this.state = 'down';
  }
}

export const traceLogger = (
  {
    trace,
    machine,
    onBrokenInvariant,
  }: Pick<BrokerNodeOptions, 'trace' | 'machine' | 'onBrokenInvariant'>,
  process: Process,
): Logger => {
  const log = (level: string) => (message: string, fields?: LogFields) => {
    // An ended process logs nothing, though its code may still run until its next event.
    if (!process.isAlive) return;
    trace.add(machine, `${level} ${message}${fieldsText(fields)}`);
    const error = fields?.['error'];
    if (error instanceof Error && error.name === 'BrokenInvariantError')
      onBrokenInvariant(`${machine}, ${String(fields?.['folder'])}: ${error.message}`);
  };
  const logger: Logger = {
    debug() {},
    info: log('info'),
    warn: log('warn'),
    error: log('error'),
    child: () => logger,
  };
  return logger;
};

const fieldsText = (fields: LogFields | undefined): string =>
  Object.entries(fields ?? {})
    .map(([key, value]) => ` ${key}=${messageOf(value)}`)
    .join('');

/** The workload does not use compression, which has tests of its own. */
export const noCompression: Compression = {
  compress() {
    throw new CompressionError('unsupported', 'the simulation has no compression');
  },
  decompress() {
    throw new CompressionError('unsupported', 'the simulation has no compression');
  },
};
