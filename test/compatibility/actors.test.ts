/** Continues the durable actors that their first commit has stored. make-first-data.mjs describes them. */
import { startTestBroker } from 'odradek/testing';
import { durable, host, idempotencyKey } from 'odradek/xstate';
import { expect, it } from 'vitest';
import { createMachine, fromPromise, setup } from 'xstate';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack } from './stored-data.ts';

it('actors of format 1 have their values and children, repeat their promises, and fire their timers', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('actors-c4ac18df'), folder.path);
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
});
