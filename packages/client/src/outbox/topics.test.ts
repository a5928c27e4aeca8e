import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { Cluster } from '../cluster/cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { ensureOutboxTopics, outboxTopics } from './topics.ts';

const topics = outboxTopics();

it.each<[string, (broker: FakeBroker) => unknown]>([
  ['another tab has just created it', (broker) => broker.createTopic(topics.entries, 1)],
  ['the answer to its creation was lost', (broker) => broker.lostAnswers.add('CreateTopics')],
])('waits for a broker that does not know a topic of the outbox yet, when %s', async (_, cause) => {
  const broker = new FakeBroker();
  const local = new Cluster(broker.host, { bootstrap: [{ host: 'seed', port: 9092 }] });
  cause(broker);
  // The first request asks for three topics. The requests after the creation ask for the first topic.
  broker.errors.set('Metadata', Array<number>(6).fill(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION));
  await broker.clock.runUntil(ensureOutboxTopics(local, topics));
  expect(broker.errors.get('Metadata')).toEqual([]);
  expect([...broker.topics.keys()]).toEqual([topics.entries, topics.journal, topics.refused]);
});
