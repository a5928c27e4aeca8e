/**
 * Commit 2050c415 stores each answer in a table of its own, and later ones keep their rows in row sets. Each opens what
 * the other has stored. In Node the files are those of stored-answers/make.mjs. In a browser, a page of 2050c415 runs.
 */
import { readdir } from 'node:fs/promises';
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { bundleSite, serveSite } from '../../scripts/first-record/site.mjs';
import { INSTALLED, call, importPathOf } from '../page/rooms-site.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { patientContext } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { deviceOf, type Card, type Device, type StoreName } from './stored-answers/device.ts';
import { CUT_ROWS, Line, appOf, visit } from './stored-answers/stage.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Answers = Partial<Record<StoreName, string>>;

const denied = new Set<string>();
const { app, cards, fillShop, fillOthers } = appOf(product, denied);

/** The answers that `visit` stores, when the card `a0` has so many votes. */
const storedAnswers = (votes: number): Answers => ({
  window: `a0:${votes} a1:0 a2:0`,
  count: '2',
  table: 'n0:0 n1:0',
  plain: 'a0:0 b0:0',
});

/** What queries that were never asked find in those. Half of a load is no state that the room has had, so none shows it. */
const foundAnswers = (votes: number): Answers => ({
  smallerWindow: `a0:${votes} a1:0`,
  otherIndex: `a1:0 a2:0 a0:${votes} ?`,
  inTable: 'n1:0',
  inPlain: 'b0:0',
  inCut: '?',
});

const namesIn = (answers: Answers): StoreName[] => Object.keys(answers) as StoreName[];

async function expectShown(device: Device, answers: Answers, pending = 0): Promise<void> {
  await expect
    .poll(() => device.shown(), { interval: 10 })
    .toMatchObject({ ...answers, pending, problems: [] });
}

async function expectFound(device: Device, answers: Answers, pending = 0): Promise<void> {
  await device.watch(namesIn(answers));
  await expectShown(device, answers, pending);
}

const votesOn = async (broker: EmbeddedBroker, shop: string): Promise<number> =>
  ((await broker.room(shop).get(cards, 'a0'))!.value as Card).votes;

interface Scene {
  readonly device: Device;
  readonly line: Line;
  readonly broker: EmbeddedBroker;
  readonly shop: string;
  /** The keys of the stored heads of copies, such as "rows|ROOM|TOPIC". */
  readonly heads: () => Promise<string[]>;
}

/** The device is closed, and has the storage that `visit` has left. */
async function expectWhole({ device, line, broker, shop, heads }: Scene): Promise<void> {
  // The new queries come first, so that the tab has no rows for them.
  await device.open(line.url, shop);
  await expectFound(device, foundAnswers(2), 2);
  await device.close();

  await device.open(line.url, shop);
  await expectFound(device, { ...storedAnswers(2), cut: '?' }, 2);
  line.setOnline(true);
  await device.resume();
  await expectShown(device, { ...storedAnswers(2), cut: `${CUT_ROWS}` });
  expect(await votesOn(broker, shop)).toBe(2);
  const isOfCut = (card: string): boolean => card.startsWith('cut/');
  expect(line.sentCards.filter((it) => !isOfCut(it))).toEqual([`${shop}/a0`]);
  expect(line.sentCards.filter(isOfCut).length).toBeLessThan(0.75 * CUT_ROWS);
  await device.close();

  // The window and the table hold their rows in the set. The count and the head of the topic have no rows.
  const kinds = (await heads())
    .filter((it) => it.includes(`|${shop}|`))
    .map((it) => it.split('|')[0]);
  expect(kinds.sort()).toEqual(['holder 1', 'holder 2', 'row set', 'rows', 'rows']);
  line.setOnline(false);
  await device.open(line.url, shop);
  await expectFound(device, { ...foundAnswers(2), inCut: 'a0:0' });
  await expectFound(device, { ...storedAnswers(2), cut: `${CUT_ROWS}` });
  await device.close();
}

// The second commit is the first with row sets, and the next two are the first with `live` and `knownAtMs` in the head of a copy.
const COMMITS = ['2050c415', '208eded3', 'b1072517', '65983c2b'];

it.each(COMMITS)('the files of a device of %s open whole', async (commit) => {
  const data = await storedData<Record<'server' | 'device', StoredFiles>>(
    `stored-answers-${commit}`,
  );
  await using dataDir = await temporaryFolder();
  await using folder = await temporaryFolder();
  await Promise.all([unpack(data.server, dataDir.path), unpack(data.device, folder.path)]);
  await using broker = await startBroker({ app, port: 0, dataDir: dataDir.path });
  await using site = await siteOf(broker);
  using line = await Line.to(site.port);
  const storage = fileStorage(folder.path);
  // The server has another port by now, which the storage has to learn. Without a token, no session connects.
  const options = { name: 'shop', user: 'ann', url: line.url, storage, credentials: offline };
  await (await open(options)).close();
  line.setOnline(false);

  async function heads(): Promise<string[]> {
    const keys: string[] = [];
    for (const name of await readdir(folder.path)) {
      const tables = await storage.open(name.replace(/\.odradek$/, ''));
      const all = await tables.transact('read', (it) => it.list('copies'));
      for (const { kind, room, topic } of all as Record<string, string>[])
        keys.push(`${kind}|${room}|${topic}`);
      await tables.close();
    }
    return keys;
  }
  const device = deviceOf(product, (given) => open({ ...given, storage }));
  await expectWhole({ device, line, broker, shop: 'shop', heads });
});

describe('a browser profile', () => {
  const SOURCE = `import * as product from 'odradek/app';
    import { deviceOf } from ${importPathOf('../compatibility/stored-answers/device.ts')};
    globalThis.app = deviceOf(product, product.openRooms);
    addEventListener('unhandledrejection', ({ reason }) => app.onError(reason));
    addEventListener('error', ({ error }) => app.onError(error));`;
  const browser = sharedChromium();
  let broker: EmbeddedBroker;
  let site: Awaited<ReturnType<typeof serveSite>>;

  beforeAll(async () => {
    await using folder = await temporaryFolder();
    await unpack(await storedData<StoredFiles>('page-build-2050c415'), folder.path);
    const files = new Map<string, string>();
    for (const [build, installed] of Object.entries({ earlier: folder.path, present: INSTALLED }))
      for (const [path, text] of await bundleSite(installed, SOURCE))
        files.set(`/${build}${path}`, text);
    site = await serveSite(files);
    broker = await startBroker({ app, port: 0 });
    broker.attach(site.server);
    await fillOthers(broker);
  });
  afterAll(async () => {
    await browser.close();
    await broker.stop();
    await site[Symbol.asyncDispose]();
  });

  /** Lists the keys of all tables of rooms in the profile, each as "TABLE KEY". */
  const storedKeys = (page: Page): Promise<string[]> =>
    page.evaluate(`(async () => {
      const resultOf = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const keys = [];
      for (const { name } of await indexedDB.databases()) {
        if (!name.startsWith('odradek.rooms/')) continue;
        const database = await resultOf(indexedDB.open(name));
        keys.push(...(await resultOf(database.transaction('tables').objectStore('tables').getAllKeys())));
        database.close();
      }
      return keys.map((key) => key.join(' '));
    })()`);

  async function tabOf(context: BrowserContext, build: string): Promise<Device> {
    const page = await context.newPage();
    await page.goto(`${site.origin}/${build}/`);
    const names = Object.keys(deviceOf(product, open));
    const remote = (name: string) => [name, (...values: unknown[]) => call(page, name, ...values)];
    return Object.fromEntries(names.map(remote)) as Device;
  }

  /** A new profile with a tab of each build. Neither has opened its rooms. */
  async function profileFor(shop: string) {
    await fillShop(broker, shop);
    const context = await patientContext(browser);
    const line = await Line.to(Number(new URL(site.origin).port));
    const [earlier, present] = await Promise.all([
      tabOf(context, 'earlier'),
      tabOf(context, 'present'),
    ]);
    const keys = (): Promise<string[]> => storedKeys(context.pages()[0]!);
    const heads = async (): Promise<string[]> =>
      (await keys()).filter((it) => it.startsWith('copies ')).map((it) => it.slice(7));
    async function dispose(): Promise<void> {
      line[Symbol.dispose]();
      await context.close();
    }
    return { line, earlier, present, keys, heads, [Symbol.asyncDispose]: dispose };
  }

  it('of 2050c415 opens whole', async () => {
    const shop = 'upgraded';
    await using profile = await profileFor(shop);
    const { earlier, present, line, heads } = profile;
    await visit(earlier, line, shop);
    await earlier.close();
    await expectWhole({ device: present, line, broker, shop, heads });
  });

  it.each([
    ['earlier', 'present'],
    ['present', 'earlier'],
  ] as const)('gives right answers to an open %s tab, and a new %s one', async (one, other) => {
    const shop = `first-${one}`;
    await using profile = await profileFor(shop);
    const { earlier, present, line, [one]: first, [other]: second } = profile;
    await visit(first, line, shop);
    // The tab that leads stores its copies in the background.
    await expect.poll(profile.heads).toContain('rows|cut|cards');

    await second.open(line.url, shop);
    await expectFound(second, storedAnswers(2), 2);
    await expectFound(present, foundAnswers(2), 2);
    await earlier.vote('a0');
    await present.vote('a0');
    for (const tab of [earlier, present]) await expectShown(tab, storedAnswers(4), 4);

    line.setOnline(true);
    await second.resume();
    await broker.room(shop).publish(cards, { key: 'a1', value: null });
    const online = {
      ...storedAnswers(4),
      window: 'a0:4 a2:0 a3:0',
      otherIndex: 'a2:0 a3:0 b0:0 b1:0 a0:4',
    };
    await earlier.watch(['otherIndex']);
    for (const tab of [earlier, present]) await expectShown(tab, online);

    // The earlier tab leads from here on.
    await present.close();
    await earlier.vote('a0');
    await expectShown(earlier, { window: 'a0:5 a2:0 a3:0' });
    expect(await votesOn(broker, shop)).toBe(5);
  });

  it('with row sets serves 2050c415 after a rollback, and opens whole after that', async () => {
    const shop = 'rolled-back';
    await using profile = await profileFor(shop);
    const { earlier, present, line } = profile;
    await visit(present, line, shop);
    await present.close();

    // It does not read row sets, and says so by incomplete answers.
    await earlier.open(line.url, shop);
    await expectFound(earlier, { window: '?', table: '?', plain: storedAnswers(2).plain! }, 2);
    await broker.room(shop).publish(cards, { key: 'a1', value: null });
    line.setOnline(true);
    await earlier.resume();
    await expectShown(earlier, { window: 'a0:2 a2:0 a3:0', table: 'n0:0 n1:0' });
    line.setOnline(false);
    await earlier.vote('a0');
    await earlier.close();

    // The row set still has the card that is deleted, and the earlier votes.
    const later = { window: 'a0:3 a2:0 a3:0', table: 'n0:0 n1:0' };
    await present.open(line.url, shop);
    await expectFound(present, { otherIndex: 'a2:0 a3:0 a0:3 ?' }, 1);
    await expectFound(present, later, 1);
    line.setOnline(true);
    await present.resume();
    await expectShown(present, { ...later, otherIndex: 'a2:0 a3:0 b0:0 b1:0 a0:3' });
    expect(await votesOn(broker, shop)).toBe(3);
  });

  it.each(['denial', 'sign-out'])('loses its row sets at a %s in 2050c415', async (end) => {
    const shop = `ended-by-${end}`;
    await using profile = await profileFor(shop);
    const { earlier, present, line } = profile;
    const keysOfShop = async (): Promise<string[]> =>
      (await profile.keys()).filter((it) => it.includes(`|${shop}|`));
    await present.open(line.url, shop);
    await expectFound(present, storedAnswers(0));
    await present.close();
    expect(await keysOfShop()).toContain(`records|row set|${shop}|cards a0`);

    if (end === 'denial') denied.add(shop);
    await earlier.open(line.url, shop);
    await (end === 'denial' ? earlier.watch(['window']) : earlier.signOut());
    await expect.poll(keysOfShop).toEqual([]);
  });
});
