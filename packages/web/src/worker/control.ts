/**
 * Declares the functions through which a web page controls the worker that runs its broker. The page calls them with
 * the RPC library Comlink. Kafka requests and responses bypass Comlink: they use separate MessagePorts, and their
 * buffers are transferred instead of copied.
 */
import type { LogTail } from '@odradek/broker';
import type { Endpoint } from '@odradek/ports';
import type { Credentials } from '../credentials/token-source.ts';
import type { DeliverPort } from '../cluster/peer-ports.ts';
import { originStorage } from '../origin-storage.ts';
import type { HostBrokerOptions, HostStatus, HostedBroker } from './host-broker.ts';

export interface StartOptions extends Omit<
  HostBrokerOptions,
  | 'logger'
  | 'zstdWasm'
  | 'endpoint'
  | 'dialPeer'
  | 'onListening'
  | 'epochSeen'
  | 'credentials'
  | 'wishes'
> {
  readonly zstdWasm?: string;
}

/**
 * An error as a value. The worker's functions return failures instead of throwing them, because Comlink would drop some
 * properties of a thrown error, for example `kind`.
 */
export interface Failure {
  readonly name: string;
  /** The kind of a VolumeError: 'full', 'locked', 'failed', 'closed', 'invalid'. */
  readonly kind?: string;
  readonly message: string;
}

/** The state of a broker in a worker, and of the origin's storage. */
export interface WorkerStatus extends HostStatus {
  readonly epoch: number;
  /** Bytes in use by the origin, and its quota, as the browser reports them. */
  readonly usage?: number;
  readonly quota?: number;
  /** Whether the browser has promised not to delete the data. */
  readonly isPersisted: boolean;
}

/** A member of a cluster has an address of its own. */
export interface MemberOptions extends StartOptions {
  readonly endpoint?: Endpoint;
}

export interface BrokerControl {
  /**
   * @param deliverPort - opens connections to the other members of a cluster
   * @param credentials - for the server of `options.mirror`, or the servers of the cluster
   */
  start(
    options: MemberOptions,
    deliverPort?: DeliverPort,
    credentials?: Credentials,
  ): Promise<Failure | undefined>;
  /** Accepts a client at the other end of the port. */
  connect(port: MessagePort, remoteAddress: string): void;
  /** Accepts the cluster member with this address at the other end of the port. */
  connectPeer(port: MessagePort, address: string): void;
  /** Reports that the member at this address has ended, because its ports do not. */
  peerEnded(address: string): void;
  status(): Promise<WorkerStatus | undefined>;
  readTail(topic: string, partition: number): Promise<StoredTail | undefined>;
  /** Loads the code that a broker with these options may need later. */
  preload(options: StartOptions): Promise<void>;
  /** Resolves when the broker has stopped, with the failure if there was one. */
  ended(): Promise<Failure | undefined>;
  stop(): Promise<Failure | undefined>;
}

/** Controls a worker that shares the broker with the workers of other tabs. */
export interface TabControl {
  /** Is answered as long as the worker's event loop runs. */
  ping(): void;
  /**
   * @param epochSeen - the highest epoch that the page has seen
   * @param credentials - for the server of `options.mirror`, or the servers of the cluster
   */
  start(options: StartOptions, epochSeen: number, credentials?: Credentials): void;
  status(): Promise<TabStatus>;
  /** Loads the code that a broker with these options may need later. */
  preload(options: StartOptions): Promise<void>;
  close(): Promise<void>;
}

/** The end of a replica's log, and where it is stored. */
export interface StoredTail extends LogTail, Pick<HostStatus, 'location'> {}

export interface TabStatus {
  /** The state of the worker: "leading", "waiting" or another state of docs/internals/machines/election.md. */
  readonly role: string;
  /** Why the worker stopped leading, or could not start. */
  readonly failure?: Failure;
  /** The status of the broker while this worker leads. */
  readonly broker?: WorkerStatus;
}

export async function statusOf(host: HostedBroker): Promise<WorkerStatus> {
  const { usage, quota, isPersisted } = await originStorage();
  return {
    ...host.status,
    epoch: host.epoch,
    isPersisted,
    ...(usage !== undefined && { usage }),
    ...(quota !== undefined && { quota }),
  };
}

export function failureOf(error: unknown): Failure {
  if (!(error instanceof Error)) return { name: 'Error', message: String(error) };
  const { name, message } = error;
  const { kind } = error as { kind?: string };
  return kind === undefined ? { name, message } : { name, kind, message };
}
