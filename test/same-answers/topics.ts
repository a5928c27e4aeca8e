/**
 * Compares the responses of Odradek and Apache Kafka to requests about topics, partitions and metadata. Most of the
 * requests are invalid in some way.
 */
import { ZERO_UUID } from '@odradek/protocol';
import { it } from 'vitest';
import { ask } from './apis.ts';
import type { BothBrokers } from './both-brokers.ts';
import { comparable } from './comparable.ts';
import { topic, topics, UNKNOWN_ID } from './requests.ts';

/**
 * Each test name ends a sentence that begins in same-answers.test.ts: "the responses of Odradek and of Apache Kafka
 * … are the same for …".
 */
export function createTopicTests({ same }: BothBrokers): void {
  it('are the same for CreateTopics', async () => {
    for (const version of [2, 5, 7]) {
      await same('createTopics', version, topics(topic('plain', 1)));
      await same(
        'createTopics',
        version,
        topics(topic('bad name', 1), topic('', 1), topic('..', 1), topic('x'.repeat(250), 1)),
      );
      await same(
        'createTopics',
        version,
        topics(
          topic('none', 0),
          topic('negative', -2),
          topic('replicas', 1, {}, 3),
          topic('norep', 1, {}, 0),
        ),
      );
      await same(
        'createTopics',
        version,
        topics(
          topic('cfg', 1, { 'no.such.key': '1' }),
          topic('cfg2', 1, { 'retention.ms': 'x' }),
          topic('cfg3', 1, { 'cleanup.policy': 'burn' }),
          topic('cfg4', 1, { 'retention.ms': null }),
        ),
      );
      await same('createTopics', version, topics(topic('twice', 1), topic('twice', 1)));
      await same(
        'createTopics',
        version,
        topics({
          ...topic('assigned', -1, {}, -1),
          assignments: [{ partitionIndex: 1, brokerIds: [1] }],
        }),
      );
      await same(
        'createTopics',
        version,
        topics({
          ...topic('assigned2', -1, {}, -1),
          assignments: [{ partitionIndex: 0, brokerIds: [9] }],
        }),
      );
      await same(
        'createTopics',
        version,
        topics({
          ...topic('assigned3', 1, {}, -1),
          assignments: [{ partitionIndex: 0, brokerIds: [1] }],
        }),
      );
      await same('createTopics', version, {
        ...(topics(topic('dry', 3)) as object),
        validateOnly: true,
      } as never);
    }
    await same('createTopics', 4, topics(topic('default', -1, {}, -1)));
    await same('createTopics', 4, topics(topic('a.b', 1)));
    await same('createTopics', 4, topics(topic('a_b', 1)));
  });
}

export function changeTopicTests({ same }: BothBrokers): void {
  it('are the same for CreatePartitions', async () => {
    const grow = (
      name: string,
      count: number,
      assignments: object[] | null = null,
      more: object = {},
    ) =>
      ({
        topics: [{ name, count, assignments }],
        timeoutMs: 10_000,
        validateOnly: false,
        ...more,
      }) as never;
    for (const version of [0, 2, 3]) {
      await same('createPartitions', version, grow('plain', 2));
      await same('createPartitions', version, grow('plain', 1));
      await same('createPartitions', version, grow('plain', 0));
      await same('createPartitions', version, grow('absent', 3));
      await same('createPartitions', version, grow('plain', 4, [{ brokerIds: [1] }]));
      await same('createPartitions', version, grow('plain', 3, [{ brokerIds: [5] }]));
      await same('createPartitions', version, grow('plain', 3, [], {}));
      await same('createPartitions', version, grow('plain', 3, null, { validateOnly: true }));
    }
    await same('createPartitions', 3, grow('default', 2));
  });

  it('are the same for DeleteTopics and DeleteRecords', async () => {
    await same('deleteTopics', 4, {
      topicNames: ['absent', 'default', 'bad name'],
      timeoutMs: 10_000,
    });
    await same('deleteTopics', 6, {
      topics: [{ name: 'absent', topicId: ZERO_UUID }, { topicId: UNKNOWN_ID }],
      timeoutMs: 10_000,
    });
    const trim = (name: string, partitionIndex: number, at: number) => ({
      topics: [{ name, partitions: [{ partitionIndex, offset: at }] }],
      timeoutMs: 5_000,
    });
    for (const at of [99, -2, 1, -1]) await same('deleteRecords', 2, trim('plain', 0, at));
    await same('deleteRecords', 1, trim('absent', 0, 0));
    await same('deleteRecords', 1, trim('plain', 9, 0));
    await same('deleteRecords', 1, trim('compacted', 0, 0));
  });
}

export function metadataTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for Metadata and DescribeTopicPartitions', async () => {
    for (const version of [1, 4, 9, 12, 13]) {
      await same('metadata', version, {
        topics: [{ name: 'absent' }, { name: 'bad name' }, { name: 'plain' }],
        allowAutoTopicCreation: true,
      });
      await same('metadata', version, { topics: [] });
    }
    await same('metadata', 12, { topics: [{ topicId: UNKNOWN_ID, name: null }] });
    // Java's admin client asks by topic id, with an empty name. Two such topics must not count as one.
    for (const version of [12, 13]) {
      const answers = await both.each(async (it) => {
        const known = await ask(it, 'metadata', 12, {
          topics: [{ name: 'plain' }, { name: 'compacted' }],
        });
        const topics = known.topics.map(({ topicId }) => ({ topicId, name: '' }));
        return comparable(await ask(it, 'metadata', version, { topics }));
      });
      both.expectSame(`metadata v${version} by ids`, answers);
    }
    await same('describeTopicPartitions', 0, {
      topics: [{ name: 'absent' }, { name: 'plain' }],
      responsePartitionLimit: 10,
    });
    await same('describeTopicPartitions', 0, {
      topics: [{ name: 'plain' }],
      responsePartitionLimit: 1,
    });
  });
}
