import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { Bus } from '../bus/bus.ts';
import { topic } from '../bus/topic.ts';
import { Cluster } from './cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';

const notes = topic<string, { text: string }>('notes', { keep: 'latest' });
const note = { key: 'n1', value: { text: 'milk' } };

function setUp() {
  const broker = new FakeBroker();
  const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'seed', port: 9092 }] });
  const bus = new Bus(cluster, { mayCreateTopics: true });
  const run = <T>(promise: Promise<T>): Promise<T> => broker.clock.runUntil(promise);
  return { broker, cluster, bus, run };
}

describe('a missing topic', () => {
  it.each([
    [
      'latest',
      {
        'cleanup.policy': 'compact',
        'delete.retention.ms': '2592000000',
        'segment.ms': '3600000',
      },
    ],
    ['forever', { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }],
    [{ ms: 5000 }, { 'cleanup.policy': 'delete', 'retention.ms': '5000' }],
  ] as const)('is created with `keep` %j', async (keep, configs) => {
    const { broker, bus, run } = setUp();
    await run(bus.send(topic('events', { keep, partitions: 3 }), note));
    expect(broker.configs.get('events')).toEqual(configs);
    expect(broker.topics.get('events')).toHaveLength(3);
  });

  it('is left to the broker if nothing is said about it', async () => {
    const { broker, bus, run } = setUp();
    await run(bus.send(topic('plain'), note));
    await run(bus.send('named', note));
    expect([...broker.topics.keys()]).toEqual(['plain', 'named']);
    expect(broker.configs.size).toBe(0);
  });

  it('is created with its settings by a consumer, too', async () => {
    const { broker, bus, run } = setUp();
    const reading = bus.consume(notes, { mayCreateTopics: true })[Symbol.asyncIterator]().next();
    await broker.clock.advance(1_000);
    expect(broker.configs.get('notes')).toMatchObject({ 'cleanup.policy': 'compact' });
    await run(bus.close());
    await run(reading);
  });

  it('is not created if the program may not create topics', async () => {
    const { broker, cluster, run } = setUp();
    const bus = new Bus(cluster);
    await expect(run(bus.send(notes, note))).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION');
    expect(broker.topics.size).toBe(0);
  });

  it('is not created with other settings if the server refuses these', async () => {
    const { broker, bus, run } = setUp();
    broker.errors.set('CreateTopics', [ErrorCode.TOPIC_AUTHORIZATION_FAILED]);
    await expect(run(bus.send(notes, note))).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED');
    expect(broker.topics.size).toBe(0);
  });

  it('can be created before its first record', async () => {
    const { broker, bus, run } = setUp();
    expect(await run(bus.admin.ensureTopic(notes))).toBe(true);
    expect(broker.configs.get('notes')).toMatchObject({ 'cleanup.policy': 'compact' });
    expect(await run(bus.admin.ensureTopic(notes))).toBe(false);
    broker.errors.set('CreateTopics', [ErrorCode.TOPIC_ALREADY_EXISTS]);
    expect(await run(bus.admin.ensureTopic(topic('other')))).toBe(false);
  });

  it('is created again with its settings after the broker has lost it', async () => {
    const { broker, bus, run } = setUp();
    await run(bus.send(notes, note));
    broker.topics.clear();
    broker.configs.clear();
    await run(bus.send(notes, note));
    expect(broker.configs.get('notes')).toMatchObject({ 'cleanup.policy': 'compact' });
  });
});

describe('an existing topic', () => {
  it('stays as it is', async () => {
    const { broker, bus, run } = setUp();
    broker.createTopic('notes', 2);
    await run(bus.send(notes, note));
    expect(broker.asked).not.toContain('CreateTopics v7');
    expect(broker.topics.get('notes')).toHaveLength(2);
  });

  it('can be the work of another program at the same moment', async () => {
    const { broker, bus, run } = setUp();
    broker.slow.set('CreateTopics', 10);
    const sent = bus.send(notes, note);
    await broker.clock.advance(5);
    broker.createTopic('notes', 2);
    expect(await run(sent)).toMatchObject({ topic: 'notes' });
  });

  it('is compared with its description', async () => {
    const { broker, bus, run } = setUp();
    broker.createTopic('notes', 1);
    // The fake broker reports a compacted topic that keeps records for a week.
    expect(await run(bus.admin.topicDifferences({ name: 'notes' }))).toEqual([]);
    const events = topic('notes', { keep: 'forever', partitions: 3 });
    expect(await run(bus.admin.topicDifferences(events))).toEqual([
      { name: 'cleanup.policy', described: 'delete', actual: 'compact' },
      { name: 'retention.ms', described: '-1', actual: '604800000' },
      { name: 'retention.bytes', described: '-1', actual: null },
      { name: 'partitions', described: '3', actual: '1' },
    ]);
    await expect(run(bus.admin.topicDifferences({ name: 'none' }))).rejects.toThrow(
      'UNKNOWN_TOPIC_OR_PARTITION',
    );
  });
});
