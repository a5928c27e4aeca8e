/** Pages of c8019ccf and 2050c415, which do not name their defaults, write to a server whose schema has lost fields. */
import { defineApp, topic, type App } from '@odradek/rooms/strict';
import { ClientPage, startBoard } from '@odradek/simulator/testing/rooms';
import { beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

const Item = z.object({ n: z.number() });
const Present = z.object({ name: z.string(), note: z.string().optional(), items: z.array(Item) });
const Former = Present.extend({
  rank: z.number().default(3),
  items: z.array(Item.extend({ isDone: z.boolean().default(false) })),
});
const BARE = { name: 'A', items: [{ n: 1 }] };
const FULL = { name: 'A', rank: 7, items: [{ n: 1, isDone: true }] };
const EDITED = { ...BARE, name: 'B' };
const UNKNOWN = /^SchemaMismatch: the schema does not have the field/;

const COMMITS = ['c8019ccf', '2050c415'];

const clients = new Map<string, EarlierClient>();
beforeAll(async () => {
  for (const commit of COMMITS) {
    const files = await storedData<StoredFiles>(`rooms-client-${commit}`);
    const url = `data:text/javascript;base64,${files['client.mjs']}`;
    clients.set(commit, (await import(url)) as EarlierClient);
  }
});

const appOf = (options: object, verdict?: unknown): App =>
  defineApp({
    topics: { staff: topic('staff', { keep: 'latest', ...options }) },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      firm: {
        read: () => true,
        write: { staff: () => true },
        view: verdict === undefined ? {} : { staff: () => verdict as true },
      },
    },
  });

/** Stores the rows `full` and `bare` without a schema, and then deploys the app. The commit 'present' is this one. */
async function start(app: App, commit = '2050c415', schema: z.ZodType = Former) {
  const world = await startBoard(appOf({}));
  const node = world.servers[0]!;
  const server = () => node.server!.room('firm');
  for (const [key, value] of Object.entries({ full: FULL, bare: BARE }))
    await world.result(server().publish('staff', { key, value }));
  async function deploy(next: App): Promise<void> {
    node.kill();
    node.app = next;
    node.start();
    await world.until(() => node.isReady);
  }
  await deploy(app);
  const page = new ClientPage(world, 'tim');
  const earlier = clients.get(commit);
  page.client = earlier ?? page.client;
  const room = page.front().room('firm');
  room.onRefused(() => {});
  await page.lead();
  const describe = earlier?.topic ?? (topic as unknown as EarlierClient['topic']);
  const staff = describe('staff', { keep: 'latest', value: schema });
  async function outcomeOf(write: ReturnType<typeof room.update>): Promise<string> {
    const outcome = await world.result(write.then((it) => it.settled()));
    return outcome.state === 'refused' ? `${outcome.errorName}: ${outcome.reason}` : outcome.state;
  }
  return {
    ...{ world, page, room, staff, deploy },
    errors: () => page.errors.map(({ message }) => message),
    publish: (key: string, value: object) =>
      outcomeOf(room.publish(staff, { key, value: value as never })),
    update: (key: string, fields: object) => outcomeOf(room.update(staff, key, fields)),
    stored: async () => (await world.result(server().read('staff'))).map(({ value }) => value),
    warnings: () => world.trace.lastLines('s1').filter(({ text }) => text.includes('left out')),
  };
}

it.each([true, { except: ['note'] }])(
  'the default of a retired field is left out under the view %j, whether or not the row has the field',
  async (verdict) => {
    const { publish, deploy, stored, warnings } = await start(appOf({ value: Present }, verdict));
    expect([await publish('full', EDITED), await publish('bare', EDITED)]).toEqual([
      'sent',
      'sent',
    ]);
    expect(warnings()).toHaveLength(1);
    await deploy(appOf({}));
    expect(await stored()).toEqual([{ ...FULL, name: 'B' }, EDITED]);
  },
);

it('it is also left out if a migration has renamed the field before', async () => {
  const options = { value: Present, version: 2, migrate: { 2: { rename: { rank: 'level' } } } };
  const { publish, stored } = await start(appOf(options, true));
  expect(await publish('bare', EDITED)).toBe('sent');
  expect(await stored()).toContainEqual(EDITED);
});

it('it is refused wherever the page cannot be returning a stored field', async () => {
  const { publish, update, deploy, stored } = await start(appOf({ value: Present }, true));
  expect(await publish('new', EDITED)).toMatch(UNKNOWN);
  for (const key of ['full', 'bare']) {
    const items = [{ n: 1 }, { n: 2, isDone: false }];
    expect(await update(key, { items })).toMatch(UNKNOWN);
    expect(await publish(key, { ...EDITED, items })).toMatch(UNKNOWN);
  }
  await deploy(appOf({ value: Present }, { only: ['name', 'items'] }));
  for (const key of ['full', 'bare']) expect(await publish(key, EDITED)).toMatch(UNKNOWN);
  await deploy(appOf({ value: Present }));
  expect(await publish('bare', EDITED)).toMatch(UNKNOWN);
  await deploy(appOf({}));
  expect(await stored()).toEqual([FULL, BARE]);
});

it('a value for a hidden field is still refused beside such a default', async () => {
  const { publish, errors } = await start(appOf({ value: Present }, { except: ['note'] }));
  expect(await publish('full', { ...EDITED, note: 'x' })).toBe(
    'NotAllowed: you may not write the field "note"',
  );
  expect(errors()).toEqual([]);
});

const noticeOf = (fields: string): string =>
  `firm: waits: this page needs a reload with the current build of the app: its writes to staff are stored without the fields that are retired or hidden, such as ${fields} (PageOutdated)`;

it.each(COMMITS.flatMap((commit) => ['full', 'bare'].map((key) => [commit, key])))(
  'a page of %s hears once of the fields that are left out of the row %s, and goes on as before',
  async (commit, key) => {
    const { world, page, room, staff, publish, errors } = await start(
      appOf({ value: Present }, true),
      commit,
    );
    const rows = room.rows(staff);
    rows.subscribe(() => {});
    room.subscribe(() => {});
    expect(await publish(key, { ...EDITED, rank: 9 })).toBe('sent');
    await world.wait(20_000);
    expect(await publish(key, { ...EDITED, name: 'C' })).toBe('sent');
    await world.wait(1_000);
    expect(errors()).toEqual([noticeOf('"items.*.isDone", "rank"')]);
    expect(rows.getSnapshot().rows.get(key)).toMatchObject({
      value: { name: 'C' },
      isPending: false,
    });
    expect(room.getSnapshot()).toMatchObject({ state: 'joined', reason: undefined });
    expect(page.sent.filter(({ type }) => type === 'write')).toHaveLength(2);
    expect(page.dialedAtMs).toHaveLength(1);
  },
);

it.each(COMMITS)(
  'an update of %s may have retired fields, and the page is told',
  async (commit) => {
    const { update, deploy, stored, errors } = await start(appOf({ value: Present }, true), commit);
    const form = { name: 'B', note: undefined, rank: 3, items: [{ n: 1, isDone: false }] };
    expect([await update('full', form), await update('bare', form)]).toEqual(['sent', 'sent']);
    expect(errors()).toEqual([noticeOf('"items.*.isDone", "rank"')]);
    await deploy(appOf({}));
    expect(await stored()).toEqual([{ ...FULL, name: 'B' }, EDITED]);
  },
);

it('an update of a present page is refused for a field that the schema lacks', async () => {
  const { update } = await start(appOf({ value: Present }, true), 'present');
  expect(await update('full', { name: 'B', rank: 3 })).toMatch(UNKNOWN);
});

it.each(['full', 'bare'])(
  'a page hears that it cannot remove a retired field of %s',
  async (key) => {
    const { update, errors } = await start(appOf({ value: Present }, true));
    expect(await update(key, { note: undefined, rank: undefined })).toBe('sent');
    expect(errors()).toEqual([noticeOf('"rank"')]);
  },
);

it('a notice that the page drops, because it has just had one, comes again', async () => {
  const { world, update, errors } = await start(appOf({ value: Present }, true));
  await update('full', { rank: 1 });
  await update('full', { level: 1 });
  await world.wait(20_000);
  await update('full', { rank: 1, level: 1 });
  expect(errors()).toEqual([noticeOf('"rank"'), noticeOf('"level"')]);
});

it('a page hears of a hidden field that is ignored because its default is computed', async () => {
  let count = 0;
  const schema = Present.extend({ serial: z.number().default(() => count++) });
  const app = appOf({ value: schema }, { except: ['serial'] });
  const { publish, errors } = await start(app, '2050c415', schema);
  expect(await publish('bare', { ...EDITED, serial: -1 })).toBe('sent');
  expect(errors()).toEqual([noticeOf('"serial"')]);
});

it('a page that has missed the answer is told when it repeats the write', async () => {
  const { world, page, room, staff, update, stored, errors } = await start(
    appOf({ value: Present }, true),
  );
  let isDeaf = false;
  page.setOffline(true);
  page.onConnection = (connection) => {
    const begin = connection.start.bind(connection);
    connection.start = (handler) =>
      begin({
        ...handler,
        onBytes: (...bytes) => (isDeaf ? undefined : handler.onBytes(...bytes)),
      });
  };
  page.setOffline(false);
  expect(await update('bare', { name: 'A' })).toBe('sent');
  isDeaf = true;
  const write = await world.result(room.update(staff, 'bare', { name: 'B', rank: 9 } as object));
  await world.wait(1_000);
  expect(await stored()).toContainEqual(EDITED);
  expect(errors()).toEqual([]);
  page.setOffline(true);
  isDeaf = false;
  page.setOffline(false);
  expect((await world.result(write.settled())).state).toBe('sent');
  expect(errors()).toEqual([noticeOf('"rank"')]);
});
