/**
 * Starts the servers that tests of web pages connect to. Normally these are Odradek brokers.
 * With `npm run campaign -- --only gateway` they are gateways instead: proxies that forward requests to Apache Kafka.
 */
import type { BrokerControl } from './broker-control.ts';
import { controlBrokers } from './broker-control-node.ts';
import { controlGateways } from './gateway-control.ts';

export const isThroughGateway = process.env['TEST_GATEWAY'] === '1';

/** Brokers of Odradek, or gateways that behave like them. */
export const controlServers = (): BrokerControl & AsyncDisposable =>
  isThroughGateway ? controlGateways() : controlBrokers();
