/**
 * Starts a broker in a worker of this page. Clients connect to the broker over MessagePorts. If the broker belongs to a
 * cluster whose other brokers run on servers, clients can also connect to those brokers.
 */
import type { ClientHost } from '@odradek/client';
import { createBrowserClientHost } from '../client-host.ts';
import type { Credentials } from '../credentials/token-source.ts';
import { askToKeep } from '../origin-storage.ts';
import type { StartOptions, WorkerStatus } from './control.ts';
import { HOSTED_ENDPOINT, dialHostedOr } from './endpoint.ts';
import { launchBroker } from './launch-broker.ts';

export { HostedBrokerError } from './failure.ts';

export interface StartBrokerOptions extends StartOptions {
  /**
   * Creates a worker that runs `odradek/broker-worker`. Needed if the Content-Security-Policy of the page forbids
   * `blob:`, and for applications whose bundler does not create the worker.
   */
  readonly worker?: () => Worker;
  /**
   * Returns a token for the server of `mirror`, if that requires a login, or for the servers of the cluster that this
   * broker joins over TLS (`controller.quorum.voters`). It is called again when the token ends.
   */
  readonly credentials?: Credentials;
  /**
   * Asks the browser not to delete the data when it needs space. Some browsers ask the user.
   *
   * @defaultValue false
   */
  readonly persist?: boolean;
}

/** A broker in a worker of this page. */
export interface StartedBroker {
  /** The environment for clients. It connects to this broker. */
  readonly clientHost: ClientHost;
  /** The address for clients that use `clientHost`. */
  readonly bootstrap: string;
  readonly worker: Worker;
  /** Returns the state of the broker and its storage. Rejects with HostedBrokerError if the broker has ended. */
  status(): Promise<WorkerStatus>;
  /** Stops the broker cleanly: pending requests are answered, and the logs are closed. */
  stop(): Promise<void>;
  /** Ends the worker immediately, like a crash. */
  terminate(): void;
  /** Resolves after `stop` or `terminate`. Rejects if the broker had to stop because of an error. */
  readonly ended: Promise<void>;
}

/**
 * Starts a broker in a worker of this page, on the storage of the page's origin. Resolves when the broker accepts
 * requests.
 *
 * @throws VolumeError of kind `locked` when another page uses the data of this name
 * @throws HostedBrokerError when the broker or its worker cannot start, for example because `config` is invalid
 *
 * @example
 * ```js
 * import { connect } from '@odradek/client';
 * import { startBroker } from '@odradek/web/broker';
 *
 * const broker = await startBroker({ name: 'my-app' });
 * const bus = await connect({ host: broker.clientHost, brokers: broker.bootstrap });
 * await bus.close();
 * await broker.stop();
 * ```
 */
export async function startBroker(options: StartBrokerOptions): Promise<StartedBroker> {
  const { worker: makeWorker, persist, credentials, ...start } = options;
  const { secure } = start;
  const clientHost = createBrowserClientHost(secure === undefined ? {} : { secure });
  const launched = launchBroker({
    start,
    worker: makeWorker,
    clock: clientHost.clock,
    credentials,
  });
  await Promise.all([launched.started, persist === true ? askToKeep() : undefined]);
  const { worker, dial, status, stop, terminate, ended } = launched;
  return {
    clientHost: { ...clientHost, dial: dialHostedOr(dial, clientHost.dial) },
    bootstrap: `${HOSTED_ENDPOINT.host}:${HOSTED_ENDPOINT.port}`,
    worker,
    status,
    stop,
    terminate,
    ended,
  };
}
