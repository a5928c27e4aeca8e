/** Continues the durable actors that earlier commits have stored. make-first-data.mjs describes them. */
import { startTestBroker } from 'odradek/testing';
import { attemptOf, durable, host, idempotencyKey } from 'odradek/xstate';
import { expect, it } from 'vitest';
import { assign, createMachine, fromPromise, setup, type MachineContext } from 'xstate';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack } from './stored-data.ts';

it.each(['c4ac18df', 'e8f260b7'])(
  'actors of %s have their values and children, repeat their promises, and fire their timers',
  async (commit) => {
    await using folder = await temporaryFolder();
    await unpack(await storedData(`actors-${commit}`), folder.path);
    await using broker = await startTestBroker({ dataDir: folder.path });
    const errors: unknown[] = [];
    await using bus = await broker.connect({ onError: (error) => errors.push(error) });
    const keys: unknown[] = [];
    const charge = fromPromise(({ self }) => new Promise(() => keys.push(idempotencyKey(self))));
    const parcel = createMachine({ initial: 'empty', states: { empty: {}, packed: {} } });
    const machine = setup({ actors: { charge, parcel } }).createMachine({
      id: 'order',
      initial: 'new',
      states: { new: {}, open: { after: { 1e13: 'expired' } }, expired: {} },
    });
    const orders = durable('order', machine, { partitions: 1 });
    await using running = await host(bus, [orders], { isAlone: true, closeTimeoutMs: 0 });
    const { context, children } = await orders.get(bus, '1').load();
    expect(context).toEqual({ kept: new Map([[new Date(5), 7n]]) });
    expect(children['parcel']?.getSnapshot()).toMatchObject({ value: 'packed' });
    expect((await orders.get(bus, '2').load()).context).toEqual({ kept: 'newer' });
    for await (const { value } of bus.consume('keys', { from: 'earliest' })) {
      await expect.poll(() => keys).toEqual([value]);
      break;
    }
    await running.advanceTime(1e13);
    expect((await orders.get(bus, '1').load()).value).toBe('expired');
    expect(running.partitions).toMatchObject([{ actors: 3 }]);
    expect(errors).toEqual([]);
  },
);

it('actors of format 2 have their keys, references and attempts, and the events that have waited', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('actor-calls-22282533'), folder.path);
  await using broker = await startTestBroker({ dataDir: folder.path });
  const errors: unknown[] = [];
  await using bus = await broker.connect({ onError: (error) => errors.push(error) });
  const attempts: number[] = [];
  const charge = fromPromise(async ({ self }) => attempts.push(attemptOf(self)));
  const machine = setup({ actors: { charge, parcel: createMachine({}) } }).createMachine({
    context: { paid: 0 } as MachineContext,
    initial: 'open',
    states: { open: {}, paying: {} },
    on: { pay: { actions: assign({ paid: ({ context }) => context['paid'] + 1 }) } },
  });
  const orders = durable('order', machine, { partitions: 1, version: 2, migrate: (it) => it });
  await using running = await host(bus, [orders], { isAlone: true });
  const { context } = await orders.get(bus, '1').ask({ type: 'pay' }, { idempotencyKey: 'first' });
  const { paid, pair, self, parcel } = context;
  expect([paid, 'none' in context, pair[0] === pair[1]]).toEqual([1, true, true]);
  expect([self.id, parcel.getSnapshot().status]).toEqual(['order/1', 'stopped']);
  expect((await orders.get(bus, '2').load()).context['paid']).toBe(1);
  expect(attempts).toEqual([]);
  await running.advanceTime(2e13);
  expect([attempts, errors]).toEqual([[2], []]);
});

it('actors of format 3 know what has had its run, and start the rest', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('actor-starts-c200e8e9'), folder.path);
  await using broker = await startTestBroker({ dataDir: folder.path });
  const errors: unknown[] = [];
  await using bus = await broker.connect({ onError: (error) => errors.push(error) });
  const fired: number[] = [];
  const machine = setup({ actors: { parcel: createMachine({}) } }).createMachine({
    id: 'order',
    invoke: ['parcel', 'added'].map((id) => ({ id, src: 'parcel' as const })),
    after: { 1000: { actions: () => fired.push(1000) }, 2000: { actions: () => fired.push(2000) } },
  });
  const orders = durable('order', machine, { partitions: 1 });
  await using running = await host(bus, [orders], { isAlone: true });
  await running.advanceTime(5000);
  const { children } = await orders.get(bus, '1').load();
  expect([Object.keys(children), fired, errors]).toEqual([['added'], [2000], []]);
});

it('actors of format 2 start a new `after`, and report an `invoke` that may have been stopped', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('actor-calls-22282533'), folder.path);
  await using broker = await startTestBroker({ dataDir: folder.path });
  const errors: unknown[] = [];
  await using bus = await broker.connect({ onError: (error) => errors.push(error) });
  const actors = { charge: fromPromise(async () => {}), parcel: createMachine({}) };
  const paying = { invoke: { id: 'added', src: 'parcel' }, after: { 1000: 'late' } } as const;
  const machine = setup({ actors }).createMachine({
    initial: 'open',
    states: { open: {}, paying, late: {} },
  });
  const orders = durable('order', machine, { partitions: 1, version: 2, migrate: (it) => it });
  await using running = await host(bus, [orders], { isAlone: true });
  await running.advanceTime(5000);
  expect((await orders.get(bus, '1').load()).value).toBe('late');
  expect(errors.map(String)).toEqual([expect.stringContaining('`invoke` added is not running')]);
});
