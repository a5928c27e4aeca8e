/**
 * Defines the types that `startBroker` (start-broker.ts) takes and returns. The command `odradek up` calls
 * `startBroker`.
 */
import type { ConfigEntry } from '@odradek/broker';
import type { BlobStore, Dial, Endpoint, Logger, Volume } from '@odradek/ports';
import type { JournalOptions } from '@odradek/storage/node';
import type { App } from '@odradek/rooms/app';
import type { Monitored } from './monitor.ts';
import type { HostedRooms } from './rooms/api.ts';

export type { ConfigEntry } from '@odradek/broker';

export interface StartBrokerOptions {
  /**
   * The configuration. Later entries take precedence. If any entry is invalid, `startBroker` rejects with a
   * BrokerConfigError.
   */
  readonly entries: readonly ConfigEntry[];
  /** Keeps all data in memory. The folder of `log.dirs` is not used. */
  readonly memory: boolean;
  readonly logger: Logger;
  /** Runs the rooms of this app. */
  readonly app?: App | undefined;
  /** The app's own store for the bytes of files. */
  readonly blobs?: BlobStore | undefined;
  /** For the rooms, in place of `logger`. */
  readonly roomsLogger?: Logger | undefined;
  /** Gets the warnings that the data folder is missing, in use or full, in place of `logger`. */
  readonly warnAboutFolder?: (message: string) => void;
  /** Opens the data folder. Tests use it for disks that fail on command. */
  readonly openVolume?: (directory: string, journal?: JournalOptions) => Promise<Volume>;
}

export interface RunningBroker {
  readonly addresses: {
    /** The address for Kafka's protocol over TCP. Undefined if there is no such listener. */
    readonly kafka: Endpoint | undefined;
    /**
     * The address for health, metrics, the console, and Kafka's protocol over WebSocket. Undefined if there is no WS
     * listener.
     */
    readonly http: Endpoint | undefined;
    /** For example "ws://127.0.0.1:9094/kafka". Undefined if no listener has this path. */
    readonly websocket: string | undefined;
    /** For example "ws://127.0.0.1:9094/bus". Undefined without an app. */
    readonly rooms?: string | undefined;
    /** The address of the console for development, if it is served. */
    readonly devConsole?: Endpoint | undefined;
    /** The address for AMQP. Undefined unless `amqp.port` is set. */
    readonly amqp?: Endpoint | undefined;
    /** The address for ZooKeeper's clients. Undefined unless `zookeeper.port` is set. */
    readonly zookeeper?: Endpoint | undefined;
  };
  /** Undefined without an app. */
  readonly rooms?: HostedRooms | undefined;
  readonly monitor: Monitored;
  /** Who reaches what without a login, for example "this machine reaches Kafka, /kafka, /metrics". */
  readonly withoutLogin?: readonly string[];
  /** Connects within this process to the first TCP listener, without a login and as `User:ANONYMOUS`. */
  readonly dialInProcess?: Dial;
  /** The data folder, or "memory". */
  readonly dataLocation: string;
  readonly nodeId: number;
  readonly clusterId: string;
  /** Answers pending requests, flushes the logs, and marks a clean shutdown. Further calls return the same promise. */
  stop(): Promise<void>;
  /** Resolves after `stop`. Rejects if the broker had to stop because of an error, for example a failed disk. */
  readonly stopped: Promise<void>;
}

/** The configuration is invalid. The message has one line for each problem. */
export class BrokerConfigError extends Error {
  override readonly name = 'BrokerConfigError';
}

export type StartBroker = (options: StartBrokerOptions) => Promise<RunningBroker>;
