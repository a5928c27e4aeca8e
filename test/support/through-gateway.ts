/**
 * Chooses the servers that web pages connect to in tests. By default these are Odradek brokers. With TEST_GATEWAY=1,
 * they are Odradek gateways: proxies that forward requests to Apache Kafka.
 */
import type { BrokerControl } from './broker-control.ts';
import { controlBrokers } from './broker-control-node.ts';
import { controlGateways } from './gateway-control.ts';

/** True in the test run that `npm run campaign -- --only gateway` starts. */
export const isThroughGateway = process.env['TEST_GATEWAY'] === '1';

/** Brokers of Odradek, or gateways that behave like them. */
export const controlServers = (): BrokerControl & AsyncDisposable =>
  isThroughGateway ? controlGateways() : controlBrokers();
