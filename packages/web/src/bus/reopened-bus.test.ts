/**
 * Tests that a broker in the browser keeps its records across a restart. `openBus` starts the broker and returns a bus,
 * which is a client connected to that broker. `npm run test:system` runs this test in every browser.
 */
import { openBus } from './index.ts';
import type { TabBus } from './index.ts';
import { expect, it } from 'vitest';

async function read(bus: TabBus, count: number): Promise<readonly unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of bus.consume('events', { from: 'earliest' }))
    if (values.push(value) === count) break;
  return values;
}

it('a bus sends and consumes, and has all records when it is opened again', async () => {
  const name = `reopened-${crypto.randomUUID()}`;
  // With only a name given, the broker uses the default storage and the default web worker.
  const first = await openBus({ name });
  await first.send('events', { value: 'one' });
  expect(await read(first, 1)).toEqual(['one']);
  await first.close();

  const second = await openBus({ name });
  await second.send('events', { value: 'two' });
  expect(await read(second, 2)).toEqual(['one', 'two']);
  await second.close();
});

it('a sign-out closes the bus in all tabs and deletes its data, but not the application’s database of the same name', async () => {
  const options = { name: `signed-out-${crypto.randomUUID()}`, user: 'alice' };
  const own = indexedDB.open(options.name);
  await new Promise((resolve) => own.addEventListener('success', resolve));
  own.result.close();
  const [tab, other] = [await openBus(options), await openBus(options)];
  await Promise.all(['one', 'two'].map((value) => tab.send('events', { value })));
  const values: unknown[] = [];
  for await (const { value } of tab.consume('events', { from: 'earliest' })) {
    values.push(value);
    await tab.signOut();
  }
  // The consumer had fetched both records.
  expect(values).toEqual(['one']);
  await expect.poll(() => other.getSnapshot().closed).toBe('signedOut');
  const databases = async () => (await indexedDB.databases()).map(({ name }) => name!);
  await expect
    .poll(async () => (await databases()).filter((it) => it.includes(options.name)))
    .toEqual([options.name]);

  const next = await openBus(options);
  expect(await next.admin.listTopics()).toEqual([]);
  await next.close();
});
