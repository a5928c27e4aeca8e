/** Tests what views show and keep while the app changes, and the reads of server code as a user. */
import { mutation, preloadedRows, query, table, topic, type Mutation } from '@odradek/rooms';
import { defineApp, type AnyTopic, type App } from '@odradek/rooms/app';
import type { RoomWrite } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const ROOM = 'firm';
const tim = { id: 'tim' };
const eve = { id: 'eve' };

const staffOf = (value: z.ZodType) =>
  topic('staff', { keep: 'latest', value: value as z.ZodType<object, object> });

const appOf = (staff: AnyTopic, view: () => unknown, mutations: Mutation[] = []): App =>
  defineApp({
    topics: [staff],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      [ROOM]: {
        read: () => true,
        write: { staff: () => true },
        view: { staff: view as () => true },
        mutations,
      },
    },
  });

async function start(app: App, value: object) {
  const world = await startBoard(app);
  const node = world.servers[0]!;
  const server = () => node.server!.room(ROOM);
  await world.result(server().publish('staff', { key: 'a', value }));
  const page = new ClientPage(world, 'tim');
  const front = page.front();
  const room = front.room(ROOM);
  room.onRefused(() => {});
  await page.lead();
  return {
    world,
    page,
    front,
    room,
    server,
    async deploy(next: App) {
      node.kill();
      node.app = next;
      node.start();
      await world.until(() => node.isReady);
    },
    async outcome(write: Promise<RoomWrite>): Promise<string> {
      const outcome = await world.result(write.then((it) => it.settled()));
      return outcome.state === 'refused'
        ? `${outcome.errorName}: ${outcome.reason}`
        : outcome.state;
    },
    stored: async () => (await world.result(server().get('staff', 'a')))?.value,
  };
}

describe('a field that the running schema lacks', () => {
  const Item = z.object({ n: z.string() });
  const Known = z.object({ name: z.string(), note: z.string().optional(), items: z.array(Item) });
  const older = staffOf(Known);
  const newer = staffOf(
    Known.extend({
      salary: z.number().default(0),
      items: z.array(Item.extend({ pin: z.number().optional() })),
    }),
  );
  const items = [
    { n: 'x', pin: 1 },
    { n: 'y', pin: 2 },
  ];
  const row = { name: 'A', note: 'secret', salary: 91_234, items };

  it('leaves an open page with a deploy, and returns with the next', async () => {
    const { world, room, server, deploy } = await start(
      appOf(newer, () => true),
      row,
    );
    const any = staffOf(z.looseObject({}));
    const [rows, list] = [room.rows(any), query(room, any)];
    for (const store of [rows, list]) store.subscribe(() => {});
    const texts = () =>
      [rows.get('a'), list.getSnapshot().rows[0]].map((it) => JSON.stringify(it?.value ?? null));
    await world.until(() => texts().every((it) => it.includes('91234')));
    await deploy(appOf(older, () => true));
    await world.until(() => texts().every((it) => it.includes('name') && !/91234|pin/.test(it)));
    const preloaded = await world.result(server().preload('staff', { user: tim }));
    expect(JSON.stringify(preloaded.records[0]![4])).not.toMatch(/91234|pin/);
    await deploy(appOf(newer, () => true));
    await world.until(() => texts().every((it) => it.includes('91234')));
  });

  it.each([true, { except: ['note'] }])('survives writes under the view %j', async (verdict) => {
    const { room, deploy, outcome, stored } = await start(
      appOf(newer, () => true),
      row,
    );
    await deploy(appOf(older, () => verdict));
    const note = verdict === true && { note: 'secret' };
    const value = { name: 'B', ...note, items: [{ n: 'y' }, { n: 'z' }] };
    expect(await outcome(room.publish(older, { key: 'a', value }))).toBe('sent');
    expect(await outcome(room.publish(newer, { key: 'a', value }))).toBe('sent');
    // To accept a value that the user has chosen would lose it in silence.
    const chosen = { key: 'a', value: { ...value, salary: 1 } };
    expect(await outcome(room.publish(newer, chosen))).toMatch(/^SchemaMismatch/);
    expect(await outcome(room.update(older, 'a', { name: 'C', salary: undefined }))).toBe('sent');
    for (const salary of [91_234, 1])
      expect(await outcome(room.update(newer, 'a', { salary }))).toMatch(/^SchemaMismatch/);
    const other = { key: 'a', value: { ...value, other: 1 } };
    expect(await outcome(room.publish('staff', other))).toMatch(/^SchemaMismatch/);
    await deploy(appOf(newer, () => true));
    expect(await stored()).toEqual({ ...row, name: 'C', items: [items[1], { n: 'z' }] });
  });

  it.each<[string, Mutation['run'], object]>([
    ['`set`', (tx) => tx.set('a', { name: 'B', items: [{ n: 'y' }] }), { salary: 91_234 }],
    [
      '`update`, unless that removes it',
      (tx) =>
        tx.update('a', { name: 'B', note: undefined, salary: undefined, items: [{ n: 'y' }] }),
      { salary: 0 },
    ],
    [
      '`set`, unless the row was deleted',
      (tx) => tx.delete('a').then(() => tx.set('a', { name: 'B', items: [{ n: 'y' }] })),
      { salary: 0, items: [{ n: 'y' }] },
    ],
  ])("survives a mutation's %s", async (_, run, expected) => {
    const change = mutation('change', { topic: staffOf(Known), run });
    const { room, deploy, outcome, stored } = await start(
      appOf(newer, () => true),
      row,
    );
    await deploy(appOf(change.topic, () => true, [change]));
    expect(await outcome(room.mutate(change))).toBe('sent');
    await deploy(appOf(newer, () => true));
    expect(await stored()).toEqual({ name: 'B', items: [items[1]], ...expected });
  });

  it('does not block a deletion', async () => {
    const { room, deploy, outcome, stored } = await start(
      appOf(newer, () => true),
      row,
    );
    await deploy(appOf(older, () => true));
    expect(await outcome(room.publish(older, { key: 'a', value: null }))).toBe('sent');
    expect(await stored()).toBeUndefined();
  });

  it('is not revealed by a write that turns the row into another member of a union', async () => {
    const any = staffOf(z.looseObject({}));
    const union = staffOf(
      z.discriminatedUnion('kind', [
        z.object({ kind: z.literal('a') }),
        z.object({ kind: z.literal('b'), salary: z.number().optional() }),
      ]),
    );
    const first = { kind: 'a', salary: 5, later: 6 };
    const { room, deploy, outcome, stored } = await start(
      appOf(any, () => true),
      first,
    );
    await deploy(appOf(union, () => true));
    expect(await outcome(room.update(union, 'a', { kind: 'b' }))).toBe('sent');
    await deploy(appOf(any, () => true));
    expect(await stored()).toEqual({ kind: 'b', later: 6 });
  });
});

describe.each([z.object, z.strictObject])('a retired field with a default', (objectOf) => {
  let ids = 0;
  const kept = { name: z.string(), id: z.number().default(() => ++ids) };
  const Item = z.object({ n: z.number(), isDone: z.boolean().default(false) });
  const old = staffOf(z.object({ ...kept, rank: z.number().default(3), items: z.array(Item) }));
  const next = staffOf(objectOf({ ...kept, items: z.array(objectOf({ n: z.number() })) }));
  const value = { name: 'A', items: [{ n: 1 }, { n: 2 }] };

  it('is left out of the writes of an old page, also of those from before the deploy', async () => {
    const { world, page, room, server, deploy, outcome, stored } = await start(
      appOf(next, () => true),
      value,
    );
    await deploy(appOf(old, () => true));
    const rows = room.rows(old);
    rows.subscribe(() => {});
    await world.until(() => rows.get('a') !== undefined);
    page.setOffline(true);
    const created = room.publish(old, { key: 'b', value });
    await world.result(created);
    // Devices keep this across versions of the package.
    const outbox = await world.result(page.storage.transact('read', (it) => it.list('writes')));
    expect(outbox).toMatchObject([{ defaults: ['id', 'rank', 'items.*.isDone'] }]);
    const { id } = rows.get('b')!.value as { id: number };
    await deploy(appOf(next, () => true));
    page.setOffline(false);
    expect(await outcome(created)).toBe('sent');
    expect((await world.result(server().get('staff', 'b')))?.value).toEqual({ ...value, id });
    const edited = { ...rows.get('a')!.value, name: 'B' };
    expect(await outcome(room.publish(old, { key: 'a', value: edited }))).toBe('sent');
    expect(await stored()).toMatchObject({ name: 'B' });
    expect(await stored()).not.toHaveProperty('rank');
  });
});

it('a page is outdated if it chooses a value for a retired field, but not for a misspelt one', async () => {
  const Name = z.object({ name: z.string() });
  const old = staffOf(Name.extend({ rank: z.number().default(3) }));
  const { world, front, room, outcome } = await start(
    appOf(staffOf(Name), () => true),
    { name: 'A' },
  );
  expect(await outcome(room.update(old, 'a', { rnak: 1 }))).toMatch(/^SchemaMismatch/);
  await world.wait(100);
  expect(front.getSnapshot().outdated).toBeUndefined();
  const write = room.publish(old, { key: 'a', value: { name: 'B', rank: 1 } });
  expect(await outcome(write)).toMatch(/^SchemaMismatch/);
  await world.until(() => front.getSnapshot().outdated !== undefined);
});

describe('a hidden field with a default', () => {
  const hidePrice = () => ({ except: ['price'] });
  const row = { name: 'A', price: 90 };

  it('is absent in pages, pending writes, predictions, preload and reads as the user', async () => {
    const staff = staffOf(z.object({ name: z.string(), price: z.number().default(0) }));
    const rename = mutation('rename', {
      topic: staff,
      async run(tx) {
        await tx.set('a', { ...(await tx.get('a')), name: 'D' });
        return tx.get('a');
      },
    });
    const { world, page, room, server, outcome, stored } = await start(
      appOf(staff, hidePrice, [rename]),
      row,
    );
    const [rows, list] = [room.rows(staff), query(room, staff)];
    for (const store of [rows, list]) store.subscribe(() => {});
    const expectShown = async (name: string): Promise<void> => {
      const values = () => [rows.get('a')?.value, list.getSnapshot().rows[0]?.value];
      await world.until(() => values().every((it) => Object(it).name === name));
      expect(values()).toStrictEqual([{ name }, { name }]);
    };
    await expectShown('A');
    const preloaded = await world.result(server().preload(staff, { user: tim }));
    const reads = [
      preloadedRows(undefined, staff, preloaded).getSnapshot().rows.get('a'),
      await world.result(server().get(staff, 'a', { user: tim })),
      ...(await world.result(server().read(staff, { user: tim }))),
      ...(await world.result(server().query(staff, { user: tim }))),
    ];
    expect(reads.map((it) => it!.value)).toStrictEqual(numbers(4).map(() => ({ name: 'A' })));

    page.setOffline(true);
    const writes = [room.publish(staff, { key: 'a', value: { name: 'B' } })];
    await expectShown('B');
    writes.push(room.update(staff, 'a', { name: 'C' }));
    await expectShown('C');
    const call = await world.result(room.mutate(rename));
    await expectShown('D');
    expect(await world.result(call.predicted())).toEqual({
      state: 'accepted',
      value: { name: 'D' },
    });
    page.setOffline(false);
    for (const write of writes) expect(await outcome(write)).toBe('sent');
    await world.result(call.settled());
    expect(await stored()).toEqual({ name: 'D', price: 90 });
  });

  it('cannot be written, and keeps its value also if the default changes', async () => {
    let next = 0;
    const staff = staffOf(
      z.object({
        name: z.string(),
        price: z.number().default(0),
        code: z.number().default(() => next++),
      }),
    );
    const view = () => ({ except: ['price', 'code'] });
    const { room, outcome, stored } = await start(appOf(staff, view), { ...row, code: -1 });
    expect(await outcome(room.publish(staff, { key: 'a', value: { name: 'B' } }))).toBe('sent');
    const refusal = 'NotAllowed: you may not write the field "price"';
    expect(await outcome(room.publish(staff, { key: 'a', value: row }))).toBe(refusal);
    expect(await outcome(room.update(staff, 'a', { price: 0 }))).toBe(refusal);
    for (const to of [staff, 'staff']) {
      const write = room.publish(to, { key: 'a', value: { name: 'C', code: -7 } });
      expect(await outcome(write)).toBe('NotAllowed: you may not write the field "code"');
    }
    expect(await stored()).toEqual({ name: 'B', price: 90, code: -1 });
  });

  it.each([z.number().default(5), z.number().optional()])(
    'does not block a page whose release has another default',
    async (price) => {
      const Name = z.object({ name: z.string() });
      const old = staffOf(Name.extend({ price: z.number().default(0) }));
      const app = appOf(staffOf(Name.extend({ price })), hidePrice);
      const { room, outcome, stored } = await start(app, row);
      for (const value of [{ name: 'B' }, { name: 'C', price: 0 }])
        expect(await outcome(room.publish(old, { key: 'a', value }))).toBe('sent');
      expect(await stored()).toEqual({ name: 'C', price: 90 });
    },
  );

  it('cannot be written under its stored name if the view has the name in the output', async () => {
    const Stored = z.object({ name: z.string(), cents: z.number().optional() });
    const staff = staffOf(Stored.transform(({ name, cents }) => ({ name, euros: cents })));
    const app = appOf(staff, () => ({ except: ['euros'] }));
    const { room, outcome } = await start(app, { name: 'A' });
    for (const cents of [1, undefined])
      expect(await outcome(room.update(staff, 'a', { cents }))).toMatch(/^NotAllowed/);
    expect(await outcome(room.update(staff, 'a', { name: 'B' }))).toBe('sent');
  });

  it('appears with its default when a recheck reveals it', async () => {
    const plain = staffOf(z.object({ name: z.string() }));
    const staff = staffOf(z.object({ name: z.string(), price: z.number().default(0) }));
    let verdict: unknown = hidePrice();
    const { world, room, deploy } = await start(
      appOf(plain, () => true),
      { name: 'A' },
    );
    await deploy(appOf(staff, () => verdict));
    const rows = room.rows(staff);
    rows.subscribe(() => {});
    await world.until(() => rows.get('a') !== undefined);
    expect(rows.get('a')!.value).toStrictEqual({ name: 'A' });
    verdict = { except: [] };
    await world.result(world.servers[0]!.server!.recheck({}));
    await world.until(() => Object(rows.get('a')?.value).price === 0);
  });
});

describe.each([1, 2])('a read as a user on one of %i servers', (servers) => {
  const work = topic('work', { keep: 'latest', partitions: 2 });
  const audit = table(work, 'audit', { events: true });
  const notes = topic('notes', { keep: 'forever', partitions: 2 });
  const ownRows = (user: { id: string }, { value }: { value: unknown }) =>
    Object(value).owner === user.id && { except: ['price'] };
  const app = defineApp({
    topics: { work, audit, notes },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { [ROOM]: { read: ({ id }) => id !== 'eve', view: { work: ownRows, audit: ownRows } } },
  });

  it('applies the rule and the view', async () => {
    const shares = servers > 1 && { sharesPartitions: { standbys: 0, linkBytesMax: Infinity } };
    const world = await startBoard(app, { servers, ...shares });
    const first = world.servers[0]!.server!.room(ROOM);
    for (const n of numbers(12)) {
      const value = { n, owner: n % 4 ? 'tom' : 'tim', price: 9 };
      await world.result(first.publish(work, { key: `k${n}`, value }));
      await world.result(first.publish(audit, { value }));
    }
    await world.result(first.publish(notes, { value: 'note' }));
    const valuesOf = async (read: Promise<{ value: unknown }[]>) =>
      (await world.result(read)).map(({ value }) => value);
    const own = (...list: number[]) => list.map((n) => ({ n, owner: 'tim' }));

    for (const node of world.servers) {
      const room = node.server!.room(ROOM);
      expect((await world.result(room.get(work, 'k4', { user: tim })))?.value).toEqual(own(4)[0]);
      expect(await world.result(room.get(work, 'k5', { user: tim }))).toBeUndefined();
      expect(await valuesOf(room.read(work, { user: tim }))).toEqual(own(0, 4, 8));
      const latest = await world.result(room.read(audit, { user: tim, last: 2 }));
      expect(latest.map(({ value }) => value)).toEqual(own(4, 8));
      const before = latest[0]!.offset;
      expect(await valuesOf(room.read(audit, { user: tim, before }))).toEqual(own(0));
      expect(await valuesOf(room.read(notes, { user: tim }))).toEqual(['note']);
      expect(await world.result(room.members({ user: tim }))).toEqual([]);

      const reads: ((user: typeof tim) => Promise<unknown>)[] = [
        (user) => room.get(work, 'k4', { user }),
        (user) => room.read(work, { user }),
        (user) => room.read(audit, { user }),
        (user) => room.read(notes, { user }),
        (user) => room.members({ user }),
      ];
      for (const read of reads) {
        await expect(world.result(read(eve))).rejects.toThrow('NotAllowed');
        await expect(world.result(read(undefined as never))).rejects.toThrow('`user` must');
      }
    }
  });
});
