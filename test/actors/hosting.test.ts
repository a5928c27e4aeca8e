/** Tests durable actors on a broker in this process: steps, timers, effects, failures and takeovers. */
import { Consumer, Producer, type Bus } from 'odradek';
import { startTestBroker } from 'odradek/testing';
import { addressOf, durable, durableRef, host, idempotencyKey } from 'odradek/xstate';
import type { ActorHost, Durable, DurableRef, HostOptions } from 'odradek/xstate';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, fromPromise, sendParent, sendTo, setup } from 'xstate';

const HOUR_MS = 3_600_000;

interface World {
  readonly bus: Bus;
  readonly errors: string[];
  start(kinds: readonly Durable[], options?: HostOptions): Promise<ActorHost>;
}

async function startWorld(): Promise<World> {
  const broker = await startTestBroker();
  const errors: string[] = [];
  const bus = await broker.connect({ onError: (error) => errors.push(String(error)) });
  onTestFinished(async () => {
    await bus.close();
    await broker.stop();
  });
  return { bus, errors, start: (kinds, options) => host(bus, kinds, options) };
}

const counterMachine = createMachine({
  context: { count: 0, extra: undefined as unknown },
  on: {
    add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    keep: { actions: assign({ extra: ({ event }) => event['extra'] }) },
    keepClass: { actions: assign({ extra: () => ({ list: [new URLSearchParams()] }) }) },
    throw: {
      actions: [
        assign({ count: -1 }),
        () => {
          throw new Error('on purpose');
        },
      ],
    },
    loop: '.spinning',
    stray: { actions: sendTo(durableRef('nobody', '1'), { type: 'hello' }) },
  },
  initial: 'calm',
  states: { calm: {}, spinning: { always: 'turning' }, turning: { always: 'spinning' } },
});
const counters = durable('counter', counterMachine, { partitions: 2 });

const paymentStates = (delayMs: number) => ({
  initial: 'waiting',
  states: {
    waiting: { on: { pay: 'paid' }, after: { [delayMs]: 'expired' } },
    paid: {},
    expired: { type: 'final' as const },
  },
});

describe('a durable actor', () => {
  it('takes events in order, and continues under the next host', async () => {
    const { bus, start, errors } = await startWorld();
    const counter = counters.get(bus, 'a');
    await Promise.all([counter.send({ type: 'add' }), counter.send({ type: 'add' })]);
    const first = await start([counters]);
    const answers = await Promise.all([counter.ask({ type: 'add' }), counter.ask({ type: 'add' })]);
    expect(answers.map(({ context }) => context.count)).toEqual([3, 4]);
    await first.close();
    await start([counters]);
    expect((await counter.ask({ type: 'add' })).context.count).toBe(5);
    expect((await counters.get(bus, 'b').load()).context.count).toBe(0);
    expect(counters.get(bus, 'b').getStatus()).toMatchObject({ isReady: true, exists: false });
    expect(errors).toEqual([]);
  });

  it('shows a subscriber what others change, and its removal', async () => {
    const { bus, start } = await startWorld();
    await start([counters]);
    const counter = counters.get(bus, 'a');
    await counter.ask({ type: 'add' });
    const subscription = counter.subscribe(() => {});
    await bus.send(counters.topics.events, { key: 'counter/a', value: { type: 'add' } });
    await expect.poll(() => counter.getSnapshot().context.count).toBe(2);
    await bus.send(counters.topics.events, { key: 'counter/a', value: { type: 'odradek.remove' } });
    await expect.poll(() => counter.getStatus().exists).toBe(false);
    expect((await counter.ask({ type: 'add' })).context.count).toBe(1);
    subscription.unsubscribe();
  });

  it('has the same values after it has left memory', async () => {
    const { bus, start } = await startWorld();
    const running = await start([counters], { memoryBytes: 1 });
    const extra = {
      at: new Date(5),
      map: new Map([['a', new Set([1n, NaN])]]),
      $odradek: 'Date',
      list: [undefined],
    };
    await counters.get(bus, 'a').ask({ type: 'keep', extra });
    await running.settled();
    expect(running.partitions.map(({ actorsInMemory }) => actorsInMemory)).toEqual([0, 0]);
    expect((await counters.get(bus, 'a').ask({ type: 'add' })).context).toEqual({
      count: 1,
      extra,
    });
  });

  it.each([
    ['throw', 'on purpose'],
    ['loop', 'has not ended'],
    ['keepClass', 'snapshot.context.extra.list.0 cannot be stored'],
    ['stray', 'odradek.actors.nobody.events'],
  ])('sets the event %s aside, and stays as it was', async (type, message) => {
    const { bus, start, errors } = await startWorld();
    await start([counters]);
    const counter = counters.get(bus, 'a');
    void counter.send({ type: 'add' });
    await expect(counter.ask({ type })).rejects.toThrow(message);
    expect((await counter.ask({ type: 'add' })).context).toEqual({ count: 2 });
    expect(errors).toEqual([expect.stringContaining(message)]);
    for await (const failure of bus.consume('odradek.actors.counter.failures', {
      from: 'earliest',
    })) {
      expect(failure).toMatchObject({ key: 'counter/a', value: { event: `{"type":"${type}"}` } });
      break;
    }
  });

  it("takes no event that poses as XState's own, and no command or tag from a user", async () => {
    const { bus, start, errors } = await startWorld();
    await start([counters]);
    const headers = { 'odradek.author': 'eve' };
    const extra = { $odradek: 'actor', value: ['counter', 'b'] };
    const events = [
      { type: 'keep', extra },
      { type: 'xstate.stop' },
      { type: 'odradek.remove' },
      { type: 'keep', extra: { xstate$$type: 1 } },
    ];
    for (const value of events)
      await bus.send(counters.topics.events, { key: 'counter/a', value, headers });
    expect((await counters.get(bus, 'a').load()).context.extra).toEqual(extra);
    expect(
      counters
        .get(bus, 'a')
        .getStatus()
        .recent.map((it) => [it.sender, it.isSetAside]),
    ).toEqual([
      ['eve', undefined],
      ['eve', true],
      ['eve', true],
      ['eve', true],
    ]);
    expect(errors).toHaveLength(3);
  });

  it('sets aside only the step whose record a broker refuses', async () => {
    const { bus, start } = await startWorld();
    const configs = { 'max.message.bytes': '1000' };
    await bus.admin.createTopic({ name: 'odradek.actors.small.events', partitions: 1, configs });
    const machine = createMachine({
      context: { count: 0 },
      on: {
        text: {
          actions: [
            sendTo(durableRef('small', '1'), ({ event }) => event),
            assign({ count: ({ context }) => context.count + 1 }),
          ],
        },
      },
    });
    const senders = durable('sender', machine, { partitions: 1 });
    for (const length of [1, 2000, 1])
      await senders.get(bus, 'a').send({ type: 'text', text: 'x'.repeat(length) });
    await start([senders]);
    expect((await senders.get(bus, 'a').load()).context).toEqual({ count: 2 });
  });

  it.each([
    { topic: 'a copy', timestamps: [1000, 2000, 3000], count: 3 },
    { topic: 'a new one', timestamps: [3000, 4000], count: 4 },
    { topic: 'a copy with other offsets', timestamps: [2000, 3000], count: undefined },
  ])('takes no event twice if its topic is replaced by $topic', async ({ timestamps, count }) => {
    const { bus, start, errors } = await startWorld();
    const kind = durable('counter', counterMachine, { partitions: 1 });
    const { events } = kind.topics;
    const fill = async (times: readonly number[]): Promise<void> => {
      await bus.admin.createTopic({
        name: events.name,
        partitions: 1,
        configs: { 'retention.ms': '-1' },
      });
      const producer = new Producer(bus.cluster);
      for (const timestampMs of times)
        await producer.send(events.name, {
          key: Buffer.from('counter/a'),
          value: Buffer.from('{"type":"add"}'),
          timestampMs,
        });
      await producer.close();
    };
    await fill([1000, 2000]);
    const first = await start([kind]);
    await first.settled();
    await first.close();
    await bus.admin.deleteTopics([events.name]);
    await fill(timestamps);
    await start([kind]);
    const outcome = async (): Promise<unknown> =>
      count === undefined ? errors.join() : (await kind.get(bus, 'a').load()).context.count;
    await expect.poll(outcome).toEqual(count ?? expect.stringContaining('other offsets'));
  });

  it('gets answers from other actors', async () => {
    const { bus, start } = await startWorld();
    const echo = createMachine({
      types: { events: {} as { type: 'ping'; from: DurableRef } },
      on: { ping: { actions: sendTo(({ event }) => event.from, { type: 'pong' }) } },
    });
    const echoes = durable('echo', echo);
    const caller = createMachine({
      initial: 'calling',
      states: {
        calling: {
          entry: sendTo(echoes.ref('e'), ({ self }) => ({
            type: 'ping' as const,
            from: addressOf(self),
          })),
          on: { pong: 'answered' },
        },
        answered: {},
      },
    });
    const callers = durable('caller', caller);
    const running = await start([callers, echoes]);
    await callers.get(bus, 'c').send({ type: 'start' });
    await running.settled();
    expect((await callers.get(bus, 'c').load()).value).toBe('answered');
  });

  it('is found by a takeover that reads a checkpoint, and only the states behind it', async () => {
    const { bus, start, errors } = await startWorld();
    const kind = durable('counter', counterMachine, { partitions: 1 });
    const first = await start([kind]);
    const extra = 'x'.repeat(50_000);
    const ids = Array.from({ length: 100 }, (_, index) => String(index));
    await Promise.all(ids.map((id) => kind.get(bus, id).ask({ type: 'keep', extra })));
    const index = bus.consume('odradek.actors.counter.index', { from: 'earliest' });
    for await (const { key } of index) if (key === 'trailer') break;
    await kind.get(bus, '1').remove();
    await kind.get(bus, '2').ask({ type: 'add' });
    await first.close();
    const seek = vi.spyOn(Consumer.prototype, 'seek');
    onTestFinished(() => seek.mockRestore());
    const second = await start([kind]);
    expect((await kind.get(bus, '2').load()).context).toEqual({ count: 1, extra });
    const scans = seek.mock.calls.filter(([{ topic }]) => topic === kind.topics.state.name);
    expect(scans[0]?.[1]).toBeGreaterThan(50);
    expect((await kind.get(bus, '3').load()).context).toEqual({ count: 0, extra });
    expect(second.partitions).toMatchObject([{ actors: 99, actorsInMemory: 2 }]);
    expect(errors).toEqual([]);
  });
});

describe('timers', () => {
  it('fire under the next host, and a finished actor is removed later', async () => {
    const { bus, start } = await startWorld();
    const orders = durable('order', createMachine(paymentStates(HOUR_MS)), {
      removeAfterMs: HOUR_MS,
    });
    const order = orders.get(bus, '1');
    const first = await start([orders]);
    await order.ask({ type: 'start' });
    await first.close();
    const second = await start([orders]);
    await second.advanceTime(HOUR_MS / 2);
    expect((await order.load()).value).toBe('waiting');
    await second.advanceTime(HOUR_MS);
    expect(await order.load()).toMatchObject({ value: 'expired', status: 'done' });
    await second.advanceTime(HOUR_MS);
    await order.load();
    expect(order.getStatus().exists).toBe(false);
  });

  it('of a child are stored with its parent, and repeat while time moves', async () => {
    const { bus, start } = await startWorld();
    const ticker = createMachine({
      initial: 'waiting',
      states: {
        waiting: {
          after: {
            [HOUR_MS]: { target: 'waiting', reenter: true, actions: sendParent({ type: 'tick' }) },
          },
        },
      },
    });
    const machine = setup({ actors: { ticker } }).createMachine({
      context: { ticks: 0 },
      invoke: { src: 'ticker' },
      on: { tick: { actions: assign({ ticks: ({ context }) => Number(context['ticks']) + 1 }) } },
    });
    const clocks = durable('clock', machine);
    const running = await start([clocks], { memoryBytes: 1 });
    await clocks.get(bus, '1').ask({ type: 'start' });
    await running.advanceTime(5.5 * HOUR_MS);
    expect((await clocks.get(bus, '1').load()).context).toEqual({ ticks: 5 });
  });

  it('still fire after a deployment has changed the delay, or renamed the state', async () => {
    const { bus, start } = await startWorld();
    const old = durable('order', createMachine(paymentStates(HOUR_MS)));
    const first = await start([old]);
    await Promise.all(['1', '2'].map((id) => old.get(bus, id).ask({ type: 'start' })));
    await first.close();
    const renamed = createMachine({
      initial: 'open',
      states: {
        waiting: { after: { [9 * HOUR_MS]: 'over' } },
        open: { after: { [HOUR_MS]: 'over' } },
        over: {},
      },
    });
    let migrations = 0;
    const orders = durable('order', renamed, {
      version: 2,
      migrate: (snapshot) => (migrations++ === 0 ? { ...snapshot, value: 'open' } : snapshot),
    });
    await (await start([orders])).advanceTime(HOUR_MS);
    for (const id of ['1', '2']) expect((await orders.get(bus, id).load()).value).toBe('over');
    expect(migrations).toBe(2);
  });
});

describe('an invoked promise', () => {
  const kindWith = (charge: (key: string) => Promise<unknown>): Durable =>
    durable(
      'payment',
      createMachine({
        initial: 'idle',
        states: {
          idle: { on: { pay: 'charging' } },
          charging: {
            invoke: {
              src: fromPromise(({ self }) => charge(idempotencyKey(self))),
              onDone: 'idle',
            },
            on: { cancel: 'idle' },
          },
        },
      }),
    );

  it('runs again under the next host with the same key, and for the next invocation with another', async () => {
    const { bus, start } = await startWorld();
    const keys: string[] = [];
    const payments = kindWith((key) =>
      keys.push(key) === 1 ? new Promise(() => {}) : Promise.resolve(),
    );
    const payment = payments.get(bus, '1');
    const first = await start([payments], { closeTimeoutMs: 0 });
    await payment.ask({ type: 'pay' });
    await first.close();
    await start([payments]);
    await expect.poll(async () => (await payment.load()).value).toBe('idle');
    await payment.ask({ type: 'pay' });
    await expect.poll(() => keys).toHaveLength(3);
    expect(keys.map((key) => key === keys[0])).toEqual([true, true, false]);
  });

  it('starts although the next event leaves its state', async () => {
    const { bus, start } = await startWorld();
    let runs = 0;
    const payments = kindWith(() => new Promise(() => (runs += 1)));
    for (const type of ['pay', 'cancel']) await payments.get(bus, '1').send({ type });
    await (await start([payments])).settled();
    expect(runs).toBe(1);
  });

  it('that rejects without `onError` is set aside until a retry', async () => {
    const { bus, start, errors } = await startWorld();
    let runs = 0;
    const payments = kindWith(() =>
      ++runs === 1 ? Promise.reject(new Error('declined')) : Promise.resolve(),
    );
    const payment = payments.get(bus, '1');
    await start([payments]);
    await payment.ask({ type: 'pay' });
    await expect.poll(() => errors).toEqual([expect.stringContaining('declined')]);
    expect((await payment.ask({ type: 'other' })).value).toBe('charging');
    expect(runs).toBe(1);
    await payment.retry();
    await expect.poll(async () => (await payment.load()).value).toBe('idle');
  });
});
