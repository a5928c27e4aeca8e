/** Tests the rooms of `openBus` and `connect` in real tabs, against a room server that is mounted in the page's site. */
import { createServer, connect as dial, type Socket } from 'node:net';
import type { Page, WebSocket } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, refuse } from '../../packages/rooms/src/entry.ts';
import type { TabBusSnapshot } from '../../packages/web/src/bus/index.ts';
import { serveSite } from '../page/page.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { listening, messages, siteOf, type Site } from './hosting/team-site.ts';

/** With "deaf" in its address, the page does not learn that it is frozen, as in browsers that do not tell. */
const code = `
  import { BusNetwork, openBus } from '@odradek/web/bus';
  import { connect } from '../../packages/web/src/entries/index.ts';
  if (location.hash.includes('deaf'))
    for (const type of ['freeze', 'resume'])
      addEventListener(type, (event) => event.stopImmediatePropagation(), { capture: true });
    const { transaction } = IDBDatabase.prototype;
  globalThis.openTransactions = 0;
  IDBDatabase.prototype.transaction = function (...values) {
    const begun = transaction.apply(this, values);
    openTransactions++;
    for (const end of ['complete', 'abort']) begun.addEventListener(end, () => openTransactions--);
    return begun;
  };
  const network = new BusNetwork();
  const errors = [];
  const failure = (work) => work().then(() => {}, ({ name, errorName, message }) => errorName ?? name + ': ' + message);
  let bus, room, chat;
  globalThis.tab = {
    async open(name, { isCut, isOnline, ...options }) {
      if (isCut) network.cut('server');
      const onError = (error) => errors.push(error.errorName);
      bus = isOnline
        ? await connect({ brokers: '/bus', ...options })
        : await openBus({ name, upstream: '/bus', network, onError, ...options });
      if (options.upstream === undefined && 'upstream' in options && !options.rooms) return;
      room = bus.room('team/' + name);
      (chat = room.timeline('messages')).subscribe(() => {});
    },
    connect: async (brokers) => ('room' in (await connect({ brokers })) ? 'rooms' : 'brokers'),
    network: (change) => network[change]('server'),
    publish: (value) => failure(() => room.publish('messages', { value })),
    shown: () => chat.getSnapshot().messages.map((it) => it.value + (it.isPending ? '?' : '')).join(),
    isReady: () => chat.getSnapshot().isReady,
    roomState: () => room.getSnapshot().state,
    status: () => bus.getSnapshot(),
    errors: () => errors,
    flush: () => bus.flush(),
    call: (name, ...values) => failure(async () => bus[name](...values)),
    async stored(name) {
      const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const all = (await indexedDB.databases()).filter((it) => it.name.startsWith('odradek.rooms/' + name));
      let text = all.length === 0 ? undefined : '';
      for (const each of all) {
        const database = await done(indexedDB.open(each.name));
        const values = await done(database.transaction('tables').objectStore('tables').getAll());
        database.close();
        text += JSON.stringify(values, (_, it) => (it instanceof Uint8Array ? new TextDecoder().decode(it) : it));
      }
      return text;
    },
  };
`;

declare const tab: {
  open(name: string, options: object): Promise<void>;
  connect(brokers: string): Promise<string>;
  network(change: 'cut' | 'mend'): void;
  publish(value: string): Promise<string | undefined>;
  shown(): string;
  isReady(): boolean;
  roomState(): string;
  status(): TabBusSnapshot;
  errors(): readonly string[];
  flush(): Promise<void>;
  call(name: string, ...values: unknown[]): Promise<string | undefined>;
  stored(name: string): Promise<string | undefined>;
};

const banned = new Set<string>();
const app = defineApp({
  topics: [messages],
  origins: ['http://127.0.0.1:*'],
  authenticate(request) {
    const id = /user=(\w+)/.exec(request.headers.get('cookie') ?? '')?.[1];
    return id === undefined ? undefined : { id };
  },
  rooms: {
    'team/:id': {
      read: (_, { id }) => !banned.has(id) || refuse('not a member'),
      write: { messages: (_, { value }) => value !== 'rude' || refuse('be kind') },
    },
  },
});

const stack: AsyncDisposable[] = [];
const used = <T extends AsyncDisposable>(it: T): T => (stack.unshift(it), it);
let broker: Awaited<ReturnType<typeof startBroker>>;
let site: Site;
let browser: PersistentBrowser;
let name: string;
let count = 0;
let pages: Page[] = [];
let sockets: { page: Page; socket: WebSocket; sent: string[] }[];
let uncaught: string[];

beforeAll(async () => {
  const files = used(await serveSite({ code }));
  broker = used(await startBroker({ app, port: 0 }));
  site = used(
    await siteOf(broker, async ({ url }, response) => {
      const file = await fetch(files.origin + url);
      response.writeHead(file.status, { 'content-type': file.headers.get('content-type')! });
      response.end(Buffer.from(await file.arrayBuffer()));
    }),
  );
  browser = await PersistentBrowser.start(used(await temporaryFolder()).path);
});
afterAll(async () => {
  await browser.kill();
  for (const each of stack) await each[Symbol.asyncDispose]();
});
beforeEach(async () => {
  count += 1;
  [name, pages, sockets, uncaught] = [`app${count}`, [], [], []];
  await signIn('ann');
});
afterEach(async () => {
  for (const page of pages) await page.close();
  expect(uncaught).toEqual([]);
});

const signIn = (value: string): Promise<void> =>
  browser.tabs.addCookies([{ name: 'user', value, url: `http://${site.host}` }]);

async function start(page: Page, options: object): Promise<void> {
  await page.waitForFunction(() => 'tab' in globalThis);
  await page.evaluate(([id, given]) => tab.open(id, given), [name, options] as const);
}

async function open(options: object = { user: 'ann' }, hash = ''): Promise<Page> {
  const page = await browser.tabs.newPage();
  pages.push(page);
  page.on('pageerror', (error) => uncaught.push(String(error)));
  page.on('websocket', (socket) => {
    const sent: string[] = [];
    sockets.push({ page, socket, sent });
    socket.on('framesent', ({ payload }) =>
      sent.push(...Array.from(`${payload}`.matchAll(/"type":"(\w+)"/g), ([, type]) => type!)),
    );
  });
  await page.goto(`http://${site.host}/#${hash}`);
  await start(page, options);
  return page;
}

const publish = (page: Page, value: string) => page.evaluate((it) => tab.publish(it), value);
const shown = (page: Page) => page.evaluate(() => tab.shown());
const status = (page: Page) => page.evaluate(() => tab.status());
const stored = (page: Page) => page.evaluate((it) => tab.stored(it), name);
const call = (page: Page, ...values: [string, ...unknown[]]) =>
  page.evaluate((it) => tab.call(...it), values);
const shows = (page: Page, text: string) => until(async () => (await shown(page)) === text);
const onServer = async (): Promise<string> =>
  (await broker.room(`team/${name}`).read(messages)).map(({ value }) => value).join();

it('serves two tabs with one socket, which carries only heartbeats while they are idle', async () => {
  const [first, second] = [await open(), await open()];
  await publish(first, 'a');
  await publish(second, 'b');
  for (const page of pages) await shows(page, 'a,b');
  await second.evaluate(() => tab.flush());
  expect(await status(second)).toMatchObject({
    outbox: { pending: 0 },
    rooms: { connection: 'online', user: { id: 'ann' } },
  });
  expect(await call(first, 'publish', 'messages', { value: 1 })).toMatch(/RangeError.*bus\.room/);
  expect(await call(first, 'mirror', ['messages'])).toMatch(/RangeError.*bus\.room/);

  const { sent } = sockets[0]!;
  const before = sent.length;
  await broker.room(`team/${name}`).publish(messages, { value: 'c' });
  await shows(second, 'a,b,c');
  // The page asks for a sign of life when the browser reports a change of the network.
  await first.evaluate(`dispatchEvent(new Event('online'))`);
  await until(() => sent.length > before);
  expect(sent.slice(before).filter((type) => !/^p[io]ng$/.test(type))).toEqual([]);
  expect(sockets).toHaveLength(1);
});

it('keeps the copy and the writes offline, across a reload and a killed leader, and sends each once', async () => {
  const offline = { user: 'ann', isCut: true };
  const first = await open();
  await publish(first, 'a');
  await until(async () => (await stored(first))!.includes('"author":"ann"'));
  await first.evaluate(() => tab.network('cut'));
  await publish(first, 'b');
  await first.reload();
  await start(first, offline);
  await until(() => first.evaluate(() => tab.isReady()));
  expect(await shown(first)).toBe('a,b?');

  const second = await open(offline);
  await publish(second, 'c');
  await shows(first, 'a,b?,c?');
  expect((await status(second)).outbox).toMatchObject({ pending: 2 });
  await first.evaluate(() => tab.network('mend'));
  await until(() => sockets.at(-1)!.sent.filter((type) => type === 'write').length === 2);
  const devtools = await browser.tabs.newCDPSession(first);
  await Promise.race([first.waitForEvent('crash'), devtools.send('Page.crash').catch(() => {})]);
  await publish(second, 'd');
  await second.evaluate(() => (tab.network('mend'), tab.flush()));
  await shows(second, 'a,b,c,d');
  expect(await onServer()).toBe('a,b,c,d');
});

it.each(['told', 'deaf'])(
  'goes on while the leader is frozen (%s), and serves it later',
  async (how) => {
    const [first, second] = [await open({ user: 'ann' }, how), await open()];
    await publish(first, 'a');
    await shows(second, 'a');
    await until(async () => (await stored(first))!.includes('"author":"ann"'));
    await second.bringToFront();
    const devtools = await browser.tabs.newCDPSession(first);
    // A tab that is frozen unawares within a transaction locks the database for all.
    await until(async () => {
      await devtools.send('Page.setWebLifecycleState', { state: 'frozen' });
      const { result } = await devtools.send('Runtime.evaluate', {
        expression: 'openTransactions',
      });
      if (how === 'told' || result.value === 0) return true;
      await devtools.send('Page.setWebLifecycleState', { state: 'active' });
      return false;
    });
    expect(await publish(second, 'b')).toBeUndefined();

    await shows(second, 'a,b');
    await devtools.send('Page.setWebLifecycleState', { state: 'active' });
    await publish(first, 'c');
    for (const page of pages) await shows(page, 'a,b,c');
    expect(await onServer()).toBe('a,b,c');
    expect(sockets.at(-1)!.page).toBe(second);
    await until(() => sockets.filter(({ socket }) => !socket.isClosed()).length === 1);
  },
);

it('deletes the copy when the right to read ends', async () => {
  const page = await open();
  await publish(page, 'secret');
  await until(async () => (await stored(page))!.includes('"author":"ann"'));
  banned.add(name);
  await broker.recheck({ user: 'ann' });
  await shows(page, '');
  expect(await page.evaluate(() => tab.roomState())).toBe('denied');
  await until(async () => !(await stored(page))!.includes('secret'));
});

it('counts the unsent writes at a sign-out, also in a tab without rooms, and then erases them', async () => {
  const first = await open();
  await publish(first, 'rude');
  await until(async () => (await status(first)).outbox!.refused === 1);
  await first.evaluate(() => tab.network('cut'));
  await publish(first, 'a');
  const plain = await open({ user: 'ann', upstream: undefined });
  for (const page of pages)
    expect(await call(page, 'signOut')).toMatch(/UnsentRecords.*1 pending, 1 refused/);
  expect(await call(plain, 'signOut', { discardUnsent: 2 })).toBeUndefined();
  await until(async () => (await status(first)).closed === 'signedOut');
  expect(await shown(first)).toBe('');
  expect(await publish(first, 'b')).toMatch(/ClientClosed/);
  await until(async () => (await stored(first)) === undefined);
});

it('learns the user from the server, and closes when the cookie is of another', async () => {
  const page = await open({});
  await until(async () => (await status(page)).rooms!.connection === 'online');
  await page.evaluate(() => tab.network('cut'));
  await publish(page, 'of ann');
  await signIn('bob');
  await page.evaluate(() => tab.network('mend'));
  await until(async () => (await status(page)).closed === 'otherUser');
  expect(await shown(page)).toBe('');

  await start(page, {});
  await publish(page, 'of bob');
  await shows(page, 'of bob');
  expect((await status(page)).user).toBe('bob');
  await signIn('ann');
  await page.reload();
  await start(page, { user: 'ann' });
  await shows(page, 'of bob,of ann');
  const records = await broker.room(`team/${name}`).read(messages);
  expect(records.map(({ author }) => author)).toEqual(['bob', 'ann']);
});

it('reports a storage that was cleared, and goes on with an empty one', async () => {
  const page = await open({ user: 'ann', isCut: true });
  await publish(page, 'lost');
  const devtools = await browser.tabs.newCDPSession(page);
  const origin = `http://${site.host}`;
  await devtools.send('Storage.clearDataForOrigin', { origin, storageTypes: 'indexeddb' });
  await until(async () => /cleared, with 1 unsent/.test((await status(page)).problems.join()));
  expect(await page.evaluate(() => tab.errors())).toEqual(['StorageCleared']);
  await page.evaluate(() => tab.network('mend'));
  await publish(page, 'a');
  await shows(page, 'a');
});

it('rejects a write for which the quota has no space, and stores the next one', async () => {
  // The browser caches the free space, so the quota is set for an origin that it has not seen.
  const origin = `http://${site.host.replace('127.0.0.1', 'localhost')}`;
  const page = await browser.tabs.newPage();
  pages.push(page);
  const devtools = await browser.tabs.newCDPSession(page);
  await devtools.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 5_000_000 });
  await page.goto(origin);
  await start(page, { user: 'ann', isCut: true, storage: 'indexeddb' });
  const full = await page.evaluate(() =>
    tab.publish(Array.from({ length: 600_000 }, Math.random).join()),
  );
  await publish(page, 'a');
  expect([full, (await shown(page)).slice(0, 10)]).toEqual(['StorageFailed', 'a?']);
});

it('has the same calls with `connect`, which stores nothing', async () => {
  const page = await open({ isOnline: true });
  await publish(page, 'a');
  await shows(page, 'a');
  expect(await stored(page)).toBeUndefined();

  // A proxy may serve a Kafka listener under any path.
  const kafka = await startInProcess({ memory: true });
  const proxy = createServer((socket) =>
    socket.once('data', (request) => {
      const upstream = dial(kafka.addresses.http!);
      upstream.write(String(request).replace('/events', '/kafka'));
      for (const end of [socket, upstream])
        end.on('error', () => {}).on('close', () => [socket, upstream].map((it) => it.destroy()));
      socket.pipe(upstream).pipe(socket);
    }),
  );
  used({ [Symbol.asyncDispose]: () => (proxy.close(), kafka.dispose()) });
  const addresses = [`ws://${await listening(proxy)}/events`, site.url];
  const kinds = await page.evaluate((all) => Promise.all(all.map(tab.connect)), addresses);
  expect(kinds).toEqual(['brokers', 'rooms']);
});

it('uses HTTP while WebSockets hang, also to another origin, and then a WebSocket again', async () => {
  await using other = await siteOf(broker);
  const emit = other.server.emit.bind(other.server) as (...values: unknown[]) => boolean;
  let hanging: Socket[] | undefined = [];
  other.server.emit = (...values: unknown[]) =>
    values[0] === 'upgrade' && hanging ? hanging.push(values[2] as Socket) > 0 : emit(...values);
  const page = await open({ user: 'ann', upstream: undefined, rooms: other.url });
  const uses = (transport: string) =>
    until(async () => (await status(page)).rooms?.transport === transport);
  await uses('http');
  await publish(page, 'a');
  await shows(page, 'a');

  for (const socket of hanging) socket.destroy();
  hanging = undefined;
  await page.evaluate(() => tab.network('cut'));
  await publish(page, 'b');
  await page.evaluate(() => tab.network('mend'));
  await uses('websocket');
  await shows(page, 'a,b');
  expect(await onServer()).toBe('a,b');
});

it.each([{ user: 'ann' }, { isOnline: true }])(
  'opens no WebSocket if HTTP is forced: %o',
  async (options) => {
    const page = await open({ ...options, transport: 'http' });
    await publish(page, 'a');
    await shows(page, 'a');
    expect(sockets).toEqual([]);
  },
);
