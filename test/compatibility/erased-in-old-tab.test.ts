/** A page of 2050c415 keeps a row that a newer version of the app has replaced, and ignores `erasedAt`. So the server empties its copy. */
import { defineApp, topic, type App, type query } from '@odradek/rooms/strict';
import { ClientPage, backUp, startBoard } from '@odradek/simulator/testing/rooms';
import { beforeAll, describe, expect, it } from 'vitest';
import { storedData, type StoredFiles } from './stored-data.ts';

type EarlierClient = ClientPage['client'] & { topic: typeof topic; query: typeof query };

const OPTIONS = { keep: 'latest', partitions: 1 } as const;

let earlier: EarlierClient;
beforeAll(async () => {
  const files = await storedData<StoredFiles>('query-client-2050c415');
  earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
});

const appOf = (versions: object, hasView: boolean): App =>
  defineApp({
    topics: { notes: topic('notes', { ...OPTIONS, ...versions }) },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { firm: { read: () => true, view: hasView ? { notes: () => true } : {} } },
  });

describe.each([false, true])('with a view: %s', (hasView) => {
  it.each([
    [false, 'its own'],
    [true, 'its own'],
    [false, 'a later'],
    [true, 'a later'],
  ])('a tab drops an erased row (offline: %s) with %s session', async (isOffline, session) => {
    const world = await startBoard(appOf({}, hasView), { servers: 1 });
    const node = world.servers[0]!;
    for (const author of ['ann', 'bob']) {
      const row = { key: author, value: { text: `text of ${author}` }, author };
      await world.result(node.server!.room('firm').publish('notes', row));
    }
    const page = new ClientPage(world, 'tim');
    const { client: present } = page;
    page.client = earlier;
    const room = page.front().room('firm');
    const notes = earlier.topic<{ text: string }>('notes', OPTIONS);
    const rows = room.rows(notes);
    const list = earlier.query(room, notes, { limit: 9 });
    for (const store of [rows, list]) store.subscribe(() => {});
    const shown = (): string[] =>
      [...rows.getSnapshot().rows.values(), ...list.getSnapshot().rows].map((it) => it.value.text);
    if (session === 'a later') page.client = present;
    await page.lead();
    await world.until(() => shown().length === 4);
    node.kill();
    node.app = appOf({ version: 2, migrate: { 2: {} } }, hasView);
    node.start();
    await world.wait(20_000);

    page.setOffline(isOffline);
    const blank = (): { value: object } => ({ value: { text: '' } });
    await world.result(node.server!.eraseAuthor('ann', { rows: { notes: blank } }));
    page.setOffline(false);
    await world.wait(20_000);
    expect(shown()).toEqual(['text of bob', 'text of bob']);
    const sent = page.sent.filter(({ type }) => type === 'follow').length;
    await world.wait(60_000);
    expect(page.sent.filter(({ type }) => type === 'follow')).toHaveLength(sent);
  });
});

it('a tab with a later session drops an erased row if a restore has lost an erasure at a higher offset', async () => {
  const world = await startBoard(appOf({}, false), { servers: 1 });
  const node = world.servers[0]!;
  const publish = (author: string): Promise<unknown> =>
    world.result(
      node.server!.room('firm').publish('notes', { key: author, value: { text: author }, author }),
    );
  const erase = async (author: string): Promise<void> => {
    const blank = (): { value: object } => ({ value: { text: '' } });
    await world.result(node.server!.eraseAuthor(author, { rows: { notes: blank } }));
    await world.wait(20_000);
  };
  await publish('ann');
  const restore = await backUp(world);
  for (let count = 0; count < 20; count++) await publish('bob');
  const page = new ClientPage(world, 'tim');
  const { client: present } = page;
  page.client = earlier;
  const notes = earlier.topic<{ text: string }>('notes', OPTIONS);
  const rows = page.front().room('firm').rows(notes);
  rows.subscribe(() => {});
  const shown = (): string[] => [...rows.getSnapshot().rows.values()].map((it) => it.value.text);
  page.client = present;
  await page.lead();
  await world.until(() => shown().length === 2);
  await erase('bob');
  node.app = appOf({ version: 2, migrate: { 2: {} } }, false);
  await restore();
  await world.wait(60_000);
  expect(shown()).toEqual(['ann']);
  await erase('ann');
  expect(shown()).toEqual([]);
});
