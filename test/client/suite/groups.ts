/** Tests of consumer groups: assignment, failures, changed subscriptions and committed offsets. */
import { describe, expect, it } from 'vitest';
import { Consumer } from '@odradek/client';
import { offsetCommitRequest } from '@odradek/protocol';
import { ALONE } from '../../support/alone.ts';
import { recordRequests } from './record-requests.ts';
import { Ownership } from './ownership.ts';
import type { SuiteContext } from './context.ts';
import { numbered, read, timeoutSignal, until } from './context.ts';

export function groupTests(context: SuiteContext): void {
  describe('a consumer group', () => {
    assignmentTests(context);
    memberFailureTests(context);
    subscriptionTests(context);
    offsetTests(context);
  });
}

function assignmentTests(context: SuiteContext): void {
  it('continues at the first record that is not processed', async () => {
    const topic = await context.newTopic();
    await context.fill(topic, numbered(10));
    const first = context.member(`g-${topic}`);
    await first.subscribe([topic]);
    const batch = (await first.poll(timeoutSignal()))!;
    for (const record of batch.records) if (record.offset !== 3) first.finished(record);
    first.abandon();
    await first.close();
    await using second = context.member(`g-${topic}`);
    await second.subscribe([topic]);
    expect((await read(second, 7))[0]).toBe('3');
    await second.commit();
    expect((await second.committed()).get(`${topic}/0`)?.offset).toBe(10);
  });

  it.each(['range', 'roundrobin', 'sticky', 'cooperative-sticky'] as const)(
    'shares partitions with the %s assignor and assigns none of them twice',
    async (assignor) => {
      const topic = await context.newTopic(12);
      const owners = new Ownership();
      const members = [0, 1, 2].map((index) =>
        context.member(`g-${topic}`, { assignors: [assignor], ...owners.listener(index) }),
      );
      const isShared = (of: readonly Consumer[]): boolean =>
        owners.size === 12 && of.every((each) => isStable(each, 12 / of.length));
      await members[0]!.subscribe([topic]);
      await until('one member has all partitions', () => isShared(members.slice(0, 1)));
      await Promise.all(members.slice(1).map((each) => each.subscribe([topic])));
      await until('three members share the partitions', () => isShared(members));
      await members[1]!.close();
      await until('two members share the partitions', () => isShared([members[0]!, members[2]!]));
      expect(owners.violations).toEqual([]);
      await Promise.all([members[0]!.close(), members[2]!.close()]);
      expect(owners.size).toBe(0);
    },
  );

  it(
    'keeps a member whose handler takes three times as long as the session timeout',
    ALONE,
    async () => {
      const topic = await context.newTopic();
      await context.fill(topic, numbered(3));
      const sessionTimeoutMs = 1000;
      const owners = new Ownership();
      await using consumer = context.member(`g-${topic}`, {
        sessionTimeoutMs,
        ...owners.listener(0),
      });
      await consumer.subscribe([topic]);
      const batch = (await consumer.poll(timeoutSignal()))!;
      const { memberId } = consumer;
      await new Promise((resolve) => setTimeout(resolve, 3 * sessionTimeoutMs));
      for (const record of batch.records) consumer.finished(record);
      await consumer.commit();
      expect((await consumer.committed()).get(`${topic}/0`)?.offset).toBe(3);
      expect(consumer.memberId).toBe(memberId);
      expect(owners.violations).toEqual([]);
      const { members } = await context.admin.describeGroup(`g-${topic}`);
      expect(members.map((each) => each.memberId)).toEqual([memberId]);
    },
  );

  it('moves a partition to another member only after its polled records are processed', async () => {
    const topic = await context.newTopic(2);
    await context.fill(topic, ['a', 'b'], 0);
    await context.fill(topic, ['a', 'b'], 1);
    await using first = context.member(`g-${topic}`);
    await first.subscribe([topic]);
    const batches = [(await first.poll(timeoutSignal()))!, (await first.poll(timeoutSignal()))!];
    await using second = context.member(`g-${topic}`);
    await second.subscribe([topic]);
    await until('the first member learns of the second', () => !isStable(first, 2));
    expect(second.assignment).toEqual([]);
    for (const { records } of batches) for (const record of records) first.finished(record);
    await until('each member has one partition', () => isStable(first, 1) && isStable(second, 1));
    const [moved] = second.assignment;
    expect((await second.committed()).get(`${topic}/${moved!.partition}`)?.offset).toBe(2);
  });
}

function memberFailureTests(context: SuiteContext): void {
  it(
    'repeats only the unprocessed records of a member that was killed in the middle of a batch',
    ALONE,
    async () => {
      const topic = await context.newTopic();
      const group = `g-${topic}`;
      await context.fill(topic, numbered(100));
      const options = {
        sessionTimeoutMs: 1500,
        heartbeatIntervalMs: 100,
        autoCommitIntervalMs: 50,
      };
      const cluster = context.open();
      const killed = context.member(group, options, cluster);
      await killed.subscribe([topic]);
      const batch = (await killed.poll(timeoutSignal(), { maxRecords: 60 }))!;
      for (const record of batch.records.slice(0, 40)) killed.finished(record);
      await until(
        'the processed records are committed',
        async () => (await context.admin.listGroupOffsets(group))[0]?.offset === 40,
      );
      // This simulates a killed process: the member does not leave the group.
      cluster.close();
      await using successor = context.member(group, options);
      await successor.subscribe([topic]);
      expect(await read(successor, 60)).toEqual(numbered(60, 40));
    },
  );

  it('keeps the partitions of a static member that restarts', async () => {
    const topic = await context.newTopic(4);
    const group = `g-${topic}`;
    const other = new Ownership();
    const fixed = { groupInstanceId: 'fixed', sessionTimeoutMs: 20_000 };
    const first = context.member(group, fixed);
    await first.subscribe([topic]);
    await using second = context.member(group, { ...other.listener(0) });
    await second.subscribe([topic]);
    await until(
      'both members have two partitions',
      () => isStable(first, 2) && isStable(second, 2),
    );
    const kept = first.assignment;
    const before = other.history.length;
    await first.close();
    await using again = context.member(group, fixed);
    await again.subscribe([topic]);
    await until('the static member is back', () => isStable(again, 2));
    expect(again.assignment).toEqual(kept);
    expect(other.history.slice(before)).toEqual([]);
    // The other member must not have to wait until the session of the static member ends.
    await until('the group is stable', () => isStable(second, 2));
  });
}

function subscriptionTests(context: SuiteContext): void {
  it('assigns partitions that are added, and follows a changed subscription', async () => {
    const [topic, another] = [await context.newTopic(2), await context.newTopic(3)];
    await using consumer = context.member(`g-${topic}`, { metadataMaxAgeMs: 100 });
    await consumer.subscribe([topic]);
    await until('two partitions are assigned', () => isStable(consumer, 2));
    await context.admin.createPartitions(topic, 5);
    await until('five partitions are assigned', () => isStable(consumer, 5));
    await consumer.subscribe([topic, another]);
    await until('the partitions of both topics are assigned', () => isStable(consumer, 8));
    await consumer.subscribe([another]);
    await until('only the second topic is assigned', () => isStable(consumer, 3));
  });

  it("reads an added partition from its start, even with from: 'latest'", async () => {
    const topic = await context.newTopic();
    await context.fill(topic, ['before']);
    const options = { from: 'latest', metadataMaxAgeMs: 50 } as const;
    await using member = context.member(`${topic}-group`, options);
    await member.subscribe([topic]);
    await until('the position is known', () => member.position({ topic, partition: 0 }) === 1);
    await context.admin.createPartitions(topic, 2);
    await context.fill(topic, numbered(3), 1);
    expect(await read(member, 3)).toEqual(numbered(3));
  });

  it('follows a subscription that changes while the member joins', async () => {
    const [topic, another] = [await context.newTopic(2), await context.newTopic(3)];
    await using consumer = context.member(`g-${topic}`);
    await consumer.subscribe([topic]);
    await consumer.subscribe([topic, another]);
    await until('both topics are assigned', () => isStable(consumer, 5));
  });
}

function offsetTests(context: SuiteContext): void {
  it('commits offsets periodically, or only on request', async () => {
    const topic = await context.newTopic();
    await context.fill(topic, numbered(5));
    const { host, requests } = recordRequests(context.environment.host());
    const commits = (): number =>
      requests.filter(({ apiKey }) => apiKey === offsetCommitRequest.info.key).length;
    const cluster = context.open({}, host);
    const manual = context.member(`g1-${topic}`, { autoCommit: false }, cluster);
    await manual.subscribe([topic]);
    await read(manual, 5);
    await manual.close();
    expect(commits()).toBe(0);
    await using automatic = context.member(`g2-${topic}`, { autoCommitIntervalMs: 20 }, cluster);
    await automatic.subscribe([topic]);
    await read(automatic, 5);
    await until('offsets are committed', () => commits() > 0);
  });

  it('stores offsets for a consumer that assigns its partitions itself', async () => {
    const topic = await context.newTopic();
    await context.fill(topic, numbered(5));
    const options = { group: `g-${topic}`, from: 'earliest' } as const;
    await using consumer = new Consumer(context.cluster, options);
    await consumer.assign([{ topic, partition: 0 }]);
    await read(consumer, 5);
    await consumer.commit([{ topic, partition: 0, offset: 2, metadata: 'manual' }]);
    expect((await consumer.committed()).get(`${topic}/0`)).toMatchObject({
      offset: 2,
      metadata: 'manual',
    });
  });
}

const isStable = (consumer: Consumer, partitions: number): boolean =>
  consumer.membership?.getSnapshot().hasTag('stable') === true &&
  consumer.assignment.length === partitions;
