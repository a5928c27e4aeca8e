/** Counts the rows that a sleeping object writes for one event, until it sleeps again. */
import { expect, it } from 'vitest';
import { median } from '../bench/statistics.ts';
import { until } from '../support/until.ts';
import { record } from './figures.ts';
import { Tenant, startTenants } from './tenant.ts';

const TURNS = 7;

it('counts the rows of a lone message and of a refused stranger', async () => {
  await using workerd = await startTenants();
  await using tenant = new Tenant(workerd, 'billed');
  const { room, received } = await tenant.join('ada', 'team/1');
  const rowsOf = async (cause: (turn: number) => Promise<void>): Promise<number> => {
    const counts: number[] = [];
    for (let turn = 0; turn < TURNS; turn++) {
      const before = await tenant.asleep();
      await cause(turn);
      counts.push((await tenant.asleep()).rowsWritten - before.rowsWritten);
    }
    return median(counts);
  };
  const loneMessage = await rowsOf(async (value) => {
    await room.publish('messages', { value });
    await until(() => received.includes(value));
  });
  const refusedStranger = await rowsOf(async () => {
    const response = await workerd.fetch('/bus/streams/messages/team/1?tenant=billed');
    await response.arrayBuffer();
    expect(response.status).toBe(401);
  });
  record('billed rows', { loneMessage, refusedStranger });
});

it.each([
  ['messages', 'lone', 80],
  ['tasks', 'lone', 80],
  ['messages', 'busy', 1000],
  ['tasks', 'busy', 1000],
])('counts the mean for %s, %s, with full stops and the store', async (topic, pace, count) => {
  await using workerd = await startTenants({
    HAS_ROWS: 1,
    SLEEP_AFTER_MS: pace === 'lone' ? 30 : 1000,
  });
  await using tenant = new Tenant(workerd, 'billed');
  const clients = await Promise.all(['ada', 'bob', 'eve'].map((user) => tenant.connect(user)));
  const before = await tenant.asleep();
  for (let turn = 0; turn < count; turn++) {
    // Each row is written twice.
    const key = topic === 'tasks' && { key: `${turn % (count / 2)}` };
    const room = clients[turn % clients.length]!.room(`team/${turn % 10}`);
    await (await room.publish(topic, { ...key, value: { text: 'x'.repeat(300) } })).settled();
    if (pace === 'lone') await tenant.asleep();
  }
  const after = await tenant.asleep();
  const written = (after.rowsWritten - before.rowsWritten) / count;
  record(`mean rows of ${pace} ${topic}`, {
    written,
    read: (after.rowsRead - before.rowsRead) / count,
  });
  expect(written).toBeLessThanOrEqual(15);
});
