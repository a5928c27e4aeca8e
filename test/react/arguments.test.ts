import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { expect, it, vi } from 'vitest';
import { useConnection, useUnsent } from '../../packages/react/src/bus.ts';
import { useRoomStatus } from '../../packages/react/src/room.ts';
import { ClientPage, watched } from '../../packages/simulator/src/testing/client-page.ts';
import { startTestWorld, tasks } from '../../packages/simulator/src/testing/test-app.ts';

async function start() {
  const { world } = await startTestWorld();
  const page = new ClientPage(world, 'ann');
  const bus = page.front();
  await page.lead();
  return { world, page, bus, room: bus.room('team/1') };
}

it('a number finds the row that has its digits as key, and undefined finds none', async () => {
  const { world, page, room } = await start();
  const rows = room.rows(tasks);
  const list = watched(rows);
  await world.until(() => list().isReady);
  page.setOffline(true);
  for (const key of ['7', 'undefined'])
    await world.result(room.publish(tasks, { key, value: { a: 1 } }));
  await world.until(() => list().rows.size === 2);
  expect([rows.get(7 as never)?.key, rows.isPending(7 as never)]).toEqual(['7', true]);
  expect(rows.get(undefined as never)).toBeUndefined();
});

it.each([
  ['useConnection', useConnection, 'bus', 'room'],
  ['useUnsent', useUnsent, 'bus', 'room'],
  ['useRoomStatus', useRoomStatus, 'room', 'bus'],
] as const)(
  '%s says once that a room and a bus were confused',
  async (name, hook, right, wrong) => {
    const given = await start();
    using logged = vi.spyOn(console, 'error').mockImplementation(() => {});
    const render = (store: unknown): string =>
      renderToString(createElement(() => JSON.stringify(hook(store as never))));
    for (const store of [undefined, null, given[right]]) render(store);
    expect(logged).not.toHaveBeenCalled();
    render(given[wrong]);
    render(given[wrong]);
    expect(logged.mock.calls.map(String)).toEqual([
      `TypeError: ${name} takes a ${right}, not a ${wrong}`,
    ]);
  },
);
