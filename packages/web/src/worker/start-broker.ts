/**
 * Starts a broker in a worker of this page. Clients connect to the broker over MessagePorts. If the broker belongs to a
 * cluster whose other brokers run on servers, clients can also connect to those brokers.
 */
import type { ClientHost } from '@odradek/client';
import { createBrowserClientHost } from '../client-host.ts';
import { askToKeep } from '../origin-storage.ts';
import type { StartOptions, WorkerStatus } from './control.ts';
import { HOSTED_ENDPOINT, dialHostedOr } from './endpoint.ts';
import type { HostBrokerOptions } from './host-broker.ts';
import { launchBroker } from './launch-broker.ts';

export { HostedBrokerError } from './failure.ts';

export interface StartBrokerOptions extends StartOptions, Pick<HostBrokerOptions, 'credentials'> {
  /**
   * Creates a worker that runs `odradek/broker-worker`. Needed if the Content-Security-Policy of the page forbids
   * `blob:`, and for applications whose bundler does not create the worker.
   */
  readonly worker?: () => Worker;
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

/** As `startBroker` of entries/broker.ts, which adds the package's worker and `connect`. */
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
