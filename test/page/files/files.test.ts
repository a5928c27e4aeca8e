/** Tests files in Chromium, with pages that are bundled from the built package. */
import type { IncomingMessage } from 'node:http';
import { startBroker } from 'odradek/broker';
import type { FileRef, FileSnapshot } from 'odradek/files';
import { defineApp, topic } from 'odradek/rooms';
import type { BrowserContext, Page, WebSocket } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { bundleSite, serveSite } from '../../../scripts/first-record/site.mjs';
import { storedData, unpack, type StoredFiles } from '../../compatibility/stored-data.ts';
import { patientContext } from '../../support/patient-context.ts';
import { PersistentBrowser } from '../../support/persistent-browser.ts';
import { sharedChromium } from '../../support/shared-chromium.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { INSTALLED, call, importPathOf } from '../rooms-site.ts';
import { startLink, type Link } from './link.ts';
import { sendPhotos } from './photos.ts';
import { silentWav } from './wav.ts';

const INSTALL = `import { install } from ${importPathOf('files/files-app.js')};`;
const FILES = "import * as files from 'odradek/files';";
const SOURCES = {
  plain: "import { openRooms } from 'odradek/app'; install(openRooms);",
  app: `${FILES} import { openRooms } from 'odradek/app'; install(openRooms, files);`,
  bus: `${FILES} import { openBus } from 'odradek/bus'; install(({ url, ...it }) => openBus({ rooms: url, ...it }), files);`,
};

const closedRooms = new Set<string>();
const expiredTokens = new Set<string>();
const app = defineApp({
  topics: [topic('messages', { keep: 'forever', partitions: 1, files: ['photo'] })],
  origins: ['http://127.0.0.1:*'],
  authenticate: ({ headers }, { token = headers.get('cookie')?.replace('user=', '') }) =>
    token && !expiredTokens.has(token) ? { id: token.split('.')[0]! } : undefined,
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
  await using earlier = await temporaryFolder();
  await unpack(await storedData<StoredFiles>('page-build-2050c415'), earlier.path);
  for (const [path, text] of await bundleSite(earlier.path, INSTALL + SOURCES.plain))
    pages.set(`/earlier${path}`, text);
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

async function visit(
  name: keyof typeof SOURCES | 'earlier',
  user = 'ann',
  tabs = context,
): Promise<Page> {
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

async function setQuota({ tabs }: PersistentBrowser, quotaSize: number): Promise<void> {
  const devtools = await tabs.newCDPSession(await tabs.newPage());
  await devtools.send('Storage.overrideQuotaForOrigin', { origin: site.origin, quotaSize });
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
  await setQuota(crashing, 8_000_000);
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

it('leaves space for writes, and sends all after a reload on a device that has become full', async () => {
  await using profile = await temporaryFolder();
  await using small = await PersistentBrowser.start(profile.path);
  await setQuota(small, 5_000_000);
  link.isUp = false;
  const page = await visit('app', 'ann', small.tabs);
  const refs: FileRef[] = [];
  await expect(async () => {
    for (;;) refs.push(await call(page, 'send', 300_000));
  }).rejects.toThrow('DeviceFull');
  for (let count = 0; count < 2; count++) await call(page, 'write', 200_000);
  await call(page, 'fillUp');
  await page.close();
  link.isUp = true;
  const next = await visit('app', 'ann', small.tabs);
  expect(await call(next, 'status')).toMatchObject({ isDurable: true });
  const bob = await visit('app', 'bob');
  await poll(bob, 'follow').toBe(refs.length + 2);
  for (const ref of refs) await urlOf(bob, ref);
});

it('uploads from a device that is far above its quota', async () => {
  await using profile = await temporaryFolder();
  await using first = await PersistentBrowser.start(profile.path);
  const page = await visit('app', 'ann', first.tabs);
  const [, ref] = await Promise.all([link.stallAt(1), call(page, 'send', 1_000_000)]);
  await first.kill();
  await using second = await PersistentBrowser.start(profile.path);
  await setQuota(second, 1);
  const next = await visit('app', 'ann', second.tabs);
  expect(await call(next, 'status')).toMatchObject({ isDurable: false });
  await urlOf(await visit('app', 'bob'), ref);
  await poll(next, 'stored').toBe(0);
});

it('evicts the cache for a write on a device without space', async () => {
  await using profile = await temporaryFolder();
  await using small = await PersistentBrowser.start(profile.path);
  await setQuota(small, 5_000_000);
  const page = await visit('app', 'ann', small.tabs);
  await call(page, 'send', 1_000_000);
  await call(page, 'flush');
  await call(page, 'fillUp');
  expect(await call(page, 'stored')).toBe(2);
  await call(page, 'write', 200_000);
  expect(await call(page, 'stored')).toBe(0);
});

it('uploads beside a session of 2050c415, and erases what its sign-out has left', async () => {
  await using others = await patientContext(browser);
  const earlier = await visit('earlier');
  await poll(earlier, 'status').toMatchObject({ connection: 'online' });
  const page = await context.newPage();
  const sockets: WebSocket[] = [];
  page.on('websocket', (socket) => sockets.push(socket));
  await page.goto(`${site.origin}/app/`);
  // A newer tab takes the lead, and leaves it to the earlier one only after its own login has failed.
  expiredTokens.add('ann.late');
  await call(page, 'setToken', 'ann.late');
  const leadsAgain = earlier.waitForEvent('websocket');
  await call(page, 'open', 'ann', link.url, roomName);
  await leadsAgain;
  await poll(page, 'status').toMatchObject({ connection: 'online' });
  expiredTokens.delete('ann.late');
  const ref = await call(page, 'send', 'beside');
  await urlOf(await visit('app', 'bob', others), ref);
  expect(sockets.filter((socket) => !socket.isClosed())).toEqual([]);
  expect(await call(page, 'errors')).toEqual(['Unauthenticated']);
  await page.close();
  expect(await call(earlier, 'signOut')).toEqual({ isErased: true });
  expect(await call(earlier, 'stored')).toBe(2);
  const next = await visit('app', 'bob');
  await expect
    .poll(() => next.evaluate('indexedDB.databases().then(JSON.stringify)'))
    .not.toContain('odradek.files');
});

it('plays and seeks a stream of 24 MB across the end of its token', async () => {
  const room = broker.room(roomName);
  const photo = await room.attach(silentWav(3_000), { name: 'long.wav', type: 'audio/wav' });
  await room.publish('messages', { value: { photo } });
  const page = await visit('app', 'dan');
  const playsBehind = (second: number, fields = {}) =>
    poll(page, 'player').toMatchObject({
      ...fields,
      paused: false,
      currentTime: expect.toSatisfy((time) => time > second),
    });
  await call(page, 'play', photo);
  await playsBehind(0);
  const first = await urlOf(page, photo);
  await call(page, 'setPlayer', { currentTime: 1_000, playbackRate: 2 });
  await playsBehind(1_000, { src: first });

  await call(page, 'setToken', 'dan.2');
  expiredTokens.add('dan');
  expect((await fetch(first, { method: 'HEAD' })).status).toBe(401);
  await call(page, 'setPlayer', { currentTime: 2_500 });
  await playsBehind(2_500, { playbackRate: 2, readyState: 4 });
  const second = await urlOf(page, photo);
  expect(second).not.toBe(first);

  await call(page, 'keep', photo);
  await expect.poll(() => urlOf(page, photo)).toMatch(/^blob:/);
  await playsBehind(2_500, { src: second });
  await call(page, 'pause');
  await call(page, 'setPlayer', { currentTime: 500 });
  const src = await urlOf(page, photo);
  await poll(page, 'player').toMatchObject({ src, currentTime: 500, paused: true, readyState: 4 });
  await call(page, 'signOut');
  await poll(page, 'player').toMatchObject({ src: '', readyState: 0 });
});

it('sends no request of files to another app that has borrowed the storage', async () => {
  await using otherSite = await serveSite(new Map());
  await using other = await startBroker({ app, port: 0 });
  other.attach(otherSite.server);
  await using router = await serveSite(new Map());
  const strays: string[] = [];
  let isOtherUp = false;
  for (const event of ['request', 'upgrade'])
    router.server
      .removeAllListeners(event)
      .on(event, (request: IncomingMessage, ...rest: unknown[]) => {
        if (!request.url!.includes('shop=2')) return site.server.emit(event, request, ...rest);
        if (request.url!.includes('/files/')) strays.push(request.url!);
        return isOtherUp
          ? otherSite.server.emit(event, request, ...rest)
          : request.socket.destroy();
      });
  link.serverPort = Number(new URL(router.origin).port);
  link.url += '?shop=1';
  await poll(await visit('plain'), 'status').toMatchObject({ connection: 'online' });
  link.url = link.url.replace('shop=1', 'shop=2');
  const borrower = await visit('app');
  const ref = await call<FileRef>(borrower, 'send', 'private');
  await poll(borrower, 'show', { ...ref, size: 1 }).toMatchObject({
    error: { message: expect.stringContaining('may lead to another app') },
  });
  isOtherUp = true;
  await call(borrower, 'resume');
  await poll(borrower, 'errors').toContain('OtherApp');
  expect(strays).toEqual([]);
  await context.close();
});

it('keeps a draft from another url until a server answers there, and then refuses it', async () => {
  const { url } = link;
  link.url = `${url}s`;
  const first = await visit('app');
  await call(first, 'attach', 'draft');
  await first.close();
  link.url = `${url}ss`;
  const unanswered = await visit('app');
  await poll(unanswered, 'status').toMatchObject({ isDurable: false });
  await unanswered.close();
  link.url = url;
  const corrected = await visit('app');
  await poll(corrected, 'uploads').toMatchObject([{ state: 'failed' }]);
  expect(await call(corrected, 'errors')).toEqual(['OtherApp']);
});

it("neither sends nor loses a file while the cookie is another user's", async () => {
  const logIn = (value: string) => context.addCookies([{ name: 'user', value, url: site.origin }]);
  await logIn('ann');
  const page = await visit('app');
  await poll(page, 'status').toMatchObject({ connection: 'online' });
  await logIn('bob');
  const answered = page.waitForResponse((response) => response.url().includes('/files/'));
  const ref = await call(page, 'send', 'of ann');
  expect((await answered).status()).toBe(401);
  await poll(page, 'uploads').toMatchObject([{ state: 'draft' }]);
  expect(link.requests.join()).not.toContain('uploads');
  await logIn('ann');
  await urlOf(page, ref);
});
