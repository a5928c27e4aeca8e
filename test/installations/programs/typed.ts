import { connect, topic, type Bus } from 'odradek';
import { Kafka } from 'odradek/kafkajs';
import { startBroker } from 'odradek/broker';
import { startTestBroker } from 'odradek/testing';
import { openBus } from 'odradek/bus';
import { stickyAssignor } from 'odradek/assignors';
import { hostBroker } from 'odradek/broker-host';
import { SharedCluster, loadClusterWorker, startCluster } from 'odradek/cluster';
import { defineConsole } from 'odradek/console';
import { kafkajsPageBundle } from 'odradek/kafkajs-page-bundle';
import { webSocketSocketFactory } from 'odradek/kafkajs-socket';
import { Outbox } from 'odradek/outbox';
import { defineApp } from 'odradek/rooms';
import { shareBroker } from 'odradek/shared-broker';
import { durable, fromTopic, host, publish } from 'odradek/xstate';
import { sendTo, setup, waitFor, type ActorRefFrom, type AnyActorRef } from 'xstate';
export async function main(): Promise<void> {
  const broker = await startBroker({ config: { 'num.partitions': 3 } });
  const bus: Bus = await connect({ brokers: broker.brokers });
  const orders = topic('orders', { key: 'string', value: 'json' });
  await bus.send(orders, { key: '42', value: { item: 'two books' } });
  for await (const { key, value } of bus.consume(orders, { group: 'billing', from: 'earliest' }))
    console.log(key, value);
  const kafka = new Kafka({ brokers: ['127.0.0.1:9092'] });
  await kafka
    .consumer({ groupId: 'g' })
    .run({ eachMessage: async ({ message }) => console.log(String(message.value)) });
  const test = await startTestBroker();
  await test.stop();
  const page = await openBus({ name: 'x' });
  await page.send('a', { value: 'b' });
}
export async function others(bus: Bus): Promise<void> {
  await bus.admin.alterQuotas({ user: 'alice' }, { producer_byte_rate: null });
  bus.consume('a', { group: 'g', assignors: [stickyAssignor] });
  await Outbox.open(bus.cluster);
  console.log(webSocketSocketFactory({ url: 'ws://a' }), kafkajsPageBundle().alias);
  const cluster = await startCluster({ name: 'x' });
  await connect({ host: cluster.clientHost, brokers: cluster.bootstrap });
  await shareBroker({ name: 'x', worker: await loadClusterWorker() });
  new SharedCluster('x').order('terminate', 2);
  await (await hostBroker({ name: 'x' })).stop();
  defineConsole();
  document.createElement('odradek-console').bus = bus;
}
export async function actors(bus: Bus): Promise<AnyActorRef> {
  const totals = topic<string, number>('totals');
  const order = setup({
    types: { events: {} as { type: 'pay'; total: number } },
  }).createMachine({
    on: { pay: { actions: publish(totals, ({ event }) => ({ value: event.total })) } },
  });
  const orders = durable('order', order);
  setup({ actors: { totals: fromTopic(totals) } }).createMachine({
    invoke: { src: 'totals', input: { bus, group: 'g' } },
    entry: sendTo(orders.ref('1'), { type: 'pay', total: 1 }),
    // @ts-expect-error -- an order has no such event
    exit: sendTo(orders.ref('1'), { type: 'other' }),
  });
  await host(bus, [orders]);
  const handle: ActorRefFrom<typeof order> = orders.get(bus, '1');
  await waitFor(handle, ({ status }) => status === 'done');
  return handle;
}
export const app = defineApp({
  authenticate: () => ({ id: 'ann' }),
  rooms: {
    'stock/:item': { read: () => true },
    'order/:owner': { read: () => true, send: (user, { params }) => user.id === params.owner },
    'private/:owner': { read: (user, { owner }: { owner: string }) => user.id === owner },
  },
});
