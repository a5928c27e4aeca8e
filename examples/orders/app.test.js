import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestBroker } from 'odradek/testing';
import { host } from 'odradek/xstate';
import { appOf } from './app.js';
import { orders, stock } from './src/machines.js';

test('only its owner sends events to an order, and never those of the stock', async (t) => {
  const broker = await startTestBroker({ app: appOf(() => undefined) });
  const bus = await broker.connect();
  t.after(() => bus.close().then(() => broker.stop()));
  await host(bus, [orders, stock]);
  const [ada, bob] = await Promise.all(['ada', 'bob'].map((id) => broker.connectAs({ id })));
  for (const user of [ada, bob]) user.onRefused((write) => write.discard());

  const order = orders.get(ada, 'ada/1');
  const place = { type: 'place', item: 'spool', quantity: 3, payWithinMs: 600_000 };
  await assert.rejects(orders.get(bob, 'ada/1').ask(place), /this is not your order/);
  await assert.rejects(order.ask({ ...place, quantity: -1 }), { errorName: 'NotAllowed' });
  await assert.rejects(order.ask({ type: 'reserved' }), { errorName: 'NotAllowed' });
  assert.equal((await order.ask(place)).context.customer, 'ada');
});
