/** A day of the field-service app, which is the same on every kind of server. */
import { count, query, type Room } from '@odradek/rooms';
import { expect } from 'vitest';
import { connect } from '../../../packages/node/src/entries/index.ts';
import { Switch } from '../../installations/switch.ts';
import { audit, complete, orders, parts } from './app.ts';

export const ORDERS = {
  boiler: { title: 'Mend the boiler', technician: 'ann', state: 'open', day: 1, price: 120.25 },
  heater: { title: 'Bleed the heater', technician: 'ann', state: 'open', day: 2, price: 80.25 },
  shower: { title: 'Seal the shower', technician: 'ann', state: 'open', day: 3, price: 60.25 },
  cistern: { title: 'Fit the cistern', technician: 'bob', state: 'open', day: 4, price: 300.25 },
} as const;
export const PARTS = { seal: { stock: 10, price: 1.25 }, valve: { stock: 3, price: 14.25 } };

/** How the office changes the data. */
export interface Desk {
  plan(room: Room): Promise<unknown>;
  reassign(room: Room, id: string, technician: string): Promise<unknown>;
}

const IN_THE_PAGE: Desk = {
  async plan(room) {
    for (const [key, value] of Object.entries(ORDERS)) await room.publish(orders, { key, value });
    for (const [key, value] of Object.entries(PARTS)) await room.publish(parts, { key, value });
  },
  reassign: (room, id, technician) => room.update(orders, id, { technician }),
};

async function deviceOf(user: string, port: number) {
  const link = await Switch.to(port);
  const errors: unknown[] = [];
  const client = await connect({
    rooms: `ws://127.0.0.1:${link.port}/bus`,
    credentials: async () => user,
    closeTimeoutMs: 0,
    onError: (error) => errors.push(error),
  });
  client.onRefused((write) => write.discard());
  const room = client.room('firm/acme');
  const open = query(room, orders, { index: 'byState', where: { state: 'open' } });
  const done = count(room, orders, { index: 'byState', where: { state: 'done' } });
  const [stock, log] = [query(room, parts), query(room, audit)];
  const screen = (): string =>
    [
      open.getSnapshot().rows.map(({ key }) => key),
      `${done.getSnapshot().count} done`,
      stock.getSnapshot().rows.map(({ key, value }) => `${value.stock} ${key}s`),
      log.getSnapshot().rows.map(({ value }) => `${value.by}@${value.firm}:${value.order}`),
    ].join(' | ');
  /** Every screen that a listener could have rendered. */
  const screens = new Set<string>();
  for (const store of [open, done, stock, log]) store.subscribe(() => screens.add(screen()));
  return {
    ...{ link, client, room, errors, stock, screens },
    shows: (expected: string) => expect.poll(screen).toBe(expected),
    async [Symbol.asyncDispose]() {
      await client.close();
      await link[Symbol.asyncDispose]();
    },
  };
}

/** Ann uses the last of the ports, and the others the first. */
export async function workADay(ports: readonly number[], desk = IN_THE_PAGE): Promise<void> {
  await using office = await deviceOf('office', ports[0]!);
  await using bob = await deviceOf('bob', ports[0]!);
  await desk.plan(office.room);
  await office.shows('boiler,heater,shower,cistern | 0 done | 10 seals,3 valves | ');
  await using ann = await deviceOf('ann', ports.at(-1)!);
  await ann.shows('boiler,heater,shower | 0 done | 10 seals,3 valves | ');
  await bob.shows('cistern | 0 done | 10 seals,3 valves | ');

  // A call changes all three tables or none, and no screen has a part of it.
  for (const { screens } of [ann, office]) screens.clear();
  const tooMany = await ann.room.mutate(complete, { id: 'boiler', used: { seal: 2, valve: 4 } });
  expect(await tooMany.settled()).toMatchObject({ state: 'refused', reason: 'too few of valve' });
  const boiler = await ann.room.mutate(complete, { id: 'boiler', used: { seal: 2, valve: 1 } });
  expect(await boiler.settled()).toMatchObject({ state: 'sent' });
  await bob.shows('cistern | 0 done | 8 seals,2 valves | ');
  for (const [who, open] of [
    [ann, 'heater,shower'],
    [office, 'heater,shower,cistern'],
  ] as const) {
    const after = `${open} | 1 done | 8 seals,2 valves | ann@acme:boiler`;
    await who.shows(after);
    await expect.poll(() => who.stock.getSnapshot().rows[0]!.isPending).toBe(false);
    who.screens.delete(`boiler,${open} | 0 done | 10 seals,3 valves | `);
    expect([...who.screens]).toEqual([after]);
  }

  // Offline, Ann completes two orders, and the office gives one of them to Bob.
  ann.link.turnOff();
  await expect.poll(() => ann.client.getSnapshot().connection).toBe('offline');
  const heater = await ann.room.mutate(complete, { id: 'heater', used: { valve: 1 } });
  const shower = await ann.room.mutate(complete, { id: 'shower', used: { seal: 3 } });
  await ann.shows(' | 3 done | 5 seals,1 valves | ann@acme:boiler,ann@acme:heater,ann@acme:shower');
  expect(bob.link.received).not.toContain('heater');
  await desk.reassign(office.room, 'heater', 'bob');
  await bob.shows('heater,cistern | 0 done | 8 seals,2 valves | ');

  ann.link.turnOn();
  expect(await heater.settled()).toMatchObject({ reason: 'you have no such open order' });
  expect(await shower.settled()).toMatchObject({ state: 'sent' });
  const ofAnn = 'ann@acme:boiler,ann@acme:shower';
  await ann.shows(` | 2 done | 5 seals,2 valves | ${ofAnn}`);
  await bob.room.mutate(complete, { id: 'heater', used: { valve: 2 } });
  await office.shows(`cistern | 3 done | 5 seals,0 valves | ${ofAnn},bob@acme:heater`);
  await bob.shows('cistern | 1 done | 5 seals,0 valves | bob@acme:heater');
  await ann.shows(` | 2 done | 5 seals,0 valves | ${ofAnn}`);

  // The order has left Ann's device, and what is hidden has never reached one.
  ann.link.turnOff();
  await expect.poll(() => ann.client.getSnapshot().connection).toBe('offline');
  const gone = query(ann.room, orders, { key: 'heater' });
  gone.subscribe(() => {});
  await expect.poll(gone.getSnapshot).toMatchObject({ isReady: true, rows: [] });
  expect(ann.link.received).toContain('Mend the boiler');
  expect(ann.link.received).not.toMatch(/price|cistern/);
  expect(bob.link.received).not.toMatch(/price|boiler|shower/);
  expect(office.stock.getSnapshot().rows.map(({ value }) => value.price)).toEqual([1.25, 14.25]);
  expect([office, ann, bob].flatMap(({ errors }) => errors)).toEqual([]);
}
