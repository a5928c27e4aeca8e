/**
 * Tests the transactions of Odradek's client, in Node and in browsers. The tests cover atomic writes, the fencing of
 * old producers, and programs that process each record exactly once.
 */
import { Bus, ProducerFenced } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { leaveGroupRequest, leaveGroupResponse } from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ALONE } from '../support/alone.ts';
import { expectNoOutput } from '../client/suite/no-output.ts';
import { until, SuiteContext } from '../client/suite/context.ts';
import type { TestEnvironment } from '../client/suite/index.ts';

const RECORDS = 1_000;
const leaveGroup = { request: leaveGroupRequest, response: leaveGroupResponse, maxVersion: 5 };

interface Tools {
  readonly context: SuiteContext;
  /** Available when the tests run, not before. */
  readonly bus: Bus;
  /** The values of the topic's first partition up to its current end. Waits for open transactions. */
  valuesOf(topic: string): Promise<unknown[]>;
  /** A transactional id that no other test uses. */
  newId(): string;
}

export function transactionTests(environment: TestEnvironment): void {
  describe(`transactions over ${environment.name}`, () => {
    const context = new SuiteContext(environment);
    let bus: Bus;
    expectNoOutput();
    beforeAll(async () => {
      await context.start();
      bus = new Bus(context.cluster);
    });
    afterAll(() => context.stop());

    let ends = 0;
    const valuesOf = async (topic: string): Promise<unknown[]> => {
      const values: unknown[] = [];
      const end = `end ${ends++}`;
      await bus.send(topic, { value: end, partition: 0 });
      for await (const { value } of bus.consume(topic, { from: 'earliest', partitions: [0] })) {
        if (value === end) break;
        values.push(value);
      }
      return values.filter((it) => !`${it as string}`.startsWith('end '));
    };
    const tools: Tools = {
      context,
      get bus() {
        return bus;
      },
      valuesOf,
      newId: () => `id of ${context.unusedName()}`,
    };
    atomicityTests(tools);
    fencingTests(tools);
    requestTests(tools);
    processingTests(tools);
    processingFailureTests(tools);
  });
}

function atomicityTests(tools: Tools): void {
  const { context, valuesOf, newId } = tools;

  it('write all of their records or none, also when the work fails', async () => {
    const [orders, payments] = [await context.newTopic(), await context.newTopic()];
    const transactions = new Transactions(context.cluster, { id: newId() });
    const total = await transactions.run(async (transaction) => {
      void transaction.send(orders, { value: 'two books' });
      const { offset } = await transaction.send(payments, { value: 20 });
      expect(offset).toBe(0);
      return 20;
    });
    expect(total).toBe(20);
    const thrown = transactions.run(async (transaction) => {
      await transaction.send(orders, { value: 'a yacht' });
      throw new Error('the card was declined');
    });
    await expect(thrown).rejects.toThrow('the card was declined');
    await transactions.run((transaction) => void transaction.send(orders, { value: 'a pen' }));
    expect(await valuesOf(orders)).toEqual(['two books', 'a pen']);
    expect(await valuesOf(payments)).toEqual([20]);
  });

  it('report a record that cannot be written, even if its promise is not awaited', async () => {
    const orders = await context.newTopic();
    const transactions = new Transactions(context.cluster, { id: newId() });
    const unknown = transactions.run((transaction) => {
      void transaction.send(orders, { value: 'unseen' });
      void transaction.send(orders, { value: 'nowhere', partition: 7 });
    });
    await expect(unknown).rejects.toThrow('the topic has partitions 0 to 0');
    expect(await valuesOf(orders)).toEqual([]);
  });
}

function fencingTests(tools: Tools): void {
  const { context, valuesOf, newId } = tools;
  it('of a replaced producer are fenced', async () => {
    const orders = await context.newTopic();
    const id = newId();
    const first = new Transactions(context.cluster, { id });
    const transaction = await first.begin();
    await transaction.send(orders, { value: 'of the first' });
    const second = new Transactions(context.cluster, { id });
    await second.run((taken) => void taken.send(orders, { value: 'of the second' }));
    await expect(transaction.commit()).rejects.toThrow(ProducerFenced);
    await expect(first.begin()).rejects.toThrow(ProducerFenced);
    expect(await valuesOf(orders)).toEqual(['of the second']);
  });

  it('of a replaced producer are fenced, also after a commit that it could not finish', async () => {
    const orders = await context.newTopic();
    const id = newId();
    const first = new Transactions(context.cluster, { id });
    const transaction = await first.begin();
    await transaction.send(orders, { value: 'of the first' });
    const ask = vi.spyOn(context.cluster, 'ask').mockRejectedValueOnce(new Error('no answer'));
    await expect(transaction.commit()).rejects.toThrow('no answer');
    ask.mockRestore();
    const second = new Transactions(context.cluster, { id });
    await second.run((taken) => void taken.send(orders, { value: 'of the second' }));
    await expect(first.begin()).rejects.toThrow(ProducerFenced);
    await second.run((taken) => void taken.send(orders, { value: 'of the second again' }));
    expect(await valuesOf(orders)).toEqual(['of the second', 'of the second again']);
  });

  it('are aborted after their timeout', ALONE, async () => {
    const orders = await context.newTopic();
    const id = newId();
    const slow = new Transactions(context.cluster, { id, timeoutMs: 1_000 });
    const transaction = await slow.begin();
    await transaction.send(orders, { value: 'too late' });
    expect(await valuesOf(orders)).toEqual([]);
    await expect(transaction.commit()).rejects.toThrow();
    // After the timeout of a transaction, Apache Kafka fences the producer. Odradek lets the producer begin another
    // transaction.
    const next =
      context.environment.isApacheKafka === true ? new Transactions(context.cluster, { id }) : slow;
    await next.run((taken) => void taken.send(orders, { value: 'in time' }));
    expect(await valuesOf(orders)).toEqual(['in time']);
  });
}

function requestTests(tools: Tools): void {
  const { context, newId } = tools;
  it('keep the order of many records in each partition', async () => {
    const { bus } = tools;
    const many = await context.newTopic(3);
    const transactions = new Transactions(context.cluster, { id: newId(), compression: 'gzip' });
    const text = 'x'.repeat(1000);
    for (const round of [0, 1])
      await transactions.run((transaction) => {
        for (let n = 0; n < 3_000; n++)
          void transaction.send(many, {
            value: { n: round * 3_000 + n, text },
            partition: n % 3,
          });
      });
    const last = [-1, -1, -1];
    let count = 0;
    const records = bus.consume<unknown, { n: number }>(many, { from: 'earliest' });
    for await (const { partition, value } of records) {
      expect(value.n).toBeGreaterThan(last[partition]!);
      last[partition] = value.n;
      if (++count === 6_000) break;
    }
  });

  it('need one request each for the records, the offsets and the end', async () => {
    const [orders, group] = [await context.newTopic(), `readers of ${context.unusedName()}`];
    const transactions = new Transactions(context.cluster, { id: newId() });
    const serve = (offset: number): Promise<void> =>
      transactions.run(async (transaction) => {
        await transaction.send(orders, { value: offset });
        await transaction.commitOffsets(group, [{ topic: orders, partition: 0, offset }]);
      });
    await serve(1);
    const ask = vi.spyOn(context.cluster, 'ask');
    const askAny = vi.spyOn(context.cluster, 'askAny');
    const asked: string[] = [];
    try {
      // A broker that is busy or still starting may cause more requests. So it is enough if one of the transactions
      // needs no more than these.
      for (let offset = 2; offset < 8; offset++) {
        await serve(offset);
        const apis = [
          ...ask.mock.calls.map(([, api]) => api),
          ...askAny.mock.calls.map(([api]) => api),
        ];
        asked.push(apis.map((api) => api.request.info.name.replace('Request', '')).join());
        ask.mockClear();
        askAny.mockClear();
      }
    } finally {
      ask.mockRestore();
      askAny.mockRestore();
    }
    expect(asked).toContain('Produce,TxnOffsetCommit,EndTxn');
  });
}

function processingTests(tools: Tools): void {
  const { context, valuesOf, newId } = tools;
  it('process many waiting records together', async () => {
    const { bus } = tools;
    const input = await context.newTopic(2);
    for (let n = 0; n < 40; n++) await bus.send(input, { value: n, partition: n % 2 });
    const begin = vi.spyOn(Transactions.prototype, 'begin');
    const end = new AbortController();
    const seen: unknown[] = [];
    try {
      await new Transactions(context.cluster, { id: newId() }).each(
        input,
        { group: `processors of ${input}`, from: 'earliest', signal: end.signal },
        ({ value }) => {
          if (seen.push(value) === 40) end.abort();
        },
      );
      expect(new Set(seen).size).toBe(40);
      // If the records of the two partitions arrive one after the other, there are two transactions.
      expect(begin.mock.calls.length).toBeLessThanOrEqual(2);
      // The committed offset also contains the leader epoch of the record. So the next consumer notices if it asks an
      // outdated leader.
      for (const { offset, leaderEpoch } of await context.admin.listGroupOffsets(
        `processors of ${input}`,
      ))
        expect([offset, leaderEpoch]).toEqual([20, 0]);
    } finally {
      begin.mockRestore();
    }
  });

  it('are committed before their timeout, even if the work is slow', ALONE, async () => {
    const { bus } = tools;
    const [input, output] = [await context.newTopic(), await context.newTopic()];
    const values = Array.from({ length: 10 }, (_, n) => n);
    await Promise.all(values.map((value) => bus.send(input, { value })));
    const end = new AbortController();
    let attempts = 0;
    await new Transactions(context.cluster, { id: newId(), timeoutMs: 1_000 }).each(
      input,
      { group: `processors of ${input}`, from: 'earliest', signal: end.signal },
      async ({ value }, transaction) => {
        attempts += 1;
        await new Promise((resolve) => setTimeout(resolve, 200));
        await transaction.send(output, { value });
        if (value === 9) end.abort();
      },
    );
    expect(attempts).toBe(10);
    expect(await valuesOf(output)).toEqual(values);
  });

  it('fail when their partition is missing in a recreated topic', async () => {
    const orders = await context.newTopic(2);
    const transactions = new Transactions(context.cluster, { id: newId() });
    const order = (): Promise<void> =>
      transactions.run((transaction) => {
        void transaction.send(orders, { value: 'two books', partition: 1 });
      });
    await order();
    await context.recreateTopic(orders);
    await expect(order()).rejects.toThrow('the topic has partitions 0 to 0');
  });
}

function processingFailureTests(tools: Tools): void {
  const { context, valuesOf, newId } = tools;
  it('are aborted when the partition was lost and assigned again meanwhile', async () => {
    const { bus } = tools;
    const [input, output] = [await context.newTopic(), await context.newTopic()];
    const group = `processors of ${input}`;
    await bus.send(input, { value: 'first' });
    const memberId = async (): Promise<string | undefined> => {
      const { state, members } = await context.admin.describeGroup(group);
      return state === 'Stable' ? members[0]?.memberId : undefined;
    };
    const expel = async (): Promise<void> => {
      const expelled = (await memberId())!;
      await context.cluster.askAny(leaveGroup, {
        groupId: group,
        memberId: expelled,
        members: [{ memberId: expelled, groupInstanceId: null, reason: null }],
      });
      await until('the member has a new id', async () => {
        const now = await memberId();
        return now !== undefined && now !== expelled;
      });
    };
    const end = new AbortController();
    let attempts = 0;
    const processing = new Transactions(context.cluster, { id: newId() }).each(
      input,
      { group, from: 'earliest', heartbeatIntervalMs: 30, signal: end.signal },
      async ({ value }, transaction) => {
        await transaction.send(output, { value: `processed ${value as string}` });
        if (++attempts === 1) await expel();
        if (value === 'last') end.abort();
      },
    );
    await until('the first record is processed again', () => attempts > 1);
    await bus.send(input, { value: 'last' });
    await processing;
    expect(await valuesOf(output)).toEqual(['processed first', 'processed last']);
  });

  it('end without an error at a signal that comes while they join their group', async () => {
    const input = await context.newTopic(1);
    const end = new AbortController();
    const transactions = new Transactions(context.bus().cluster, { id: newId() });
    const processing = transactions.each(input, { group: newId(), signal: end.signal }, () => {});
    end.abort();
    await expect(processing).resolves.toBeUndefined();
  });

  it('process each record once while processors join, leave and fail', async () => {
    const { bus } = tools;
    const [input, output] = [await context.newTopic(4), await context.newTopic(2)];
    const group = `processors of ${input}`;
    await Promise.all(
      Array.from({ length: RECORDS }, (_, n) => bus.send(input, { value: n, partition: n % 4 })),
    );
    const process = async (signal: AbortSignal): Promise<void> => {
      const own = context.bus();
      const transactions = new Transactions(own.cluster, { id: newId() });
      let seen = 0;
      while (!signal.aborted)
        await transactions
          .each(
            input,
            { group, from: 'earliest', batchRecordsMax: 40, signal },
            async ({ value }, transaction) => {
              await transaction.send(output, { value: `processed ${value as number}` });
              if (++seen % 333 === 0) throw new Error('injected');
            },
          )
          .catch((error: Error) => {
            if (error.message !== 'injected') throw error;
          });
      await own.close();
    };
    const ends = [new AbortController(), new AbortController()];
    const processors = ends.map((it) => process(it.signal));
    const seen = new Set<unknown>();
    for await (const { value } of bus.consume(output, { from: 'earliest' })) {
      expect(seen).not.toContain(value);
      seen.add(value);
      if (seen.size === RECORDS / 2) ends[0]!.abort();
      if (seen.size === RECORDS) break;
    }
    ends[1]!.abort();
    await Promise.all(processors);
  });
}
