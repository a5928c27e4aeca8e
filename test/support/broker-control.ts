/**
 * The interface with which a test starts and stops brokers, whether the test runs in Node or in a web page
 * (test/browser). In a page, each method call is forwarded to Node. That is why all arguments and results are plain
 * data, and why this file imports nothing from Node.
 */
import type { Endpoint } from '@odradek/ports';

export interface BrokerOptions {
  /** Kafka's configuration keys. */
  readonly config?: Readonly<Record<string, string>>;
}

/** A broker that a test has started. It may have stopped in the meantime. */
export interface ControlledBroker {
  readonly id: string;
  /** The TCP listener. */
  readonly kafka: Endpoint;
  /** The WebSocket listener. Its path is /kafka. */
  readonly webSocket: Endpoint;
  /** Further addresses of the same cluster. */
  readonly others?: readonly Endpoint[];
}

export interface BrokerControl {
  /** Starts a broker with its own data folder and free ports. */
  start(options?: BrokerOptions): Promise<ControlledBroker>;
  /** Sends SIGTERM and waits until the process has exited. */
  stop(broker: ControlledBroker): Promise<void>;
  /** Sends SIGKILL and waits until the process has exited. */
  kill(broker: ControlledBroker): Promise<void>;
  /** Starts a stopped or killed broker again, with the same folder and ports. */
  restart(broker: ControlledBroker): Promise<void>;
  /** Kills the broker and removes its folder. */
  dispose(broker: ControlledBroker): Promise<void>;
  /** The broker's log so far, as lines of JSON. */
  log(broker: ControlledBroker): Promise<string>;
}
