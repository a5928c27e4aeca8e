/**
 * Tests that Odradek answers requests in the same way as a real Apache Kafka. Both receive the same requests, and most
 * of the requests are invalid in some way. The responses must have the same error codes, offsets, states and structure.
 * Ids, addresses and the texts of error messages may differ.
 *
 * Kafka's answers are stored in this folder, so the tests need no Java (test/support/kafka-answers.ts).
 */
import { afterAll, beforeAll, describe, vi } from 'vitest';
import { kafkaToCompare, kafkaVersion } from '../support/java.ts';
import { BothBrokers } from './both-brokers.ts';
import { brokerTests, configTests } from './configs.ts';
import { consumerGroupErrorTests, consumerGroupTests } from './consumer-groups.ts';
import { activeGroupTests, committedOffsetTests, groupErrorTests } from './groups.ts';
import { fetchTests, offsetTests, recordTests, transactionTests } from './records.ts';
import { shareGroupErrorTests, shareGroupTests } from './share-groups.ts';
import { changeTopicTests, createTopicTests, metadataTests } from './topics.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const kafka = await kafkaToCompare();
describe(`the responses of Odradek and of Apache Kafka ${kafkaVersion()}`, () => {
  const both = new BothBrokers();
  beforeAll(() => both.start(kafka));
  afterAll(() => both.stop());
  // The order matters: later tests use the records, topics and configuration of earlier ones.
  recordTests(both);
  transactionTests(both);
  fetchTests(both);
  offsetTests(both);
  createTopicTests(both);
  changeTopicTests(both);
  metadataTests(both);
  configTests(both);
  brokerTests(both);
  groupErrorTests(both);
  committedOffsetTests(both);
  activeGroupTests(both);
  consumerGroupErrorTests(both);
  consumerGroupTests(both);
  shareGroupErrorTests(both);
  shareGroupTests(both);
});
