/** A page of c8019ccf, which does not name its defaults, writes to a server whose schema has lost fields. */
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

let earlier: EarlierClient;
beforeAll(async () => {
  const files = await storedData<StoredFiles>('rooms-client-c8019ccf');
  earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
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

/** Stores the rows `full` and `bare` without a schema, and then deploys the app. */
async function start(app: App, schema: z.ZodType = Former) {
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
  page.client = earlier;
  const room = page.front().room('firm');
  room.onRefused(() => {});
  await page.lead();
  const staff = earlier.topic('staff', { keep: 'latest', value: schema });
  async function outcomeOf(write: ReturnType<typeof room.update>): Promise<string> {
    const outcome = await world.result(write.then((it) => it.settled()));
    return outcome.state === 'refused' ? `${outcome.errorName}: ${outcome.reason}` : outcome.state;
  }
  return {
    deploy,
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
    expect(await update(key, { rank: 7 })).toMatch(UNKNOWN);
    expect(await publish(key, { ...EDITED, items: [{ n: 1 }, { n: 2 }] })).toMatch(UNKNOWN);
  }
  await deploy(appOf({ value: Present }, { only: ['name', 'items'] }));
  for (const key of ['full', 'bare']) expect(await publish(key, EDITED)).toMatch(UNKNOWN);
  await deploy(appOf({ value: Present }));
  expect(await publish('bare', EDITED)).toMatch(UNKNOWN);
  await deploy(appOf({}));
  expect(await stored()).toEqual([FULL, BARE]);
});

it('a value for a hidden field is still refused beside such a default', async () => {
  const { publish } = await start(appOf({ value: Present }, { except: ['note'] }));
  expect(await publish('full', { ...EDITED, note: 'x' })).toBe(
    'NotAllowed: you may not write the field "note"',
  );
});
