/**
 * Tests consumer groups that use the new rebalance protocol (KIP-848), in which the broker assigns the partitions. To
 * keep rebalances quick, the test broker sets a short heartbeat interval for group members.
 */
import { describe, expect, it } from 'vitest';
import { Consumer } from '@odradek/client';
import type { Cluster, ConsumerOptions } from '@odradek/client';
import { Ownership } from './ownership.ts';
import type { SuiteContext } from './context.ts';
import { numbered, read, timeoutSignal, until } from './context.ts';

export function consumerProtocolTests(context: SuiteContext): void {
  const member = (group: string, options: ConsumerOptions = {}, cluster?: Cluster): Consumer =>
    new Consumer(cluster ?? context.cluster, {
      group,
      from: 'earliest',
      protocol: 'consumer',
      rebalanceTimeoutMs: 10_000,
      ...options,
    });

  describe('a consumer group whose partitions the broker assigns', () => {
    it('is the default, and shares partitions without assigning one twice', async () => {
      const topic = await context.newTopic(12);
      const owners = new Ownership();
      const group = `g-${topic}`;
      const members = [0, 1, 2].map(
        (index) =>
          new Consumer(context.cluster, { group, from: 'earliest', ...owners.listener(index) }),
      );
      const isShared = (of: readonly Consumer[]): boolean =>
        owners.size === 12 && of.every((each) => isStable(each, 12 / of.length));
      await members[0]!.subscribe([topic]);
      await until('one member has all partitions', () => isShared(members.slice(0, 1)));
      await Promise.all(members.slice(1).map((each) => each.subscribe([topic])));
      await until('three members share the partitions', () => isShared(members));
      const described = await context.admin.describeGroup(group);
      expect(described).toMatchObject({ type: 'consumer', state: 'Stable' });
      expect(described.members.map(({ epoch }) => epoch)).toEqual(
        Array.from({ length: 3 }, () => described.epoch),
      );
      await members[1]!.close();
      await until('two members share the partitions', () => isShared([members[0]!, members[2]!]));
      expect(owners.violations).toEqual([]);
      await Promise.all([members[0]!.close(), members[2]!.close()]);
      expect(owners.size).toBe(0);
    });

    it('moves a partition to another member only after its polled records are processed', async () => {
      const topic = await context.newTopic(2);
      await context.fill(topic, ['a', 'b'], 0);
      await context.fill(topic, ['a', 'b'], 1);
      await using first = member(`g-${topic}`);
      await first.subscribe([topic]);
      const batches = [(await first.poll(timeoutSignal()))!, (await first.poll(timeoutSignal()))!];
      await using second = member(`g-${topic}`);
      await second.subscribe([topic]);
      await until('the first member learns of the second', () => !isStable(first, 2));
      expect(second.assignment).toEqual([]);
      for (const { records } of batches) for (const record of records) first.finished(record);
      await until('each member has one partition', () => isStable(first, 1) && isStable(second, 1));
      const [moved] = second.assignment;
      expect((await second.committed()).get(`${topic}/${moved!.partition}`)?.offset).toBe(2);
    });

    it('assigns partitions that are added, and follows a changed subscription', async () => {
      const [topic, another] = [await context.newTopic(2), await context.newTopic(3)];
      await using consumer = member(`g-${topic}`);
      await consumer.subscribe([topic]);
      await until('two partitions are assigned', () => isStable(consumer, 2));
      await context.admin.createPartitions(topic, 5);
      await until('five partitions are assigned', () => isStable(consumer, 5));
      await consumer.subscribe([topic, another]);
      await until('the partitions of both topics are assigned', () => isStable(consumer, 8));
      await consumer.subscribe([another]);
      await until('only the second topic is assigned', () => isStable(consumer, 3));
    });

    it('keeps the partitions of a static member that restarts', async () => {
      const topic = await context.newTopic(4);
      const group = `g-${topic}`;
      const first = member(group, { groupInstanceId: 'fixed' });
      await first.subscribe([topic]);
      await using second = member(group);
      await second.subscribe([topic]);
      await until('both have two partitions', () => isStable(first, 2) && isStable(second, 2));
      const kept = first.assignment;
      await first.close();
      await using again = member(group, { groupInstanceId: 'fixed' });
      await again.subscribe([topic]);
      await until('the static member is back', () => isStable(again, 2));
      expect(again.assignment).toEqual(kept);
    });

    it('changes the protocol in a rolling restart, without losing or repeating records', async () => {
      const topic = await context.newTopic(4);
      const group = `g-${topic}`;
      for (let partition = 0; partition < 4; partition += 1)
        await context.fill(topic, numbered(10, 10 * partition), partition);
      const old = [context.member(group), context.member(group)];
      await Promise.all(old.map((each) => each.subscribe([topic])));
      await until('the old members share the partitions', () => old.every((it) => isStable(it, 2)));
      const values = [...(await read(old[0]!, 20))];
      await old[0]!.close();
      await using renewed = member(group);
      await renewed.subscribe([topic]);
      await until('both kinds share the partitions', () => renewed.assignment.length === 2);
      await old[1]!.close();
      await until('the new member has all partitions', () => isStable(renewed, 4));
      values.push(...(await read(renewed, 20)));
      expect(values.toSorted((a, b) => Number(a) - Number(b))).toEqual(numbered(40));
    });
  });
}

const isStable = (consumer: Consumer, partitions: number): boolean =>
  consumer.membership?.getSnapshot().hasTag('stable') === true &&
  consumer.assignment.length === partitions;
