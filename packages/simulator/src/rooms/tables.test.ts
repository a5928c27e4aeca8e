/** Tests tables at the servers' writers and readers, and users' writes under views. */
import { withVersion } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/core';
import { storedKeyOf } from '@odradek/rooms/bridges';
import { RoomOperator, checkDeploy } from '@odradek/rooms/operator';
import { defineApp, mutation, refuse, table, topic } from '@odradek/rooms/strict';
import type { HandledWrite, LimitOptions } from '@odradek/rooms/strict';
import { encodeContent } from '@odradek/rooms/wire';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { backUp } from '../testing/backups.ts';
import { ClientPage } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { WirePage } from '../testing/wire-page.ts';
import { startClient } from '../workload/client-host.ts';

const ROOM = 'firm';
const PRICE = 4711;
const Order = z
  .object({ owner: z.string(), paid: z.number().optional(), price: z.number().optional() })
  .superRefine(({ paid = 0, price = Infinity }, context) => {
    if (paid > price) context.addIssue({ code: 'custom', message: `above ${price}` });
  });
const work = topic('work', { keep: 'latest', value: Order, partitions: 1 });
const parts = table(work, 'parts', {
  value: z.object({ stock: z.number(), cost: z.number().optional() }),
  version: 2,
  migrate: { 2: { rename: { n: 'stock', c: 'cost' }, add: { cost: 0 } } },
});
const audit = table(work, 'audit', { value: z.object({ n: z.number() }), events: true });
const unlisted = table(work, 'unlisted');

const pay = mutation('pay', {
  topic: work,
  args: z.number(),
  async run(tx, paid) {
    await tx.table(parts).set('a', { stock: paid });
    await tx.append(audit, { n: paid });
    await tx.update('a', { paid });
    if (paid === 0) await tx.table(unlisted).set('a', {});
    return paid < 0 ? refuse('negative') : undefined;
  },
});
const note = mutation('note', {
  topic: audit,
  args: z.number(),
  run: (tx, n) => tx.append(audit, { n }),
});

async function start({ servers = 1, limits = {} as LimitOptions } = {}) {
  const asked: unknown[] = [];
  const handled: string[] = [];
  const allow = (_: unknown, write: unknown): boolean => asked.push(write) > 0;
  const noting =
    (name: string) =>
    ({ key, value }: HandledWrite<unknown>) =>
      handled.push(`${name} ${key} ${JSON.stringify(value)}`);
  const app = defineApp({
    topics: { work, parts, audit },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      [ROOM]: {
        read: () => true,
        write: { work: allow, parts: allow },
        mutations: [pay, note],
        view: {
          work: ({ id }, { value }) => value.owner === id && { except: ['price'] },
          parts: () => ({ only: ['stock'] }),
        },
      },
      plain: { read: () => true, write: { work: allow } },
    },
    handlers: {
      work: { topic: 'work', handle: noting('work') },
      parts: { topic: 'parts', handle: noting('parts') },
      audit: { topic: 'audit', handle: noting('audit') },
    },
    limits,
  });
  const world = await startBoard(app, { servers });
  const run = <T>(promise: Promise<T>): Promise<T> => world.result(promise);
  const server = world.servers[0]!.server!;
  const room = server.room(ROOM);
  await run(room.publish(work, { key: 'a', value: { owner: 'tom', price: PRICE } }));
  const page = await WirePage.open(world, 'tom');
  // This page writes as one of 0.3.0, whose first writes wait for its positions and are judged several times.
  await world.wait(3000);
  let sequence = 0;
  async function send(body: Uint8Array, more = {}): Promise<string> {
    page.send({ type: 'write', sequence: ++sequence, room: ROOM, topic: 'work', ...more }, body);
    const answer = await page.answer(sequence);
    return answer.type === 'written' ? 'ok' : `${answer.errorName}: ${answer.reason}`;
  }
  const write = (
    name: string,
    key: string,
    json: object | null,
    { version = 1, ...more }: Record<string, unknown> & { version?: number } = {},
  ) => {
    const value = json && utf8Encode(JSON.stringify(json));
    return send(
      encodeContent({ key: storedKeyOf(name, key), value, headers: withVersion([], version) }),
      more,
    );
  };
  const rows = async ({ name }: { name: string }) =>
    Object.fromEntries((await run(room.read(name))).map(({ key, value }) => [key, value]));
  const call = async (paid: number) => send((await pay.encode(paid)).body);
  return { world, run, server, room, page, write, call, rows, asked, handled };
}

describe('a table', () => {
  it('has its own keys, schema, version and rule for pages', async () => {
    const { world, page, write, rows, asked } = await start();
    expect(await write('parts', 'a', { n: 1 })).toBe('ok');
    expect(asked).toMatchObject([{ key: 'a', value: { stock: 1 }, previous: undefined }]);
    expect(await write('parts', 'a', { stock: 2 }, { version: 2, removed: [] })).toBe('ok');
    expect(await write('parts', 'b', { owner: 'tom' })).toMatch(/^SchemaMismatch/);
    expect(await write('parts', '', { n: 1 })).toMatch(/needs a key/);
    expect(await write('parts', 'a', { n: 1 }, { room: 'plain' })).toMatch(/^NotAllowed/);
    expect(await write('audit', 'a', { n: 1 })).toMatch(/^NotAllowed/);
    expect(await rows(parts)).toEqual({ a: { stock: 2, cost: 0 } });
    expect(await rows(work)).toEqual({ a: { owner: 'tom', price: PRICE } });
    page.write(ROOM, 'work', {}, { key: storedKeyOf('later', 'a'), sequence: 99 });
    await world.until(() => page.all('delayed').length > 0);
    expect(page.all('delayed')).toMatchObject([{ sequence: 99, errorName: 'ServerOutdated' }]);
  });

  it('changes with the others or not at all, and has handlers of its own', async () => {
    const { world, call, rows, handled } = await start();
    expect(await call(-1)).toBe('NotAllowed: negative');
    expect(await call(0)).toMatch(/^MutationFailed/);
    expect([await rows(parts), await rows(audit)]).toEqual([{}, {}]);
    expect(await call(5)).toBe('ok');
    await world.wait(5000);
    expect(handled.toSorted()).toEqual([
      `audit ${Object.keys(await rows(audit))[0]} {"n":5}`,
      'parts a {"stock":5}',
      `work a {"owner":"tom","paid":5,"price":${PRICE}}`,
      `work a {"owner":"tom","price":${PRICE}}`,
    ]);
  });

  it('is read and written by server code, which cannot reach it through a key of its topic', async () => {
    const { run, room, rows } = await start();
    await run(
      Promise.all([
        room.publish(parts, { key: 'a', value: { stock: 1 } }),
        room.update('work/parts', 'a', { cost: 2 }),
      ]),
    );
    expect(await run(room.get(parts, 'a'))).toMatchObject({
      key: 'a',
      value: { stock: 1, cost: 2 },
    });
    const key = storedKeyOf('parts', 'a');
    await expect(room.get(work, key)).rejects.toThrow('like that of a table');
    await expect(room.publish(work, { key, value: null })).rejects.toThrow('like that of a table');
    await expect(room.publish(parts, { value: { stock: 1 } })).rejects.toThrow('its key');
    await expect(room.publish(audit, { key: 'a', value: { n: 1 } })).rejects.toThrow('leave out');
    await expect(room.read(unlisted)).rejects.toThrow('add it to `topics`');
    await run(room.publish(parts, { key: 'a', value: null }));
    expect(await rows(parts)).toEqual({});
  });

  it('gives the events of two servers keys in the order of the log, each once', async () => {
    const { world, run, room } = await start({ servers: 2 });
    const on = (at: number) => world.servers[at % 2]!.server!.room(ROOM);
    await run(
      Promise.all([
        ...numbers(30).map((n) =>
          n % 3 ? on(n).mutate(note, n) : on(n).publish(audit, { value: { n } }),
        ),
        ...[0, 1].map((at) => on(at).publish(audit, { value: { n: 30 }, idempotencyKey: 'once' })),
      ]),
    );
    const events = await run(room.read(audit));
    expect(events.map(({ value }) => value!.n).sort((a, b) => a - b)).toEqual(numbers(31));
    expect(await run(room.query(audit, {}))).toEqual(events);
    expect(await run(room.read(audit, { last: 2, before: events[5]!.offset }))).toEqual(
      events.slice(3, 5),
    );
  });

  it('gets back what a restore has lost, each event once', async () => {
    const { world, run } = await start();
    const restore = await backUp(world);
    const page = new ClientPage(world, 'tom');
    const room = page.front().room(ROOM);
    await page.lead();
    const writes = [room.mutate(pay, 5), room.publish(parts, { key: 'b', value: { stock: 1 } })];
    for (const write of writes)
      expect(await run(write.then((it) => it.settled()))).toMatchObject({ state: 'sent' });
    await world.wait(10);
    page.setOffline(true);
    await restore();
    const onServer = world.servers[0]!.server!.room(ROOM);
    await run(onServer.mutate(note, 1));
    page.setOffline(false);
    await world.wait(5000);
    expect(await run(onServer.read(audit))).toMatchObject([
      { value: { n: 1 } },
      { value: { n: 5 } },
    ]);
    expect(await run(onServer.read(parts))).toMatchObject([{ key: 'a' }, { key: 'b' }]);
  });

  it('counts in quotas', async () => {
    const { write, call } = await start({ limits: { user: { storedBytes: 200 } } });
    expect(await call(1)).toMatch(/^QuotaExceeded/);
    expect(await write('parts', 'a', { n: 1 })).toBe('ok');
    expect(await write('parts', 'b', { n: 1 })).toMatch(/^QuotaExceeded/);
  });

  it('has its own policy in an erasure', async () => {
    const { run, server, call, rows } = await start();
    await call(5);
    const erase = (options: Parameters<typeof server.eraseAuthor>[1]) =>
      run(server.eraseAuthor('tom', options));
    await expect(erase({ rows: { work: 'keep' } })).rejects.toMatchObject({
      topics: ['work/parts', 'work/audit'],
    });
    await expect(erase({ rows: { 'work/part': 'keep' } })).rejects.toThrow('no table work/part');
    await expect(erase({ except: [audit] })).rejects.toThrow('whole topics');
    await erase({
      rows: {
        work: 'keep',
        'work/audit': 'erase',
        'work/parts'(row) {
          expect(row).toMatchObject({ topic: 'work/parts', key: 'a', value: { stock: 5 } });
          return { value: { stock: 6 } };
        },
      },
    });
    expect([await rows(parts), await rows(audit)]).toEqual([{ a: { stock: 6 } }, {}]);
    expect(await rows(work)).toMatchObject({ a: { paid: 5 } });
  });

  it('is shown to operators, and checked before a deploy', async () => {
    const { world, run, call } = await start();
    await call(5);
    const { cluster } = startClient(world.environment, 'program', 'program');
    const operator = new RoomOperator(cluster, 'app');
    const recordsOf = async (name: string) =>
      (await run(operator.records(ROOM, name, { count: 9 }))).records;
    expect((await recordsOf('work')).map((it) => it.table)).toEqual(['parts', 'audit', undefined]);
    expect(await recordsOf('work/parts')).toMatchObject([{ topic: 'work', key: 'a', version: 2 }]);
    const stricter = table(work, 'parts', {
      value: z.object({ stock: z.string() }),
      version: 3,
      migrate: { 2: {}, 3: { add: { isDear: (row) => row.price > 9 } } },
    });
    const next = defineApp({
      topics: { stricter },
      authenticate: () => undefined,
      rooms: { all: { read: () => true, view: { stricter: () => true } } },
    });
    const found: unknown[] = [];
    const check = async (): Promise<void> => {
      for await (const it of checkDeploy(cluster, next, await operator.topics())) found.push(it);
    };
    await run(check());
    expect(found).toMatchObject([
      { topic: 'work/audit', text: expect.stringContaining('leaves') },
      { topic: 'work/parts', text: 'goes from version 2 to 3' },
      { topic: 'work/parts', text: expect.stringContaining('migration 3 can read price') },
      { type: 'unfit', topic: 'work/parts', key: 'a' },
    ]);
  });
});

describe('a write under a view', () => {
  it('keeps the hidden fields, and cannot name them', async () => {
    const { write, rows, asked } = await start();
    expect(await write('', 'a', { owner: 'tom', paid: 1 })).toBe('ok');
    // With peers, the wait for the page's positions begins only with this write.
    expect(asked.at(-1)).toMatchObject({
      value: { price: PRICE },
      previous: { value: { price: PRICE } },
    });
    expect(await write('', 'a', { paid: 2 }, { removed: [] })).toBe('ok');
    const named = 'NotAllowed: you may not write the field "price"';
    expect(await write('', 'a', { owner: 'tom', price: PRICE })).toBe(named);
    expect(await write('', 'a', { price: 9 }, { removed: [] })).toBe(named);
    expect(await write('', 'a', {}, { removed: ['price'] })).toBe(named);
    expect(await write('', 'a', null)).toMatch(/^NotAllowed/);
    expect(await rows(work)).toEqual({ a: { owner: 'tom', paid: 2, price: PRICE } });
  });

  it('does so for a page of an earlier version', async () => {
    const { run, room, write, rows } = await start();
    await run(room.publish(parts, { key: 'a', value: { stock: 1, cost: 7 } }));
    expect(await write('parts', 'a', { n: 2 })).toBe('ok');
    expect(await write('parts', 'a', { n: 3, c: 1 })).toMatch(/^NotAllowed.*cost/);
    expect(await write('parts', 'a', {}, { removed: ['c'] })).toMatch(/^NotAllowed.*cost/);
    expect(await rows(parts)).toEqual({ a: { stock: 2, cost: 7 } });
  });

  it('is refused without a word of what is hidden', async () => {
    const { page, write, call } = await start();
    expect(await write('', 'a', { paid: 9999 }, { removed: [] })).toMatch(/^SchemaMismatch/);
    expect(await call(9999)).toMatch(/^SchemaMismatch/);
    expect(JSON.stringify(page.all('refused'))).not.toContain(PRICE);
    expect(await write('', 'a', { paid: 'x' }, { removed: [] })).toMatch(/paid/);
  });

  it('is answered for a hidden row as for a missing one, and leaves it', async () => {
    const { run, room, write, rows, asked } = await start();
    await run(room.update(work, 'a', { owner: 'ann' }));
    const attempts = [
      [{ paid: 1 }, { removed: [] }],
      [{ paid: 1 }, { removed: [], acceptedMs: 1 }],
      [{ owner: 1 }, {}],
      [null, {}],
    ] as const;
    for (const [value, more] of attempts)
      expect(await write('', 'a', value, more)).toBe(await write('', 'none', value, more));
    expect(await write('', 'a', { owner: 'tom' })).toMatch(/^NotAllowed/);
    expect(JSON.stringify(asked)).not.toContain('ann');
    expect(await rows(work)).toEqual({ a: { owner: 'ann', price: PRICE } });
  });
});
