import { openBus } from 'odradek/bus';
import { host } from 'odradek/xstate';
import { orders, stock } from './machines.js';

/** Runs a broker and the actors in this browser's tabs, without a server. */
export async function openAlone() {
  const bus = await openBus({ name: 'orders-alone' });
  await host(bus, [orders, stock]);
  return bus;
}
