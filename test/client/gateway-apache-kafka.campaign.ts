/**
 * Runs the test suite of Odradek's client against a real Apache Kafka, with Odradek's gateway as a proxy between them.
 * These tests need Java, as do those in apache-kafka.campaign.ts.
 */
import { describe, vi } from 'vitest';
import { findKafka } from '../support/java.ts';
import { gatewayEnvironment } from './gateway-environment.ts';
import { kafkaEnvironment } from './kafka-environment.ts';
import { clientSuite } from './suite/index.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const kafka = await findKafka();
describe('Apache Kafka', () => {
  clientSuite(gatewayEnvironment(kafkaEnvironment(kafka)));
});
