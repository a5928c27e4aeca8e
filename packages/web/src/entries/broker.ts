/** The entry point `odradek/broker` for browsers. A page uses this module to start a broker in a web worker. */
import { makeWorker } from '#worker-maker';
import { connect, type Bus, type ConnectOptions } from '@odradek/client';
import { connectOptions } from '@odradek/client/bus';
import { asyncDispose } from '@odradek/ports';
import { checkOptions, rejectBadOptions } from '@odradek/ports/options';
import { startBrokerOptions } from '../option-tables.ts';
import { startBroker as startBrokerWith } from '../worker/start-broker.ts';
import type { StartBrokerOptions, StartedBroker } from '../worker/start-broker.ts';

export { HostedBrokerError } from '../worker/start-broker.ts';
export type { StartBrokerOptions } from '../worker/start-broker.ts';

/** A broker in a worker of this page. Leaving the scope of `await using` stops it. */
export interface EmbeddedBroker extends StartedBroker {
  /** The address for clients that use this broker's `clientHost`. */
  readonly brokers: string;
  /** Connects a client to this broker. Close it before you stop the broker. */
  connect(options?: Partial<ConnectOptions>): Promise<Bus>;
  [Symbol.asyncDispose](): Promise<void>;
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
 * import { startBroker } from 'odradek/broker';
 *
 * const broker = await startBroker({ name: 'my-app' });
 * const bus = await broker.connect({ producer: { mayCreateTopics: true } });
 * await bus.send('greetings', { value: 'hello' });
 * await bus.close();
 * await broker.stop();
 * ```
 */
export const startBroker = async (options: StartBrokerOptions): Promise<EmbeddedBroker> => {
  checkOptions('startBroker', options, startBrokerOptions());
  const worker = options.worker ?? (await makeWorker('broker', options.storage));
  const broker = await startBrokerWith({ ...options, ...(worker && { worker }) });
  const { clientHost: host, bootstrap: brokers, stop } = broker;
  return {
    ...broker,
    brokers,
    connect: (more) =>
      rejectBadOptions('connect', more, connectOptions()) ?? connect({ host, brokers, ...more }),
    [asyncDispose]: stop,
  };
};
