/** Tests how the members of a share group (KIP-932), also called a queue, fetch and acknowledge records. */
import { ManualClock } from '@odradek/ports/testing';
import { AcknowledgeType, ErrorCode, ZERO_UUID, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { QueueMember, initializeQueue, topicIdOf } from '../../../testing/queue-member.ts';
import { api } from '../../../testing/api.ts';
import { batchOf } from '../../../testing/records.ts';
import { createTopic, produce } from '../../../testing/stories.ts';
import {
  startTestBroker,
  type TestBroker,
  type TestBrokerOptions,
  type TestClient,
} from '../../../testing/test-broker.ts';
import { settle } from '../../../testing/turns.ts';

const { ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType;

interface Queue extends TestBroker {
  readonly topicId: Uuid;
  /** Adds a member to the share group. The member has its own connection. */
  join(memberId: string, groupId?: string): QueueMember;
  add(...values: readonly string[]): Promise<void>;
}

const startQueue = async ({
  partitions = 1,
  ...options
}: TestBrokerOptions & {
  readonly partitions?: number;
} = {}): Promise<Queue> => {
  const broker = await startTestBroker({
    ...options,
    config: { 'share.coordinator.state.topic.num.partitions': '1', ...options.config },
  });
  const client = broker.connect();
  await createTopic(client, 'jobs', partitions);
  const topicId = await topicIdOf(client, 'jobs');
  const all = Array.from({ length: partitions }, (_, n) => n);
  await initializeQueue(client, topicId, { partitions: all });
  return {
    ...broker,
    topicId,
    join: (memberId, groupId) => new QueueMember(broker.connect(), topicId, memberId, groupId),
    async add(...values) {
      await produce(client, 'jobs', values);
    },
  };
};

const writeInTransaction = async (
  client: TestClient,
  value: string,
  isCommitted: boolean,
): Promise<void> => {
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['app'] });
  const { producerId, producerEpoch } = await client.request(api.initProducerId, 4, {
    transactionalId: 'app',
    transactionTimeoutMs: 60_000,
  });
  const producer = { producerId, producerEpoch };
  await client.request(api.addPartitionsToTxn, 3, {
    transactions: [],
    v3AndBelowTransactionalId: 'app',
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: 'jobs', partitions: [0] }],
  });
  const records = batchOf([value], { ...producer, baseSequence: 0, isTransactional: true });
  const { responses } = await client.request(api.produce, 11, {
    transactionalId: 'app',
    acks: -1,
    timeoutMs: 5_000,
    topicData: [{ name: 'jobs', partitionData: [{ index: 0, records }] }],
  });
  expect(responses[0]!.partitionResponses[0]!.errorCode).toBe(ErrorCode.NONE);
  const end = { transactionalId: 'app', ...producer, committed: isCommitted };
  expect((await client.request(api.endTxn, 4, end)).errorCode).toBe(ErrorCode.NONE);
  await settle();
};

describe('a queue', () => {
  it('gives each record to one member', async () => {
    const queue = await startQueue();
    await queue.add('a', 'b');
    await queue.add('c');
    const [ann, bob] = [queue.join('ann'), queue.join('bob')];
    expect(await ann.take({ maxRecords: 2 })).toBe('a b');
    expect(await bob.take()).toBe('c');
    expect(await ann.take({ maxWaitMs: 0 })).toBe('');
    await queue.stop();
  });

  it('gives records of a member that disconnects to others at once', async () => {
    const queue = await startQueue();
    await queue.add('a');
    const [ann, bob] = [queue.join('ann'), queue.join('bob')];
    expect(await ann.take()).toBe('a');
    const waiting = bob.take();
    await settle();
    ann.client.close();
    expect(await waiting).toBe('a*2');
    await queue.stop();
  });

  it('wakes a waiting member for a new record and for a released one', async () => {
    const queue = await startQueue();
    const [ann, bob] = [queue.join('ann'), queue.join('bob')];
    const first = ann.take();
    await settle();
    await queue.add('a');
    expect(await first).toBe('a');
    const second = bob.take();
    await settle();
    expect(await ann.acknowledge([0, 0, RELEASE])).toBe(ErrorCode.NONE);
    expect(await second).toBe('a*2');
    await queue.stop();
  });

  it('wakes a waiting member when a lock ends', async () => {
    const clock = new ManualClock();
    const queue = await startQueue({ clock });
    await queue.add('a');
    const [ann, bob] = [queue.join('ann'), queue.join('bob')];
    expect(await ann.take()).toBe('a');
    const waiting = bob.take();
    await settle();
    clock.advance(30_000);
    expect(await waiting).toBe('a*2');
    await queue.stop();
  });

  it('accepts acknowledgements with the next fetch, and returns their outcomes', async () => {
    const queue = await startQueue();
    await queue.add('a', 'b', 'c');
    const ann = queue.join('ann');
    await ann.take();
    const topics = ann.topicsWith({ 0: [[0, 2, ACCEPT, RELEASE, REJECT]] });
    const { responses } = await ann.ask({ topics });
    expect(responses[0]!.partitions[0]).toMatchObject({
      errorCode: ErrorCode.NONE,
      acknowledgeErrorCode: ErrorCode.NONE,
      acquiredRecords: [{ firstOffset: 1, lastOffset: 1, deliveryCount: 2 }],
    });
    const wrong = await ann.ask({ topics: ann.topicsWith({ 0: [[5, 5]] }) });
    expect(wrong.responses[0]!.partitions[0]).toMatchObject({
      errorCode: ErrorCode.NONE,
      acknowledgeErrorCode: ErrorCode.INVALID_REQUEST,
    });
    await queue.stop();
  });

  it('continues after a crash with what was not finished', async () => {
    const queue = await startQueue();
    await queue.add('a', 'b', 'c');
    const ann = queue.join('ann');
    await ann.take();
    expect(await ann.acknowledge([1, 1])).toBe(ErrorCode.NONE);
    const after = await queue.crash();
    const bob = new QueueMember(after.connect(), queue.topicId, 'bob');
    expect(await bob.take()).toBe('a c');
    await after.stop();
  });

  it('reads records from disk for one member after the other', async () => {
    const queue = await startQueue();
    const values = Array.from({ length: 1500 }, (_, n) => `${n}${'x'.repeat(600 + (n % 7))}`);
    for (let n = 0; n < 15; n++) await queue.add(...values.slice(100 * n, 100 * n + 100));
    const after = await queue.restart();
    const taken: string[] = [];
    while (taken.length < values.length) {
      const member = new QueueMember(after.connect(), queue.topicId, `m${taken.length}`);
      taken.push(...(await member.take()).split(' '));
    }
    expect(taken).toEqual(values);
    await after.stop();
  });

  it('delivers no records of aborted transactions if the group wants only committed ones', async () => {
    const queue = await startQueue({ config: { 'transaction.state.log.num.partitions': '1' } });
    const client = queue.connect();
    await client.request(api.incrementalAlterConfigs, 1, {
      resources: [
        {
          resourceType: 32,
          resourceName: 'group',
          configs: [{ name: 'share.isolation.level', value: 'read_committed', configOperation: 0 }],
        },
      ],
      validateOnly: false,
    });
    const [ann, bob] = [queue.join('ann'), queue.join('bob')];
    const waiting = ann.take();
    for (const isCommitted of [false, true]) {
      await writeInTransaction(client, `${isCommitted}`, isCommitted);
      if (!isCommitted) expect(await bob.take({ maxWaitMs: 0 })).toBe('');
    }
    expect(await waiting).toBe('true');
    await queue.stop();
  });

  it('reads every partition in turn', async () => {
    const queue = await startQueue({ partitions: 2 });
    const client = queue.connect();
    for (const partition of [0, 1])
      for (const value of ['a', 'b', 'c'])
        await produce(client, 'jobs', [`${value}${partition}`], { partition });
    const ann = queue.join('ann');
    const topics = ann.topicsWith({ 0: [], 1: [] });
    const taken = [await ann.take({ topics, maxRecords: 1 })];
    for (let n = 0; n < 5; n++) taken.push(await ann.take({ maxRecords: 1 }));
    expect(taken).toEqual(['a0', 'a1', 'b0', 'b1', 'c0', 'c1']);
    await queue.stop();
  });

  it('begins again when its offsets were reset and no member is left', async () => {
    const queue = await startQueue();
    await queue.add('a', 'b');
    const ann = queue.join('ann');
    expect(await ann.take()).toBe('a b');
    ann.epoch = -1;
    expect(await ann.acknowledge([0, 1])).toBe(ErrorCode.NONE);
    await initializeQueue(queue.connect(), queue.topicId, { stateEpoch: 1 });
    expect(await queue.join('bob').take()).toBe('a b');
    await queue.stop();
  });
});

describe('a share session', () => {
  it('is refused in the wrong order', async () => {
    const queue = await startQueue();
    const ann = queue.join('ann');
    expect((await ann.ask({ shareSessionEpoch: 1 })).errorCode).toBe(
      ErrorCode.SHARE_SESSION_NOT_FOUND,
    );
    expect((await ann.ask({ shareSessionEpoch: -1 })).errorCode).toBe(
      ErrorCode.SHARE_SESSION_NOT_FOUND,
    );
    const topics = ann.topicsWith({ 0: [[0, 0]] });
    expect((await ann.ask({ shareSessionEpoch: 0, topics })).errorCode).toBe(
      ErrorCode.INVALID_REQUEST,
    );
    ann.epoch = 0;
    expect(await ann.acknowledge([0, 0])).toBe(ErrorCode.INVALID_SHARE_SESSION_EPOCH);
    ann.epoch = 0;
    expect((await ann.ask()).errorCode).toBe(ErrorCode.NONE);
    expect((await ann.ask({ shareSessionEpoch: 5 })).errorCode).toBe(
      ErrorCode.INVALID_SHARE_SESSION_EPOCH,
    );
    await queue.stop();
  });

  it('keeps its partitions until the member forgets them', async () => {
    const queue = await startQueue();
    const ann = queue.join('ann');
    await ann.ask();
    await queue.add('a');
    const forgottenTopicsData = [{ topicId: queue.topicId, partitions: [0] }];
    expect(await ann.take({ forgottenTopicsData, maxWaitMs: 0 })).toBe('');
    expect(await ann.take({ topics: ann.topicsWith({ 0: [] }) })).toBe('a');
    await queue.stop();
  });

  it('waits before the member is told that there are too many', async () => {
    const clock = new ManualClock();
    const queue = await startQueue({
      clock,
      config: { 'group.share.max.size': '1', 'group.share.max.share.sessions': '1' },
    });
    await queue.join('ann').ask();
    const refused = queue.join('bob').ask({ maxWaitMs: 500 });
    let isAnswered = false;
    void refused.then(() => (isAnswered = true));
    await settle();
    expect(isAnswered).toBe(false);
    clock.advance(500);
    expect((await refused).errorCode).toBe(ErrorCode.SHARE_SESSION_LIMIT_REACHED);
    await queue.stop();
  });

  it('ends the wait of an earlier request', async () => {
    const queue = await startQueue();
    const ann = queue.join('ann');
    await ann.ask();
    const waiting = ann.ask({ maxWaitMs: 600_000 });
    await settle();
    expect((await ann.ask()).errorCode).toBe(ErrorCode.NONE);
    expect((await waiting).responses).toEqual([]);
    await queue.stop();
  });
});

describe('a share fetch', () => {
  it('needs a group id and a member id', async () => {
    const queue = await startQueue();
    const ann = queue.join('ann');
    for (const request of [
      { groupId: null },
      { groupId: '' },
      { memberId: '' },
      { memberId: 'x'.repeat(37) },
    ])
      expect((await ann.ask({ ...request, shareSessionEpoch: 0 })).errorCode).toBe(
        ErrorCode.INVALID_REQUEST,
      );
    await queue.stop();
  });

  it('that renews locks returns no records', async () => {
    const queue = await startQueue();
    await queue.add('a');
    await queue.add('b');
    const ann = queue.join('ann');
    expect(await ann.take({ maxRecords: 1 })).toBe('a');
    const topics = ann.topicsWith({ 0: [[0, 0, RENEW]] });
    expect((await ann.ask({ topics, isRenewAck: true })).errorCode).toBe(ErrorCode.INVALID_REQUEST);
    ann.epoch -= 1;
    const noRecords = { maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 };
    const answer = await ann.ask({ topics, isRenewAck: true, ...noRecords });
    expect(answer.responses[0]!.partitions[0]).toMatchObject({
      acknowledgeErrorCode: ErrorCode.NONE,
      acquiredRecords: [],
    });
    await queue.stop();
  });

  it('takes no records with a limit of 0 bytes, and one batch with a limit of 1', async () => {
    const queue = await startQueue();
    const ann = queue.join('ann');
    await ann.ask({ maxWaitMs: 0 });
    await queue.add('a');
    expect(await ann.take({ maxBytes: 0 })).toBe('');
    expect(await ann.take({ maxBytes: 1 })).toBe('a');
    await queue.stop();
  });

  it('waits for the minimum size, but not longer than it wants', async () => {
    const clock = new ManualClock();
    const queue = await startQueue({ clock });
    const [ann, bob] = [queue.join('ann'), queue.join('bob')];
    await queue.add('a');
    const patient = ann.take({ minBytes: 100 });
    await settle();
    expect(await bob.take({ minBytes: 1, maxRecords: 0, maxWaitMs: 0 })).toBe('');
    await queue.add('b');
    expect(await patient).toBe('a b');
    await queue.add('c');
    const hasty = bob.take({ minBytes: 100, maxWaitMs: 500 });
    await settle();
    clock.advance(500);
    expect(await hasty).toBe('c');
    await queue.stop();
  });

  it('reports unknown topics at once if there is nothing else to wait for', async () => {
    const queue = await startQueue();
    const ann = queue.join('ann');
    const unknown = '7'.repeat(32) as Uuid;
    const topics = [
      { topicId: unknown, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] },
    ];
    expect(await ann.take({ topics })).toBe(`error ${ErrorCode.UNKNOWN_TOPIC_ID}`);
    await queue.stop();
  });

  it('reports the deletion of its topic', async () => {
    const queue = await startQueue();
    const ann = queue.join('ann');
    await ann.ask({ maxWaitMs: 0 });
    const waiting = ann.take();
    await settle();
    await queue.connect().request(api.deleteTopics, 6, {
      topics: [{ name: 'jobs', topicId: ZERO_UUID }],
      timeoutMs: 1000,
    });
    expect(await waiting).toBe(`error ${ErrorCode.NOT_LEADER_OR_FOLLOWER}`);
    await queue.stop();
  });
});
