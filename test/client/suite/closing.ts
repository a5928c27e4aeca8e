/** Tests that the work in progress is finished and committed when a bus is closed. */
import { describe, expect, it } from 'vitest';
import { Bus } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import type { SuiteContext } from './context.ts';
import { numbered, revealsCallers, until } from './context.ts';

type Read = (bus: Bus, topic: string, handle: () => Promise<void>) => Promise<void>;

const optionsFor = (topic: string) => ({ group: `g-${topic}`, from: 'earliest' }) as const;

const READERS: Readonly<Record<string, Read>> = {
  each: (bus, topic, handle) => bus.consume(topic, optionsFor(topic)).each(handle),
  async loop(bus, topic, handle) {
    for await (const _ of bus.consume(topic, optionsFor(topic))) await handle();
  },
  async batches(bus, topic, handle) {
    const consumption = bus.consume(topic, { ...optionsFor(topic), batchRecordsMax: 1 });
    for await (const _ of consumption.batches()) await handle();
  },
  transactions: (bus, topic, handle) =>
    new Transactions(bus.cluster, { id: `t-${topic}` }).each(topic, optionsFor(topic), handle),
};

export function closingTests(context: SuiteContext): void {
  const expectCommitted = (topic: string, offset: number): Promise<void> =>
    until(`offset ${offset} is committed`, async () => {
      const [found] = await context.admin.listGroupOffsets(`g-${topic}`);
      return found?.offset === offset;
    });

  describe('a bus that closes', () => {
    it.each(Object.keys(READERS))('lets %s finish and commit one message', async (kind) => {
      const topic = await context.newTopic();
      await context.fill(topic, numbered(3));
      const stop = new AbortController();
      const bus = new Bus(context.open(), {}, stop.signal);
      const ends: (() => void)[] = [];
      const reading = READERS[kind]!(bus, topic, async () => {
        await new Promise<void>((resolve) => ends.push(resolve));
        await bus.send(topic, { value: 3 });
      });
      await until('a message is being processed', () => ends.length > 0);
      stop.abort();
      await bus.admin.listTopics();
      ends[0]!();
      await Promise.all([reading, bus.close()]);
      expect(ends).toHaveLength(1);
      await expectCommitted(topic, 1);
    });

    it.each(['each', 'loop', 'batches'])(
      'does not wait for %s if it awaits `close`',
      async (kind) => {
        const topic = await context.newTopic();
        await context.fill(topic, numbered(1));
        const errors: string[] = [];
        const bus = context.bus({ onError: (error) => errors.push((error as Error).name) });
        const limit = revealsCallers() ? { timeoutMs: Infinity } : {};
        let isClosed = false;
        await READERS[kind]!(bus, topic, async () => {
          await bus.admin.listTopics();
          await bus.close(limit);
          isClosed = true;
        });
        await until('the handler continues', () => isClosed);
        expect(errors).toEqual(revealsCallers() ? [] : ['HandlersAbandoned']);
      },
    );

    it('finishes a message that waits for its key if a later one has started', async () => {
      const topic = await context.newTopic();
      const bus = context.bus();
      await Promise.all([...'aaba'].map((key, value) => bus.send(topic, { key, value })));
      const seen: unknown[] = [];
      let end = (): void => {};
      const reading = bus
        .consume(topic, { ...optionsFor(topic), concurrency: 2 })
        .each(({ value }) => {
          seen.push(value);
          return value === 0 ? new Promise<void>((resolve) => (end = resolve)) : undefined;
        });
      await until('the other key is processed', () => seen.includes(2));
      const closing = bus.close();
      end();
      await Promise.all([reading, closing]);
      expect(seen).toEqual([0, 2, 1]);
      await expectCommitted(topic, 3);
    });

    it('lets a transaction commit', async () => {
      const topic = await context.newTopic();
      const bus = context.bus();
      const running = new Transactions(bus.cluster, { id: `t-${topic}` }).run((transaction) =>
        transaction.send(topic, { value: 1 }),
      );
      await bus.close();
      await running;
      const [end] = await context.admin.listOffsets(topic, 'latest');
      expect(end!.offset).toBeGreaterThan(0);
    });

    it('reports an error of `onRevoked`, which no loop can throw any more', async () => {
      const topic = await context.newTopic();
      await context.fill(topic, numbered(1));
      const errors: unknown[] = [];
      const bus = context.bus({ onError: (error) => errors.push(error) });
      const failure = new Error('cannot save');
      const rebalance = { onRevoked: () => Promise.reject(failure) };
      await bus.consume(topic, { ...optionsFor(topic), rebalance }).each(() => void bus.close());
      await bus.close();
      expect(errors).toEqual([failure]);
    });
  });
}
