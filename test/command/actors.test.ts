/** Tests `odradek actor` against a broker with a host. The command runs in this process. */
import { createClientHost } from '@odradek/node';
import { startTestBroker } from 'odradek/testing';
import { durable, host } from 'odradek/xstate';
import { expect, it } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { run } from '../../packages/cli/src/run.ts';
import { createFakeWorld } from '../../packages/cli/src/testing/fake-world.ts';

it('lists actors by state, and retries those that need it', async () => {
  let isBroken = true;
  const src = fromPromise(() => (isBroken ? Promise.reject(new Error('down')) : Promise.resolve()));
  const paying = { initial: 'card', states: { card: { invoke: { src, onDone: '#paid' } } } };
  const states = { open: { on: { pay: 'paying' } }, paying, paid: { id: 'paid' } };
  const orders = durable('order', createMachine({ initial: 'open', states }), { partitions: 1 });
  await using broker = await startTestBroker();
  await using bus = await broker.connect();
  const odradek = async (line: string): Promise<string> => {
    const environment = { ODRADEK_BROKERS: broker.brokers, NO_COLOR: '1' };
    const world = createFakeWorld({ host: createClientHost(), environment });
    const code = await run(['actor', ...line.split(' ')], world);
    return `${code} ${world.out()}${world.err()}`
      .replace(/\d{4}-\S+Z/g, 'TIME')
      .replace(/\s+/g, ' ');
  };
  await host(bus, [orders], { isAlone: true, onError() {} });
  await orders.get(bus, '1').ask({ type: 'look' });
  await orders.get(bus, '2').ask({ type: 'pay' });
  await expect
    .poll(() => odradek('list --needs-retry'))
    .toBe('0 KIND ID STATE STEPS CHANGED PROBLEM order 2 paying.card 1 TIME needs a retry ');
  expect(await odradek('list order --state open --json')).toMatch(
    /^0 {"kind":"order","id":"1"[^}]*} $/,
  );
  expect(await odradek('list ordre')).toMatch(/^2 .*no kind ordre: the cluster has order/);
  isBroken = false;
  expect(await odradek('retry order --state open')).toContain('retry 0 actors');
  expect(await odradek('retry order --state paying.card')).toContain('retry 1 actor');
  await expect.poll(() => odradek('list order --state paid')).toContain('order 2 paid');
});
