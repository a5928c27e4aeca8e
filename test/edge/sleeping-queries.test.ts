/** Tests that an object sleeps with open queries, and that they go on afterwards. */
import { count, query } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { Desk, ROOM, TABLES, type Row, type TableName } from '../rooms/live-queries/desk.ts';
import { FamilyDesk } from '../rooms/live-queries/family-desk.ts';
import { VirtualObject } from './virtual-object.ts';

const NAMES = ['tickets', 'notes'] as const;

it.each([60_000, 3_600_000])('keeps queries and views through sleeps of %i ms', async (sleepMs) => {
  const desk = new Desk();
  const object = await VirtualObject.start({ app: desk.app() });
  async function put(of: TableName, key: string, value: Row | null): Promise<void> {
    const { offset } = await object.result(
      object.server.rooms.room(ROOM).publish(TABLES[of], { key, value }),
    );
    desk.history.push({ of, key, value, offset });
  }
  for (const of of NAMES)
    for (let n = 0; n < 8; n++)
      await put(of, `k${n}`, { n, price: n, owner: n % 2 ? 'bob' : 'ann' });
  const room = (await object.connect('ann')).room(ROOM);
  const stores = NAMES.map((of) => ({
    window: query(room, TABLES[of], { index: 'n', limit: 2 }),
    total: count(room, TABLES[of]),
    all: room.rows(TABLES[of]),
  }));
  for (const store of stores.flatMap((it) => Object.values(it))) store.subscribe(() => {});
  const byKey = (rows: Iterable<{ id: string; value: unknown }>): object =>
    Object.fromEntries(Array.from(rows, ({ id, value }) => [id, value]));

  async function expectRightAndSleep(): Promise<void> {
    await object.wait(1000);
    for (const [at, of] of NAMES.entries()) {
      const { window, total, all } = stores[at]!;
      const { rows, hasMore } = window.getSnapshot();
      expect({ ...byKey(rows), '': hasMore }).toEqual(
        desk.answer({ of, index: 'n', limit: 2 }, 'ann'),
      );
      expect({ '': total.getSnapshot().count }).toEqual(desk.answer({ of, limit: 0 }, 'ann'));
      expect(byKey(all.getSnapshot().rows.values())).toEqual(desk.answer({ of }, 'ann'));
    }
    await object.wait(sleepMs);
    expect(object.timers.size).toBe(0);
  }

  await expectRightAndSleep();
  const changes = [
    () => put('notes', 'k0', null),
    () => put('tickets', 'k1', null),
    () => put('tickets', 'k0', { n: 0, owner: 'bob' }),
    () => put('notes', 'new', { n: -1 }),
    () => (desk.bosses.add('ann'), object.result(object.server.rooms.recheck())),
    () => put('tickets', 'k2', { n: 50, owner: 'ann' }),
    () => (desk.bosses.delete('ann'), object.result(object.server.rooms.recheck())),
    () => (desk.bosses.add('ann'), put('tickets', 'last', { n: 99 })),
  ];
  for (const change of changes) {
    const { instances } = object;
    await change();
    expect(object.instances).toBe(instances + 1);
    await expectRightAndSleep();
  }
  expect([object.links.length, object.logged]).toEqual([1, []]);
});

it('shows and hides children when a parent changes during a sleep', async () => {
  const desk = new FamilyDesk();
  const object = await VirtualObject.start({ app: desk.app() });
  async function put(of: TableName, key: string, value: Row | null): Promise<void> {
    const { offset } = await object.result(
      object.server.rooms.room(ROOM).publish(TABLES[of], { key, value }),
    );
    desk.history.push({ of, key, value, offset });
  }
  await put('tickets', '1', { n: 0, owner: 'ann' });
  for (let n = 1; n < 7; n++) await put('notes', `k${n}`, { n, price: 1 + (n % 2) });
  const room = (await object.connect('ann')).room(ROOM);
  const window = query(room, TABLES.notes, { index: 'n', limit: 2 });
  const total = count(room, TABLES.notes);
  const all = room.rows(TABLES.notes);
  for (const store of [window, total, all]) store.subscribe(() => {});
  const keysOf = (limit?: number): string[] =>
    Object.keys(desk.answer({ of: 'notes', index: 'n', limit }, 'ann')).filter(Boolean);
  const changes: [string, Row | null][] = [
    ['2', { n: 0, owner: 'ann' }],
    ['1', { n: 2, owner: 'ann' }],
    ['2', { n: 0, owner: 'bob' }],
    ['1', null],
  ];
  for (const [key, value] of changes) {
    await object.wait(60_000);
    const { instances } = object;
    await put('tickets', key, value);
    await object.wait(1000);
    expect(object.instances).toBe(instances + 1);
    expect(window.getSnapshot().rows.map(({ id }) => id)).toEqual(keysOf(2));
    expect([...all.getSnapshot().rows.keys()].sort()).toEqual(keysOf());
    expect(total.getSnapshot().count).toBe(keysOf().length);
  }
  expect([object.links.length, object.logged]).toEqual([1, []]);
});

it('names the caller and the place of a call that wakes the object and fails', async () => {
  const object = await VirtualObject.start({ app: new Desk().app() });
  await object.wait(60_000);
  const renameTicket = (): Promise<unknown> =>
    object.server.rooms.room(ROOM).update(TABLES.tickets, 'gone', { n: 1 });
  const error = (await object.result(renameTicket().catch((it: unknown) => it))) as Error;
  expect(error).toMatchObject({ errorName: 'RowMissing', room: ROOM, key: 'gone' });
  expect(error.message).toMatch(/^[^[]+\[update: room .*, key "gone"\]$/);
  expect(error.stack).toContain('renameTicket');
});
