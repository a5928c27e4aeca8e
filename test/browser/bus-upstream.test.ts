/**
 * Tests publishing from two browser tabs to a broker on a server. Records that the tabs publish while the server is
 * down must arrive after it restarts, once and in order.
 */
import { Bus, Cluster } from '@odradek/client';
import { openBus } from '@odradek/web/bus';
import type { OpenBusOptions, TabBus } from '@odradek/web/bus';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { workersOf } from '../../packages/web/src/worker/testing.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { pageEnvironment } from './page-environment.ts';

const EACH = 100;

let server: ControlledBroker;
let worker: () => Worker;
beforeAll(async () => {
  server = await pageEnvironment.brokers.start();
  worker = await workersOf('tab.worker.ts');
});
afterAll(() => pageEnvironment.brokers.dispose(server));

const optionsFor = (behind: ControlledBroker): OpenBusOptions => {
  const { host, port } = pageEnvironment.endpointOf(behind);
  return { name: `bus-${crypto.randomUUID()}`, upstream: `ws://${host}:${port}`, worker };
};

/** All values of the topic on the server. */
async function readServer(topic: string): Promise<string[]> {
  await using bus = new Bus(
    new Cluster(pageEnvironment.host(), { bootstrap: [pageEnvironment.endpointOf(server)] }),
  );
  const [end] = await bus.admin.listOffsets(topic, 'latest');
  const values: string[] = [];
  for await (const { value } of bus.consume<string, string>(topic, { from: 'earliest' }))
    if (values.push(value) === end!.offset) break;
  return values;
}

it('records of two tabs arrive on the server once and in order, also after the server was down and the sending tab was closed', async () => {
  const options = optionsFor(server);
  const [a, b] = [await openBus(options), await openBus(options)];
  const published: string[] = [];
  const publishes = (tab: TabBus, prefix: string) =>
    Promise.all(
      Array.from({ length: EACH }, (_, n) => {
        published.push(`${prefix}${n}`);
        return tab.publish('orders', { value: `${prefix}${n}` });
      }),
    );

  const first = await a.publish('orders', { key: 'first', value: 'first' });
  expect(await first.settled()).toEqual({
    state: 'sent',
    topic: 'orders',
    partition: 0,
    offset: 0,
  });

  await pageEnvironment.brokers.kill(server);
  await Promise.all([publishes(a, 'a'), publishes(b, 'b')]);
  await expect.poll(() => b.getSnapshot().outbox).toMatchObject({ pending: 2 * EACH, sent: 1 });
  expect(b.getSnapshot().outbox!.oldestTimestampMs).toBeLessThanOrEqual(Date.now());

  // This tab was opened first, so it is the one that sends.
  await a.close();
  await pageEnvironment.brokers.restart(server);
  await publishes(b, 'c');
  await b.flush();
  expect(b.getSnapshot().outbox).toMatchObject({ pending: 0, sent: 1 + 3 * EACH, refused: 0 });
  await b.close();

  const arrived = await readServer('orders');
  expect(arrived.toSorted()).toEqual(['first', ...published].toSorted());
  for (const prefix of ['a', 'b', 'c'])
    expect(arrived.filter((value) => value.startsWith(prefix))).toEqual(
      published.filter((value) => value.startsWith(prefix)),
    );
});

it('a handler can still publish while its bus is closing', async () => {
  const bus = await openBus(optionsFor(server));
  await bus.send('local', { value: 'a' });
  let state: string | undefined;
  await bus.consume('local', { from: 'earliest' }).each(async () => {
    void bus.close({ timeoutMs: Infinity });
    ({ state } = await (await bus.publish('farewells', { value: 'bye' })).settled());
  });
  await bus.close();
  expect(state).toBe('sent');
});

it('another tab sends when the sending tab is frozen', async () => {
  const options = optionsFor(server);
  let thaw!: () => void;
  const frozen = navigator.locks.request(
    `odradek/${options.name}/outbox`,
    () => new Promise<void>((resolve) => (thaw = resolve)),
  );
  frozen.catch(() => {});
  await using bus = await openBus(options);
  const published = await bus.publish('thawed', { value: 'not for ever' });
  expect(await published.settled()).toMatchObject({ state: 'sent', topic: 'thawed' });
  await expect(frozen).rejects.toMatchObject({ name: 'AbortError' });
  thaw();
});

it('every tab reports that the server is another cluster, and any tab can accept this', async () => {
  const options = optionsFor(server);
  {
    await using bus = await openBus(options);
    await bus.publish('moved', { value: 'before' });
    await bus.flush();
  }
  const other = await pageEnvironment.brokers.start();
  const moved = { ...optionsFor(other), name: options.name };
  await using a = await openBus(moved);
  await using b = await openBus(moved);
  const published = await a.publish('moved', { value: 'after' });
  for (const tab of [a, b])
    await expect.poll(() => tab.getSnapshot().outbox!.stalled).toMatch(/OtherCluster/);
  b.resume({ acceptCluster: true });
  expect(await published.settled()).toMatchObject({ state: 'sent', offset: 0 });
  for (const tab of [a, b])
    await expect.poll(() => tab.getSnapshot().outbox!.stalled).toBeUndefined();
  await pageEnvironment.brokers.dispose(other);
});
