/**
 * Runs the tests of the client with a real Apache Kafka. These tests need Java and Kafka's jars, so only a campaign
 * runs them: `npm run campaign -- --only apache-kafka`.
 */
import { vi } from 'vitest';
import { findKafka } from '../support/java.ts';
import { kafkaEnvironment } from './kafka-environment.ts';
import { clientSuite } from './suite/index.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const kafka = await findKafka();
clientSuite(kafkaEnvironment(kafka));
