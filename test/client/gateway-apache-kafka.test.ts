/**
 * Runs the client's test suite through Odradek's gateway, which forwards the requests to a real Apache Kafka. Like
 * apache-kafka.test.ts, these tests need Java.
 */
import { describe, vi } from 'vitest';
import { kafkaToCompare } from '../support/java.ts';
import { gatewayEnvironment } from './gateway-environment.ts';
import { kafkaEnvironment } from './kafka-environment.ts';
import { clientSuite } from './suite/index.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const kafka = await kafkaToCompare();
describe.skipIf(kafka === undefined)('Apache Kafka', () => {
  if (kafka !== undefined) clientSuite(gatewayEnvironment(kafkaEnvironment(kafka)));
});
