/**
 * Defines `TestEnvironment`, which describes where the client's tests run (such as Node or a web page) and how they
 * reach a broker (such as TCP or WebSocket). This file has no Node imports, so that web pages can load it too.
 */
import type { ClientHost } from '@odradek/client';
import type { Endpoint } from '@odradek/ports';
import type { BrokerControl, ControlledBroker } from '../../support/broker-control.ts';

export interface TestEnvironment {
  /** For example "TCP" or "WebSocket in Chromium". */
  readonly name: string;
  readonly brokers: BrokerControl;
  /** The platform functions that the client needs. */
  host(): ClientHost;
  /** The address of the broker that the client connects to. */
  endpointOf(broker: ControlledBroker): Endpoint;
  /** The broker is an Apache Kafka. Tests of features that Kafka does not have behave differently. */
  readonly isApacheKafka?: boolean;
  /** The client connects to a gateway, which looks like a cluster of one broker without storage. */
  readonly isGateway?: boolean;
  /** Writes records to partition 0, each in a transaction of its own that is committed (true) or aborted (false). */
  writeTransactions?(topic: string, values: readonly (readonly [string, boolean])[]): Promise<void>;
}
