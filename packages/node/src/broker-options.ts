/**
 * The options of `startBroker`, for `checkOptions`. They have their own file, because the plugin for Vite checks them
 * before it loads the broker.
 */
import type { BlobStore, Logger } from '@odradek/ports';
import type { OptionTable } from '@odradek/ports/options';
import type { App } from '@odradek/rooms/app';

/** The options of `startBroker`. */
export interface BrokerOptions {
  /** A result of `defineApp` of `odradek/app`. The broker then runs its rooms. */
  readonly app?: App;
  /** A store of your own for the bytes of the app's files, in place of the key `odradek.files.store`. */
  readonly blobs?: BlobStore;
  /**
   * The folder for the data. It is created if necessary, and only one broker at a time can use it: the start waits
   * up to 30 s for another process to stop. Without it all data is in memory, and is lost when the broker stops.
   */
  readonly dataDir?: string;
  /**
   * The address on which the broker listens. `0.0.0.0` accepts connections from other machines.
   *
   * @defaultValue '127.0.0.1'
   */
  readonly host?: string;
  /**
   * The port for Kafka's protocol. 0 chooses a free port.
   *
   * @defaultValue 0
   */
  readonly port?: number;
  /**
   * The port for WebSocket clients, the console and metrics. 0 chooses a free port. Without it the broker does not
   * listen for HTTP, unless `config` makes it a member of a cluster. With an app, the port has only `/bus` and the
   * health checks by default.
   */
  readonly httpPort?: number;
  /**
   * Serves the console without a login at `devConsoleUrl`, which only this machine can reach. It is for development, and is
   * ignored with a warning if NODE_ENV is production, or if the broker has TLS, SASL, ACLs or a cluster.
   */
  readonly devConsole?: boolean;
  /** Other configuration with Kafka's keys, for example `{ 'num.partitions': 3 }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /**
   * The log, for example `createNodeLogger()`, which writes to standard error. Without it only the warnings and errors of
   * an app's rooms are logged there, and that `dataDir` is in use or full at the start, or missing in production.
   */
  readonly logger?: Logger;
}

export const BROKER_OPTIONS: OptionTable<BrokerOptions> = {
  app: 'any',
  blobs: 'object',
  dataDir: 'string',
  host: 'string',
  port: 'numeric',
  httpPort: ['numeric', 'boolean'],
  devConsole: 'boolean',
  config: 'record',
  logger: ['object', 'function'],
};

/** Throws a RangeError for `startBroker(app)`. That broker would run without its rooms, and in memory. */
export function refuseBareApp(subject: string, options: unknown): void {
  if (typeof (options as Partial<App> | null | undefined)?.rulesOf === 'function')
    throw new RangeError(`${subject}: the app is one of the options: pass { app }`);
}
