/**
 * Tests `Bus.queue`, which reads a topic through a share group (KIP-932), against a fake broker. The tests cover the
 * delivery, acknowledgement and locking of messages, and a change of the partition leader.
 */
import { describe, expect, it } from 'vitest';
import { AcknowledgeType, ErrorCode } from '@odradek/protocol';
import { Bus } from '../bus/bus.ts';
import type { QueueOptions } from './bus-queue.ts';
import { topic as describeTopic } from '../bus/topic.ts';
import { Cluster } from '../cluster/cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import type { QueueMessage } from './queue-message.ts';

const jobs = describeTopic('jobs', { value: 'string' });

async function setUp(values: readonly string[] = [], partitions = 1) {
  const broker = new FakeBroker();
  const queue = broker.supportQueues();
  broker.createTopic('jobs', partitions);
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const bus = new Bus(
    new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }], onError }),
  );
  const run = <T>(promise: Promise<T>): Promise<T> => broker.clock.runUntil(promise);
  const send = async (value: string, partition = 0): Promise<void> => {
    await run(bus.send(jobs, { value, partition }));
  };
  for (const value of values) await send(value);
  const stop = new AbortController();
  const read = (options: Partial<QueueOptions> = {}) =>
    bus.queue(jobs, { group: 'workers', signal: stop.signal, ...options });
  /** Resolves when the member has joined. The code for queues is loaded in real time, not in that of the clock. */
  const joined = async (): Promise<void> => {
    while (queue.heartbeats.length === 0) {
      await new Promise((resolve) => setImmediate(resolve));
      await broker.clock.advance(1);
    }
  };
  /** Starts a loop with `each`. Returns a function that stops it. */
  const work = async (
    handler: (message: QueueMessage<string, string>) => void | Promise<void>,
    options: Partial<QueueOptions> = {},
  ) => {
    const working = read(options).each(handler as never);
    working.catch(() => {});
    await joined();
    return async (): Promise<void> => {
      stop.abort();
      await run(working);
    };
  };
  return { broker, queue, bus, run, send, joined, read, work, errors, stop };
}

describe('a queue', () => {
  it('accepts a message when the loop asks for the next one, and leaves the group after everything is reported', async () => {
    const { queue, run, joined, read } = await setUp(['a', 'b', 'c']);
    const seen: string[] = [];
    const reading = (async () => {
      for await (const { value, deliveryCount } of read()) {
        seen.push(`${value}${deliveryCount}`);
        if (seen.length === 3) break;
      }
    })();
    await joined();
    await run(reading);
    expect(seen).toEqual(['a1', 'b1', 'c1']);
    // The loop did not ask for another message after the last one, so that one is released.
    expect(queue.states('jobs')).toEqual(['accepted', 'accepted', 'available']);
    expect(queue.acknowledgements.at(-1)!.shareSessionEpoch).toBe(-1);
    expect(queue.heartbeats.at(-1)!.memberEpoch).toBe(-1);
  });

  it('releases a message whose handler throws, reports the error, and gets the message again', async () => {
    const { broker, queue, work } = await setUp(['a', 'b']);
    const failed: unknown[] = [];
    const seen: string[] = [];
    const stop = await work(
      ({ value, deliveryCount }) => {
        seen.push(`${value}${deliveryCount}`);
        if (value === 'a' && deliveryCount < 3) throw new Error('not yet');
      },
      { onFailed: (error, { offset }, count) => void failed.push([`${error}`, offset, count]) },
    );
    await broker.clock.advance(3000);
    await stop();
    expect(seen.toSorted()).toEqual(['a1', 'a2', 'a3', 'b1']);
    expect(failed).toEqual([
      ['Error: not yet', 0, 1],
      ['Error: not yet', 0, 2],
    ]);
    expect(queue.states('jobs')).toEqual(['accepted', 'accepted']);
  });

  it('lets the program reject or release a message, and only the first outcome counts', async () => {
    const { broker, queue, work } = await setUp(['bad', 'later', 'good']);
    const counts = new Map<string, number>();
    const stop = await work((message) => {
      counts.set(message.value, message.deliveryCount);
      if (message.value === 'bad') message.reject();
      if (message.value === 'later' && message.deliveryCount === 1) message.release();
      message.accept();
    });
    await broker.clock.advance(3000);
    await stop();
    expect(queue.states('jobs')).toEqual(['rejected', 'accepted', 'accepted']);
    expect(Object.fromEntries(counts)).toEqual({ bad: 1, later: 2, good: 1 });
  });

  it('holds no more messages than it processes while these take long', async () => {
    const { broker, queue, work } = await setUp(Array.from({ length: 20 }, (_, n) => `${n}`));
    let running = 0;
    const ends: (() => void)[] = [];
    const stop = await work(
      async () => {
        running += 1;
        await new Promise<void>((resolve) => ends.push(resolve));
        running -= 1;
      },
      { concurrency: 3 },
    );
    for (let round = 0; round < 4; round += 1) {
      await broker.clock.advance(5000);
      expect(running).toBe(3);
      expect(queue.states('jobs').filter((state) => state === 'locked')).toHaveLength(3);
      for (const end of ends.splice(0)) end();
    }
    await broker.clock.advance(1000);
    for (const end of ends.splice(0)) end();
    await stop();
    expect(queue.states('jobs').filter((state) => state === 'accepted').length).toBeGreaterThan(11);
  });

  it('fetches many messages at once when they take no time, with the outcomes of the last ones', async () => {
    const { broker, queue, work } = await setUp(Array.from({ length: 300 }, (_, n) => `${n}`));
    queue.knowsStarts = true;
    let handled = 0;
    const stop = await work(() => void (handled += 1));
    while (handled < 300) await broker.clock.advance(1);
    await stop();
    expect(queue.states('jobs').every((state) => state === 'accepted')).toBe(true);
    expect(queue.fetches.map(({ maxRecords }) => maxRecords)).toEqual([1, 500, 500]);
    const [batch] = queue.fetches[1]!.topics[0]!.partitions[0]!.acknowledgementBatches;
    expect(batch).toEqual({
      firstOffset: 0,
      lastOffset: 0,
      acknowledgeTypes: [AcknowledgeType.ACCEPT],
    });
    // The start of the first message, the last outcomes, and the end of the session.
    expect(queue.acknowledgements).toHaveLength(3);
  });

  it('renews the lock of a message while it is processed', async () => {
    const { broker, queue, work } = await setUp(['long']);
    let end = (): void => {};
    const stop = await work(() => new Promise((resolve) => (end = resolve)));
    await broker.clock.advance(10 * queue.lockMs);
    expect(queue.states('jobs')).toEqual(['locked']);
    expect(
      queue.acknowledgements.flatMap(({ topics }) =>
        topics.flatMap((it) => it.partitions.flatMap((each) => each.acknowledgementBatches)),
      )[0],
    ).toMatchObject({ acknowledgeTypes: [AcknowledgeType.RENEW] });
    end();
    await stop();
    expect(queue.states('jobs')).toEqual(['accepted']);
  });

  it('tells a handler that the lock is lost', async () => {
    const { broker, queue, run, work } = await setUp(['a']);
    let message: QueueMessage<string, string> | undefined;
    let end = (): void => {};
    const stop = await work((each) => {
      message ??= each;
      return new Promise((resolve) => (end = resolve));
    });
    await broker.clock.advance(1000);
    await run(message!.renew());
    broker.dropConnections();
    queue.releaseAll();
    await broker.clock.advance(1000);
    await expect(run(message!.renew())).rejects.toMatchObject({ name: 'LockLost' });
    end();
    await stop();
  });

  it.each([
    ['a lost connection', (broker: FakeBroker) => broker.dropConnections()],
    [
      'a forgotten session',
      (broker: FakeBroker) => broker.errors.set('ShareFetch', [ErrorCode.SHARE_SESSION_NOT_FOUND]),
    ],
    [
      'a fenced member',
      (broker: FakeBroker) =>
        broker.errors.set('ShareGroupHeartbeat', [ErrorCode.FENCED_MEMBER_EPOCH]),
    ],
  ])('goes on by itself after %s', async (_, harm) => {
    const { broker, queue, send, work } = await setUp(['a']);
    const seen: string[] = [];
    const stop = await work(({ value }) => void seen.push(value));
    await broker.clock.advance(1000);
    harm(broker);
    queue.releaseAll();
    await broker.clock.advance(6000);
    await send('b');
    await broker.clock.advance(3000);
    await stop();
    expect(seen).toEqual(['a', 'b']);
    expect(queue.states('jobs')).toEqual(['accepted', 'accepted']);
  });

  it('follows a partition to its new leader', async () => {
    const { broker, queue, send, work } = await setUp(['a'], 2);
    broker.nodes.set(2, 'other');
    const seen: string[] = [];
    const stop = await work(({ value }) => void seen.push(value));
    await broker.clock.advance(1000);
    const [moved] = broker.topics.get('jobs')!;
    moved!.leader = 2;
    moved!.epoch += 1;
    broker.errors.set('ShareFetch', [ErrorCode.SHARE_SESSION_NOT_FOUND]);
    await send('b');
    await broker.clock.advance(5000);
    await stop();
    expect(seen).toEqual(['a', 'b']);
    expect(queue.states('jobs')).toEqual(['accepted', 'accepted']);
  });

  it('does not lose the outcomes of other messages when one lock has ended', async () => {
    const { broker, queue, work } = await setUp(['a', 'b', 'c', 'd', 'e']);
    const seen: string[] = [];
    const stop = await work(
      async ({ value, offset }) => {
        seen.push(value);
        // Another member got this message, because the lock ended earlier than this member knows.
        if (offset === 2 && seen.length === 3) queue.releaseOne('jobs', 2);
      },
      { concurrency: 5 },
    );
    await broker.clock.advance(3000);
    await stop();
    expect(seen).toEqual(['a', 'b', 'c', 'd', 'e', 'c']);
    expect(queue.states('jobs').every((state) => state === 'accepted')).toBe(true);
  });

  it('fails when the broker delivers offsets without their records, and does not report these as finished', async () => {
    const { broker, queue, run, joined, read } = await setUp(['a', 'b']);
    queue.isShifted = true;
    const working = read().each(() => {});
    working.catch(() => {});
    await joined();
    await broker.clock.advance(1000);
    await expect(run(working)).rejects.toMatchObject({ name: 'MalformedBatch' });
    expect(queue.states('jobs')).toEqual(['available', 'available']);
  });

  it('fails with an explanation when the cluster has no queues, or the topic is missing', async () => {
    const { broker, run, bus, joined, read } = await setUp();
    broker.errors.set('ShareGroupHeartbeat', [ErrorCode.UNSUPPORTED_VERSION]);
    const working = read().each(() => {});
    working.catch(() => {});
    await joined();
    await expect(run(working)).rejects.toThrow('the cluster has no queues');
    const missing = bus.queue('missing', { group: 'workers' });
    await expect(run(missing.each(() => {}))).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION');
  });
});

const numbers = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, n) => `${n}`);

describe('a member that stops', () => {
  it.each([true, false])(
    'uses up no attempt of a message that it has not started (knowsStarts: %s)',
    async (knowsStarts) => {
      const { queue, run, joined, read, stop } = await setUp(numbers(8));
      queue.knowsStarts = knowsStarts;
      const working = read().each(({ value }) => void (value === '2' && stop.abort()));
      await joined();
      await run(working);
      expect(queue.attempts('jobs')).toEqual([1, 1, 1, 0, 0, 0, 0, 0]);
      expect(Math.max(...queue.fetches.map((it) => it.maxRecords))).toBe(knowsStarts ? 500 : 1);
    },
  );

  it('still starts what a broker that counts every delivery has sent in the meantime', async () => {
    const { broker, queue, run, joined, read, stop } = await setUp(numbers(20));
    broker.slow.set('ShareFetch', 100);
    const seen: string[] = [];
    const working = read({ concurrency: 3 }).each(({ value }) => void seen.push(value));
    await joined();
    while (seen.length === 0) await broker.clock.advance(10);
    const before = seen.length;
    stop.abort();
    await run(working);
    expect(seen.length).toBeGreaterThan(before);
    expect(queue.attempts('jobs')).toEqual(numbers(20).map((it) => Number(seen.includes(it))));
  });

  it('has fetched nothing from such a broker while its loop was still busy', async () => {
    const { broker, queue, run, joined, read } = await setUp(numbers(3));
    const reading = (async () => {
      for await (const message of read()) {
        message.accept();
        await new Promise<void>((resolve) => broker.clock.setTimeout(resolve, 1000));
        break;
      }
    })();
    await joined();
    await run(reading);
    expect(queue.attempts('jobs')).toEqual([1, 0, 0]);
  });
});

describe('closing the bus', () => {
  it('waits for the handler, which keeps its lock and can send, and gives back the other messages at once', async () => {
    const { broker, queue, bus, run, joined, read, errors } = await setUp(numbers(4));
    queue.knowsStarts = true;
    queue.lockMs = 2000;
    let end = (): void => {};
    const working = read().each(async ({ value }) => {
      if (value !== '1') return;
      await new Promise<void>((resolve) => (end = resolve));
      await bus.send('results', { value });
    });
    await joined();
    await broker.clock.advance(1000);
    expect(bus.status.getSnapshot().consumers).toMatchObject([
      { group: 'workers', state: 'stable', assignment: [{ topic: 'jobs', partition: 0 }] },
    ]);
    broker.createTopic('results', 1);
    const closing = bus.close();
    await broker.clock.advance(10 * queue.lockMs);
    expect(queue.states('jobs')).toEqual(['accepted', 'locked', 'available', 'available']);
    expect(bus.cluster.isClosed).toBe(false);
    end();
    await run(Promise.all([closing, working]));
    expect(queue.states('jobs')).toEqual(['accepted', 'accepted', 'available', 'available']);
    expect(broker.topics.get('results')![0]!.endOffset).toBe(1);
    expect(errors).toEqual([]);
  });

  it('releases the message at the limit, and reports it', async () => {
    const { broker, queue, bus, run, joined, read, errors } = await setUp(['a']);
    const working = read().each(() => new Promise<void>(() => {}));
    await joined();
    await broker.clock.advance(1000);
    const closing = bus.close({ timeoutMs: 5000 });
    await broker.clock.advance(4999);
    expect(errors).toEqual([]);
    await broker.clock.advance(1);
    expect(errors).toMatchObject([
      { name: 'HandlersAbandoned', message: expect.stringContaining('1 of the queue jobs') },
    ]);
    await run(Promise.all([closing, working]));
    expect(queue.states('jobs')).toEqual(['available']);
  });

  it.each(['each', 'loop'])('does not wait for the %s that awaits it', async (kind) => {
    const { queue, bus, run, joined, read, errors } = await setUp(['a']);
    const handle = async (): Promise<void> => {
      await bus.send(jobs, { value: 'b' });
      await bus.close().catch(() => {});
    };
    const loop = async (): Promise<void> => {
      for await (const _ of read()) await handle();
    };
    const working = kind === 'each' ? read().each(handle) : loop();
    await joined();
    await run(working);
    await run(bus.close());
    expect(errors).toEqual([]);
    expect(queue.states('jobs')).toEqual(['available', 'available']);
  });

  it('waits for a handler that has called it without awaiting it', async () => {
    const { queue, bus, run, joined, read } = await setUp(['a']);
    const working = read().each(async () => {
      void bus.close().catch(() => {});
      await bus.send(jobs, { value: 'b' });
    });
    await joined();
    await run(working);
    expect(queue.states('jobs')).toEqual(['accepted', 'available']);
  });
});
