// Runs a durable actor, and prints the app's version of XState, the actor's state, and whether that XState ran it.
import { createRequire } from 'node:module';
import { startTestBroker } from 'odradek/testing';
import { durable, host } from 'odradek/xstate';
import { Actor, createMachine } from 'xstate';

let isOwn;
const machine = createMachine({
  initial: 'open',
  states: {
    open: { on: { pay: 'paid' } },
    paid: { entry: ({ self }) => void (isOwn = self instanceof Actor) },
  },
});
const orders = durable('order', machine);
const broker = await startTestBroker();
const bus = await broker.connect();
const running = await host(bus, [orders]);
const { value } = await orders.get(bus, '1').ask({ type: 'pay' });
await running.close();
await bus.close();
await broker.stop();
console.log(createRequire(import.meta.url)('xstate/package.json').version, value, String(isOwn));
