/** Tests the client's queues, which are share groups (KIP-932). */
import { describe, expect, it } from 'vitest';
import type { QueueMessage } from '@odradek/client';
import type { SuiteContext } from './context.ts';
import { numbered, until } from './context.ts';

export function queueTests(context: SuiteContext): void {
  /** Starts a member that processes messages until `stop` is called. */
  const worker = (
    topic: string,
    handler: (message: QueueMessage<string, string>) => void | Promise<void>,
    concurrency = 1,
  ) => {
    const stop = new AbortController();
    const bus = context.bus();
    const options = { group: `g-${topic}`, from: 'earliest', concurrency } as const;
    const working = bus
      .queue<string, string>(topic, { ...options, signal: stop.signal })
      .each(handler);
    return {
      bus,
      stop: async (): Promise<void> => {
        stop.abort();
        await working;
        await bus.close();
      },
    };
  };
  const fill = (topic: string, count: number): Promise<void> =>
    context.fill(
      topic,
      numbered(count).map((each) => JSON.stringify(each)),
    );

  describe('a queue', () => {
    it('gives each message to one of its members, although the topic has one partition', async () => {
      const topic = await context.newTopic();
      const seen = new Map<string, number>();
      const busy = new Set<number>();
      const workers = [0, 1, 2].map((index) =>
        worker(topic, async ({ value }) => {
          seen.set(value, (seen.get(value) ?? 0) + 1);
          busy.add(index);
          await new Promise((resolve) => setTimeout(resolve, 1));
        }),
      );
      // A single batch is not enough for three members. The first member may take all of it before the others have
      // joined. So the test writes more messages until each member has processed one.
      let written = 0;
      await until('all members have processed messages', async () => {
        // Apache Kafka needs seconds to assign the partition, and then delivers one message for each request.
        if (written - seen.size >= 100) return busy.size === 3;
        await context.fill(topic, numbered(20, written));
        written += 20;
        return busy.size === 3;
      });
      await until('all messages are processed', () => seen.size === written);
      await Promise.all(workers.map((each) => each.stop()));
      expect([...seen.values()].every((count) => count === 1)).toBe(true);
      const [offset] = await context.admin.listShareGroupOffsets(`g-${topic}`);
      // Apache Kafka stores the final start offset a little later, so the test cannot expect its exact value.
      const startOffset = context.environment.isApacheKafka === true ? expect.any(Number) : written;
      expect(offset).toMatchObject({ topic, partition: 0, startOffset });
    });

    it('delivers a released message again, and a rejected one never', async () => {
      const topic = await context.newTopic();
      await fill(topic, 3);
      const seen: string[] = [];
      const { stop } = worker(topic, (message) => {
        seen.push(`${message.value}/${message.deliveryCount}`);
        if (message.value === '0') message.reject();
        if (message.value === '1' && message.deliveryCount === 1) throw new Error('try again');
      });
      await until('the released message is back', () => seen.includes('1/2'));
      await stop();
      expect(seen.toSorted()).toEqual(['0/1', '1/1', '1/2', '2/1']);
    });

    it('gives the messages of a lost member to another one', async () => {
      const topic = await context.newTopic();
      await fill(topic, 1);
      let isStarted = false;
      const lost = worker(topic, () => {
        isStarted = true;
        return new Promise(() => {});
      });
      await until('the message is being processed', () => isStarted);
      // This simulates a crash: the member does not leave the group.
      lost.bus.cluster.close();
      let deliveryCount = 0;
      const other = worker(topic, (message) => void (deliveryCount = message.deliveryCount));
      await until('the other member has the message', () => deliveryCount === 2);
      await other.stop();
    });

    it('loses no attempt to members that stop after three messages each', async () => {
      const topic = await context.newTopic();
      await fill(topic, 24);
      const seen: string[] = [];
      while (seen.length < 24) {
        const stop = new AbortController();
        const options = { group: `g-${topic}`, from: 'earliest', maxWaitMs: 20 } as const;
        await using bus = context.bus();
        await bus.queue(topic, { ...options, signal: stop.signal }).each((message) => {
          if (seen.push(`${String(message.value)}/${message.deliveryCount}`) % 3 === 0)
            stop.abort();
        });
        expect(seen).toEqual(numbered(seen.length).map((each) => `${each}/1`));
      }
    });

    it('describes the group, and sets its offsets while it has no members', async () => {
      const topic = await context.newTopic();
      const group = `g-${topic}`;
      await fill(topic, 5);
      let count = 0;
      const { stop } = worker(topic, () => void (count += 1));
      await until('all messages are processed', () => count === 5);
      const { type, state, members } = await context.admin.describeGroup(group);
      expect({ type, state }).toEqual({ type: 'share', state: 'Stable' });
      expect(members.map(({ assignment }) => assignment)).toEqual([[{ topic, partition: 0 }]]);
      await stop();
      await context.admin.setShareGroupOffsets(group, [{ topic, partition: 0, offset: 3 }]);
      const again = worker(topic, () => void (count += 1));
      await until('two messages are processed again', () => count === 7);
      await again.stop();
      await context.admin.deleteShareGroupOffsets(group, [topic]);
      expect(await context.admin.listShareGroupOffsets(group)).toEqual([]);
      await context.admin.deleteGroup(group);
    });
  });
}
