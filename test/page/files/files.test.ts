/** Tests files in Chromium, with pages that are bundled from the built package. */
import { startBroker } from 'odradek/broker';
import type { FileRef, FileSnapshot } from 'odradek/files';
import { defineApp, topic } from 'odradek/rooms';
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { bundleSite, serveSite } from '../../../scripts/first-record/site.mjs';
import { patientContext } from '../../support/patient-context.ts';
import { PersistentBrowser } from '../../support/persistent-browser.ts';
import { sharedChromium } from '../../support/shared-chromium.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { INSTALLED, call, importPathOf } from '../rooms-site.ts';
import { startLink, type Link } from './link.ts';
import { sendPhotos } from './photos.ts';

const INSTALL = `import { install } from ${importPathOf('files/files-app.js')};`;
const FILES = "import * as files from 'odradek/files';";
const SOURCES = {
  plain: "import { openRooms } from 'odradek/app'; install(openRooms);",
  app: `${FILES} import { openRooms } from 'odradek/app'; install(openRooms, files);`,
  bus: `${FILES} import { openBus } from 'odradek/bus'; install(({ url, ...it }) => openBus({ rooms: url, ...it }), files);`,
};

const closedRooms = new Set<string>();
const app = defineApp({
  topics: [topic('messages', { keep: 'forever', partitions: 1, files: ['photo'] })],
  origins: ['http://127.0.0.1:*'],
  authenticate: (_, { token }) => (token ? { id: token } : undefined),
  rooms: {
    ':name': { read: (_, { name }) => !closedRooms.has(name), write: { messages: () => true } },
  },
});

const browser = sharedChromium();
let broker: Awaited<ReturnType<typeof startBroker>>;
let site: Awaited<ReturnType<typeof serveSite>>;
let link: Link;
let context: BrowserContext;
let roomName = 'room';

beforeAll(async () => {
  const pages = new Map<string, string>();
  for (const [name, source] of Object.entries(SOURCES))
    for (const [path, text] of await bundleSite(INSTALLED, INSTALL + source))
      pages.set(`/${name}${path}`, text);
  site = await serveSite(pages);
  broker = await startBroker({ app, port: 0 });
  broker.attach(site.server);
});
beforeEach(async () => {
  roomName += 'x';
  link = await startLink(Number(new URL(site.origin).port));
  context = await patientContext(browser);
});
afterEach(async () => {
  await context.close();
  await link[Symbol.asyncDispose]();
});
afterAll(async () => {
  await browser.close();
  await broker.stop();
  await site[Symbol.asyncDispose]();
});

async function visit(name: keyof typeof SOURCES, user = 'ann', tabs = context): Promise<Page> {
  const page = await tabs.newPage();
  await page.goto(`${site.origin}/${name}/`);
  await call(page, 'open', user, link.url, roomName);
  return page;
}

const poll = (page: Page, name: string, ...values: unknown[]) =>
  expect.poll(() => call(page, name, ...values));

async function urlOf(page: Page, ref: unknown, options = {}): Promise<string> {
  await poll(page, 'show', ref, options).toMatchObject({ state: 'ready' });
  return (await call<FileSnapshot>(page, 'show', ref, options)).url!;
}

it('sends photos across a reload, a cut and a killed server', async () => {
  async function openPage(url: string): Promise<Page> {
    const page = await context.newPage();
    await page.goto(url);
    return page;
  }
  const { sentBytes, bytes } = await sendPhotos(openPage, 3, ['kill']);
  expect(sentBytes - bytes).toBeLessThan(3_000_000);
});

it('uploads in another tab when the first is closed, beside a session without the code of files', async () => {
  await using others = await patientContext(browser);
  await visit('plain');
  const first = await visit('app');
  const second = await visit('bus');
  expect(await call(first, 'stored')).toBe(-1);
  const stalled = link.stallAt(1_500_000);
  const ref = await call<FileRef>(first, 'send', 4 * 2 ** 20);
  await stalled;
  await poll(second, 'uploads').toEqual([
    { state: 'uploading', progress: expect.toSatisfy((share) => share > 0) },
  ]);
  const bob = await visit('app', 'bob', others);
  await poll(bob, 'show', ref).toMatchObject({ state: 'pending' });
  await first.close();
  await Promise.all([urlOf(bob, ref), urlOf(second, ref)]);
  expect(link.requests.filter((request) => request.startsWith('GET'))).toHaveLength(1);
  expect(link.sentBytes).toBeLessThan(ref.size * 1.25);
  expect(await call(second, 'errors')).toEqual([]);
});

it('counts and erases files at a sign-out in a page without their code', async () => {
  const plain = await visit('plain');
  const page = await visit('app');
  await Promise.all([link.stallAt(1), call(page, 'send', 1_000_000)]);
  await poll(plain, 'signOut').toEqual({ name: 'UnsentRecords', count: 1 });
  expect(await call(plain, 'signOut', { discardUnsent: 1 })).toEqual({ isErased: true });
  expect(await call(plain, 'stored')).toBe(-1);
});

it('gives active files harmless URLs, and streams with a ticket', async () => {
  await using others = await patientContext(browser);
  const ann = await visit('app');
  const html = await call(ann, 'send', '<script>alert(1)</script>', 'text/html');
  const svg = await call(
    ann,
    'send',
    '<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>',
    'image/svg+xml',
  );
  const video = await call(ann, 'send', '0123456789', 'video/mp4');
  const bob = await visit('app', 'bob', others);
  for (const page of [ann, bob]) {
    expect(await call(page, 'fetch', await urlOf(page, html))).toMatchObject({
      'content-type': 'application/octet-stream',
    });
    expect(await urlOf(page, svg)).toMatch(/^data:/);
    expect(await call(page, 'widthOf', await urlOf(page, svg))).toBe(7);
  }
  const url = await urlOf(bob, video, { stream: true });
  expect(await call(bob, 'fetch', url, { range: 'bytes=2-4' })).toMatchObject({
    text: '234',
    'cache-control': expect.stringContaining('no-store'),
  });
  await call(bob, 'keep', video);
  await expect.poll(() => urlOf(bob, video, { stream: true })).toMatch(/^blob:/);
});

it.each(
  Object.entries({
    'its author is erased': () => broker.eraseAuthor('cat'),
    'its room is deleted': () => broker.room(roomName).delete(),
    'its room is denied': () => closedRooms.add(roomName) && broker.recheck(),
  }),
)('removes all copies of a file when %s', async (_, remove) => {
  await using others = await patientContext(browser);
  const cat = await visit('app', 'cat');
  const bob = await visit('app', 'bob', others);
  const ref = await call(cat, 'send', 'secret');
  const url = await urlOf(cat, ref);
  await call(bob, 'keep', ref);
  for (const page of [cat, bob]) await poll(page, 'follow').toBe(1);
  await remove();
  for (const page of [bob, cat]) await poll(page, 'stored').toBe(0);
  await poll(cat, 'show', ref).toMatchObject({ state: 'missing' });
  await expect(call(cat, 'fetch', url)).rejects.toThrow('Failed to fetch');
});

it('reports the files that cleared site data has taken, and goes on', async () => {
  link.isUp = false;
  const page = await visit('app');
  await call(page, 'send', 'lost');
  const devtools = await context.newCDPSession(page);
  await devtools.send('Storage.clearDataForOrigin', { origin: site.origin, storageTypes: 'all' });
  await poll(page, 'uploads').toEqual([]);
  await poll(page, 'errors').toEqual(['StorageCleared', 'StorageCleared']);
  link.isUp = true;
  await call(page, 'resume');
  await urlOf(page, await call(page, 'send', 'next'));
});

it('evicts the cache of a full device, then rejects, and keeps what it has accepted across a crash', async () => {
  await using profile = await temporaryFolder();
  await using crashing = await PersistentBrowser.start(profile.path);
  const devtools = await crashing.tabs.newCDPSession(await crashing.tabs.newPage());
  await devtools.send('Storage.overrideQuotaForOrigin', {
    origin: site.origin,
    quotaSize: 5_000_000,
  });
  const page = await visit('app', 'ann', crashing.tabs);
  await call(page, 'send', 3_000_000);
  await call(page, 'flush');
  link.isUp = false;
  link.cut();
  const ref = await call(page, 'send', 3_000_000);
  await expect(call(page, 'send', 3_000_000)).rejects.toThrow('DeviceFull');
  await crashing.kill();
  link.isUp = true;
  await using restarted = await PersistentBrowser.start(profile.path);
  await visit('app', 'ann', restarted.tabs);
  await urlOf(await visit('app', 'bob'), ref);
});
