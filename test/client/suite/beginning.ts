/** Tests where `consume` begins if `from` is an offset or `{ last }`. */
import { describe, expect, it } from 'vitest';
import type { Bus, ConsumeOptions } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import type { SuiteContext } from './context.ts';
import { errorOf, numbered, timeoutSignal } from './context.ts';

/** The first values, sorted. */
async function first(bus: Bus, topic: string, count: number, options: ConsumeOptions) {
  const values: number[] = [];
  for await (const { value } of bus.consume(topic, { ...options, signal: timeoutSignal() }))
    if (values.push(value as number) === count) break;
  return values.sort((a, b) => a - b);
}

export function beginningTests(context: SuiteContext): void {
  describe('a consumer begins', () => {
    it('at an offset, or with the last records, of each partition', async () => {
      const topic = await context.newTopic(2);
      await context.fill(topic, numbered(10), 0);
      await context.fill(topic, numbered(3, 100), 1);
      await using bus = context.bus();
      expect(await first(bus, topic, 2, { from: 8, partitions: [0] })).toEqual([8, 9]);
      expect(await first(bus, topic, 4, { from: { last: 2 } })).toEqual([8, 9, 101, 102]);
      expect(await first(bus, topic, 7, { from: { last: 4 } })).toEqual([
        6, 7, 8, 9, 100, 101, 102,
      ]);
      const from = (_: string, partition: number): number => [9, 2][partition]!;
      expect(await first(bus, topic, 2, { from })).toEqual([9, 102]);
    });

    it('there only if its group has committed nothing', async () => {
      const topic = await context.newTopic();
      await context.fill(topic, numbered(10));
      await using bus = context.bus();
      const options = { group: `g-${topic}`, from: { last: 5 } };
      expect(await first(bus, topic, 3, options)).toEqual([5, 6, 7]);
      expect(await first(bus, topic, 3, options)).toEqual([7, 8, 9]);
    });

    it('with as many records as asked for, although markers and aborted records have offsets', async () => {
      const topic = await context.newTopic();
      await using bus = context.bus();
      const transactions = new Transactions(bus.cluster, { id: `t-${topic}` });
      for (const value of [0, 1, 2, 3, 4, 5]) {
        const transaction = await transactions.begin();
        await transaction.send(topic, { value });
        await (value === 3 || value === 4 ? transaction.abort() : transaction.commit());
      }
      // The last transaction has ended in the log when its record can be read.
      expect(await first(bus, topic, 4, { from: 0 })).toEqual([0, 1, 2, 5]);
      expect(await first(bus, topic, 3, { from: { last: 3 } })).toEqual([1, 2, 5]);
      const uncommitted = { from: { last: 3 }, isolation: 'read_uncommitted' } as const;
      expect(await first(bus, topic, 3, uncommitted)).toEqual([3, 4, 5]);
    });

    it('at the oldest record if the offset is deleted, and says so', async () => {
      const topic = await context.newTopic();
      await context.fill(topic, numbered(10));
      await context.admin.deleteRecords([{ topic, partition: 0, offset: 6 }]);
      const errors: unknown[] = [];
      await using bus = context.bus({ onError: (error) => errors.push(error) });
      expect(await first(bus, topic, 1, { from: 4 })).toEqual([6]);
      expect(await first(bus, topic, 1, { from: 0 })).toEqual([6]);
      expect(errors).toMatchObject([{ message: expect.stringContaining('4 to 5 are deleted') }]);
    });

    it('nowhere if the offset is beyond the end, or `from` makes no sense', async () => {
      const topic = await context.newTopic();
      await using bus = context.bus();
      expect(await errorOf(first(bus, topic, 1, { from: 1_700_000_000_000 }))).toMatchObject({
        name: 'NoOffset',
        message: expect.stringContaining('the log ends at 0. To begin at a time'),
      });
      for (const from of [-1, 1.5, NaN, '7', 'oldest', { last: -1 }, {}, new Date(), () => -1])
        expect(await errorOf(first(bus, topic, 1, { from: from as never }))).toMatchObject({
          name: 'RangeError',
          message: expect.stringContaining('`from` must be'),
        });
    });
  });
}
