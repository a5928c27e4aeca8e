/**
 * Tests several users of one browser, in real tabs and with a server that requires a login: records wait for the user
 * who wrote them, no user sees the data of another, and a sign-out deletes it.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect, type Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { SignJWT, exportJWK, generateKeyPair, type CryptoKey } from 'jose';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { storages } from '../support/storages.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { serveSite, type ServedSite } from './page.ts';

/** `localStorage.token` stands for the session cookie, which all tabs share. Without it the page is offline. */
const code = `
  import { Bus } from '@odradek/client';
  import { view } from '@odradek/state';
  import { BusNetwork, openBus } from '@odradek/web/bus';
  const network = new BusNetwork();
  const credentials = async () => {
    const token = sessionStorage.token ?? localStorage.token;
    if (token === undefined) throw new Error('offline');
    return token;
  };
  const outcome = (work) => work.catch(({ name, message, ...more }) => ({ error: name, message, ...more }));
  const request = (it) => new Promise((resolve) => (it.onsuccess = () => resolve(it.result)));
  let bus;
  let closing;
  let counter;
  globalThis.tab = {
    setToken(token, isOwn) {
      const place = isOwn ? sessionStorage : localStorage;
      if (token === undefined) delete place.token;
      else place.token = token;
    },
    open: (options) => outcome((async () => {
      bus = await openBus({ network, ...options, ...(options.upstream && { credentials }) });
      bus.subscribe(() => {
        const { closed } = bus.getSnapshot();
        if (closed !== undefined) closing ??= { closed, isClosed: bus.cluster.isClosed };
      });
      return { storageName: bus.storageName };
    })()),
    close: () => bus.close(),
    status: () => bus.getSnapshot(),
    closing: () => closing,
    network: (change) => network[change]('server'),
    send: (topic, value) => outcome(bus.send(topic, { value })),
    publish: async (topic, value) => void (await bus.publish(topic, { value })),
    flush: () => bus.flush(),
    refused: async () => (await bus.outbox.refused()).length,
    topics: async () =>
      (await bus.admin.listTopics()).map(({ name }) => name).filter((it) => !it.startsWith('odradek.')),
    askServer: () => outcome(new Bus(bus.server).admin.listTopics()),
    async read(topic, count) {
      const values = [];
      for await (const { value } of bus.consume(topic, { from: 'earliest' }))
        if (values.push(value) === count) break;
      return values;
    },
    signOut: (options) => outcome(bus.signOut(options)),
    /** A view stores its snapshot after 1000 events. It stays open. */
    async count(events) {
      await Promise.all(Array.from({ length: events }, () => bus.send('clicks', { value: 1 })));
      counter = view({ bus, topic: 'clicks', initial: 0, reduce: (sum) => sum + 1 });
      const seen = [];
      counter.subscribe(() => seen.push(counter.getSnapshot()));
      await counter.ready;
      return Math.max(0, ...seen);
    },
    counted: () => counter.getSnapshot(),
    /** Leaves the database open, as a view does. */
    async storeSnapshot() {
      const opening = indexedDB.open('odradek.state/' + bus.storageName);
      opening.onupgradeneeded = () => opening.result.createObjectStore('parts').put('private', 1);
      const database = await request(opening);
      database.onversionchange = () => database.close();
    },
    async stored(name) {
      const names = (await indexedDB.databases()).map((it) => it.name);
      for await (const each of (await navigator.storage.getDirectory()).keys()) names.push(each);
      return names.filter((it) => it.includes(name));
    },
    deleteDatabases: async () =>
      Promise.all((await indexedDB.databases()).map(({ name }) => request(indexedDB.deleteDatabase(name)))),
    /** Deletes the register between the next read of it and the change that follows. */
    deleteRegisterSoon() {
      const { get } = IDBObjectStore.prototype;
      IDBObjectStore.prototype.get = function (key) {
        IDBObjectStore.prototype.get = get;
        indexedDB.deleteDatabase('odradek.users');
        return get.call(this, key);
      };
    },
    failListings(name) {
      const { keys } = FileSystemDirectoryHandle.prototype;
      FileSystemDirectoryHandle.prototype.keys = function () {
        if (this.name === name) throw new DOMException('no listing', 'InvalidStateError');
        return keys.call(this);
      };
    },
    blockDatabases() {
      indexedDB.open = () => { throw new DOMException('no databases', 'SecurityError'); };
    },
    /** The page ends as soon as the bus reports the sign-out. */
    signOutAndHang() {
      bus.subscribe(() => { if (bus.getSnapshot().closed) alert('signed out'); });
      void bus.signOut({ discardUnsent: true });
    },
    /** As in a browser that does not announce it. */
    ignoreFreezing() {
      globalThis.ignoresFreezing = true;
    },
  };
`;
const prelude = `
  for (const type of ['freeze', 'resume'])
    addEventListener(type, (event) => globalThis.ignoresFreezing && event.stopImmediatePropagation(), true);
`;

interface Options {
  readonly name?: string;
  readonly upstream?: string;
  readonly user?: string;
  readonly mirror?: readonly string[];
  readonly storage?: string;
}
interface Tab {
  setToken(token: string | undefined, isOwn?: boolean): void;
  open(options: Options): Promise<{ readonly storageName?: string; readonly message?: string }>;
  close(): Promise<void>;
  status(): {
    readonly user?: string;
    readonly closed?: string;
    readonly problems: readonly string[];
    readonly outbox?: { readonly pending: number };
  };
  closing(): unknown;
  network(change: 'cut' | 'mend'): void;
  send(topic: string, value: string): Promise<unknown>;
  publish(topic: string, value: string): Promise<void>;
  flush(): Promise<void>;
  refused(): Promise<number>;
  topics(): Promise<readonly string[]>;
  askServer(): Promise<unknown>;
  read(topic: string, count: number): Promise<readonly string[]>;
  signOut(options?: { readonly discardUnsent: number | boolean }): Promise<unknown>;
  count(events: number): Promise<number>;
  counted(): number;
  storeSnapshot(): Promise<void>;
  stored(name: string): Promise<readonly string[]>;
  deleteDatabases(): Promise<unknown>;
  deleteRegisterSoon(): void;
  failListings(name: string): void;
  blockDatabases(): void;
  signOutAndHang(): void;
  ignoreFreezing(): void;
}
type RemoteTab = { readonly page: Page } & {
  [Name in keyof Tab]: (...args: Parameters<Tab[Name]>) => Promise<Awaited<ReturnType<Tab[Name]>>>;
};

let folder: TemporaryFolder;
let site: ServedSite;
let broker: InProcessBroker;
let server: Bus;
let browser: PersistentBrowser;
let key: CryptoKey;
let upstream: string;
/** The name of the bus, and of the topic on the server. */
let name: string;
let tests = 0;
const pages: Page[] = [];
const errors: string[] = [];

beforeAll(async () => {
  folder = await temporaryFolder();
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  key = privateKey;
  const jwks = join(folder.path, 'jwks.json');
  await writeFile(jwks, JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid: '1' }] }));
  site = await serveSite({ code }, { prelude: () => prelude });
  broker = await startInProcess({
    memory: true,
    config: {
      listeners: 'SASL_WS://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
      'sasl.oauthbearer.expected.audience': 'odradek',
    },
  });
  upstream = `ws://127.0.0.1:${broker.addresses.http!.port}`;
  server = await connect({ host: createClientHost(), brokers: broker.bootstrap });
  await server.admin.createTopic({ name: 'tiny', configs: { 'max.message.bytes': '100' } });
  browser = await PersistentBrowser.start(join(folder.path, 'profile'));
});
beforeEach(async () => {
  name = `app-${++tests}-`;
  await server.admin.createTopic({ name, partitions: 1 });
});
afterEach(async () => {
  await Promise.all(pages.splice(0).map((page) => page.close()));
  expect(errors.splice(0)).toEqual([]);
});
afterAll(async () => {
  await browser?.kill();
  await server?.close();
  await broker?.dispose();
  await site?.[Symbol.asyncDispose]();
  await folder?.[Symbol.asyncDispose]();
});

const tokenOf = (user: string, lifetimeS = 600): Promise<string> =>
  new SignJWT({ sub: user, aud: 'odradek' })
    .setProtectedHeader({ alg: 'ES256', kid: '1' })
    .setIssuedAt()
    .setExpirationTime(`${lifetimeS}s`)
    .sign(key);

async function newTab(): Promise<RemoteTab> {
  const page = await browser.tabs.newPage();
  pages.push(page);
  page.on('pageerror', (error) => errors.push(String(error)));
  await page.goto(site.origin);
  await page.waitForFunction(() => 'tab' in globalThis, undefined, { polling: 20 });
  const call =
    (method: string) =>
    (...args: unknown[]) =>
      page.evaluate(([it, given]) => Reflect.get(globalThis, 'tab')[it](...given) as unknown, [
        method,
        args,
      ] as const);
  return new Proxy({ page } as RemoteTab, {
    get: (_, method: string) =>
      method === 'page' ? page : method === 'then' ? undefined : call(method),
  });
}

/** Opens a tab after this user has signed in to the application. Without a user the page is offline. */
async function tabOf(login: string | undefined, options: Options = {}): Promise<RemoteTab> {
  const tab = await newTab();
  await tab.setToken(login && (await tokenOf(login)));
  expect(await tab.open({ name, upstream, ...options })).toHaveProperty('storageName');
  return tab;
}

async function onServer(): Promise<readonly unknown[]> {
  await server.send(name, { value: 'end' });
  const values: unknown[] = [];
  for await (const { value } of server.consume(name, { from: 'earliest' })) {
    if (value === 'end') break;
    values.push(value);
  }
  return values;
}

/** Returns a function that lets the tab continue. */
async function freeze({ page }: RemoteTab): Promise<() => Promise<unknown>> {
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('Page.setWebLifecycleState', { state: 'frozen' });
  return () => devtools.send('Page.setWebLifecycleState', { state: 'active' });
}

const expectClosed = (tab: RemoteTab, closed: string) =>
  expect.poll(() => tab.closing()).toEqual({ closed, isClosed: true });

describe('a bus that learns its user from the tokens', () => {
  it('keeps records, copies and refused records for their user, and sends the records once when that user returns', async () => {
    const alice = await tabOf('alice', { mirror: [name] });
    await alice.publish(name, 'alice online');
    await alice.publish('tiny', 'x'.repeat(200));
    await alice.flush();
    await alice.read(name, 1);
    await alice.network('cut');
    await alice.publish(name, 'alice offline');
    await alice.page.close();

    const bob = await tabOf('bob');
    expect(await bob.status()).toMatchObject({ user: 'bob', outbox: { pending: 0, refused: 0 } });
    expect([await bob.topics(), await bob.refused()]).toEqual([[], 0]);
    await bob.publish(name, 'bob');
    await bob.flush();
    await bob.page.close();
    const offline = await tabOf(undefined);
    expect(await offline.status()).toMatchObject({ user: 'bob', outbox: { sent: 1 } });

    const back = await tabOf('alice');
    await expectClosed(offline, 'otherUser');
    await back.flush();
    expect([await back.topics(), await back.refused()]).toEqual([[name], 1]);
    expect(await onServer()).toEqual(['alice online', 'bob', 'alice offline']);
  });

  it('closes an open tab when the next user opens a bus, also one of another name', async () => {
    const alice = await tabOf('alice', { name: `${name}alice` });
    await expect.poll(async () => (await alice.status()).user).toBe('alice');
    await alice.network('cut');
    await alice.publish(name, 'alice offline');
    const reading = alice.read('local', 1);
    const bob = await tabOf('bob', { name: `${name}bob` });
    await expectClosed(alice, 'otherUser');
    expect(await reading).toEqual([]);
    expect(await alice.status()).toMatchObject({ user: 'alice', outbox: { pending: 1 } });
    await alice.network('mend');
    expect(await alice.askServer()).toMatchObject({ error: 'ClientClosed' });
    expect(await alice.send('local', 'more')).toMatchObject({ error: 'ClientClosed' });
    expect(await alice.signOut({ discardUnsent: true })).toMatchObject({ error: 'ClientClosed' });
    await alice.close();
    await bob.publish(name, 'bob');
    await bob.flush();

    await (await tabOf('alice', { name: `${name}alice` })).flush();
    expect(await onServer()).toEqual(['bob', 'alice offline']);
  });

  it('does not let the sender connect with the token of the next user, and opens again for that user', async () => {
    const tab = await tabOf('alice');
    await expect.poll(async () => (await tab.status()).user).toBe('alice');
    await tab.network('cut');
    await tab.publish(name, 'alice offline');
    await tab.setToken(await tokenOf('bob'));
    await tab.network('mend');
    await expectClosed(tab, 'otherUser');
    await tab.open({ name, upstream });
    await tab.publish(name, 'bob');
    await tab.flush();
    expect(await onServer()).toEqual(['bob']);
  });

  it.each(['the mirror', 'bus.server'])(
    'notices the next user when %s logs in again',
    async (part) => {
      const tab = await newTab();
      await tab.setToken(await tokenOf('alice', 3));
      await tab.open({ name, upstream, ...(part === 'the mirror' && { mirror: [name] }) });
      await server.send(name, { value: 'for alice' });
      const use = () => (part === 'the mirror' ? tab.read(name, 1) : tab.askServer());
      // On a busy machine the short token can expire before it is used.
      const renewing = setInterval(() => void tokenOf('alice', 3).then(tab.setToken), 1_000);
      await expect.poll(use).toBeInstanceOf(Array);
      clearInterval(renewing);
      await tab.setToken(await tokenOf('bob'), true);
      // An idle connection has no reason to log in again.
      const isClosed = async (): Promise<boolean> => {
        if (part === 'bus.server') await tab.askServer();
        return (await tab.closing()) !== undefined;
      };
      await expect.poll(isClosed).toBe(true);
      await expectClosed(tab, 'otherUser');
    },
  );

  it('leaves tabs open that have a login each', async () => {
    const tabs = { alice: await newTab(), bob: await newTab() };
    for (const [user, tab] of Object.entries(tabs)) {
      await tab.setToken(await tokenOf(user), true);
      await tab.open({ name, upstream });
    }
    for (const [user, tab] of Object.entries(tabs)) {
      await tab.publish(name, user);
      await tab.flush();
    }
    for (const [user, tab] of Object.entries(tabs))
      expect(await tab.status()).toMatchObject({ user, closed: undefined, outbox: { sent: 1 } });
  });
});

describe('a bus with the option `user`', () => {
  it('keeps users apart offline, and gives the first one what was stored before', async () => {
    const before = await tabOf(undefined);
    await before.publish(name, 'before users');
    await before.page.close();
    const alice = await tabOf(undefined, { user: 'alice' });
    expect(await alice.status()).toMatchObject({ user: 'alice', outbox: { pending: 1 } });
    await alice.send('diary', 'private');

    const bob = await tabOf(undefined, { user: 'bob' });
    await expectClosed(alice, 'otherUser');
    expect(await bob.status()).toMatchObject({ user: 'bob', outbox: { pending: 0 } });
    expect(await bob.topics()).toEqual([]);
    await bob.close();
    expect(await bob.open({ name, upstream })).toMatchObject({ message: 'offline' });

    await bob.setToken(await tokenOf('bob'));
    // The token arrives while the bus opens, or a moment later.
    const { message } = await bob.open({ name, upstream, user: 'alice' });
    await expect
      .poll(async () => message ?? (await bob.status()).problems.join())
      .toMatch(/for the user "alice".*token of "bob"/);
    await server.send(name, { value: 'nothing so far' });
    const back = await tabOf('alice', { user: 'alice' });
    await back.flush();
    expect(await back.read('diary', 1)).toEqual(['private']);
    expect(await onServer()).toEqual(['nothing so far', 'before users']);
  });

  it('empties the views of the first user, and does not load their snapshots for the next', async () => {
    const [alice, bob] = [await newTab(), await newTab()];
    await alice.open({ name, user: 'alice' });
    expect(await alice.count(1_000)).toBe(1_000);
    await bob.open({ name, user: 'bob' });
    await expectClosed(alice, 'otherUser');
    expect([await alice.counted(), await bob.count(1)]).toEqual([0, 1]);
  });

  it('keeps users apart after the application has deleted its IndexedDB databases', async () => {
    const tab = await newTab();
    const openAs = (user: string) => tab.open({ name, user, storage: 'opfs' });
    for (const user of ['alice', 'bob']) {
      await openAs(user);
      await tab.send(`of-${user}`, 'private');
      await tab.close();
    }
    await tab.deleteDatabases();
    for (const [user, topics] of Object.entries({ carol: [], bob: ['of-bob'] })) {
      await openAs(user);
      expect(await tab.topics()).toEqual(topics);
      await tab.close();
    }
  });

  it('keeps users apart if the application deletes its databases while the next user opens the bus', async () => {
    const alice = await tabOf(undefined, { user: 'alice', storage: 'opfs' });
    await alice.send('diary', 'private');
    await alice.publish(name, 'alice offline');
    await alice.page.close();
    const bob = await newTab();
    await bob.setToken(await tokenOf('bob'));
    await bob.deleteRegisterSoon();
    await bob.open({ name, upstream, user: 'bob', storage: 'opfs' });
    await bob.flush();
    expect([await bob.topics(), await onServer()]).toEqual([[], []]);
    const back = await tabOf(undefined, { user: 'alice', storage: 'opfs' });
    expect(await back.status()).toMatchObject({ outbox: { pending: 1 } });
  });

  it("opens no user's data without the register, if the marks are unreadable or IndexedDB fails", async () => {
    const alice = await tabOf(undefined, { user: 'alice', storage: 'opfs' });
    await alice.send('diary', 'private');
    await alice.page.close();
    const [bob, guest] = [await newTab(), await newTab()];
    await bob.deleteDatabases();
    await guest.blockDatabases();
    expect(await guest.open({ name, storage: 'opfs' })).toMatchObject({
      message: expect.stringContaining('no databases'),
    });
    await bob.failListings(name);
    expect(await bob.open({ name, user: 'bob', storage: 'opfs' })).toMatchObject({
      message: 'no listing',
    });
  });
});

describe.each(storages)('a sign-out with data in %s', (storage) => {
  const alice = { user: 'alice', storage };

  it('first counts the unsent records of all tabs, then deletes everything, also beside a frozen tab', async () => {
    const frozen = await tabOf('alice', alice);
    await frozen.publish('tiny', 'x'.repeat(200));
    await frozen.flush();
    await frozen.storeSnapshot();
    const tab = await tabOf('alice', alice);
    for (const each of [frozen, tab]) await each.network('cut');
    await frozen.publish(name, 'one');
    const unsent = { error: 'UnsentRecords', refused: 1 };
    expect(await tab.signOut()).toMatchObject({ ...unsent, pending: 1, count: 2 });
    await frozen.publish(name, 'two');
    expect(await tab.signOut({ discardUnsent: 2 })).toMatchObject({ ...unsent, count: 3 });
    expect(await frozen.status()).toMatchObject({ closed: undefined });

    const thaw = await freeze(frozen);
    expect(await tab.signOut({ discardUnsent: 3 })).toEqual({ isErased: true });
    await expectClosed(tab, 'signedOut');
    // The browser keeps the emptied database while the frozen tab has it open.
    expect((await tab.stored(name)).filter((it) => !it.includes('.state/'))).toEqual([]);
    await thaw();
    await expectClosed(frozen, 'signedOut');
    await expect.poll(() => tab.stored(name)).toEqual([]);
    const back = await tabOf('alice', alice);
    expect(await back.status()).toMatchObject({ outbox: { pending: 0, refused: 0 } });
    expect(await onServer()).toEqual([]);
  });

  it('is finished by the next bus of any name if the page ends first, and spares other users', async () => {
    const bob = await tabOf(undefined, { ...alice, user: 'bob' });
    await bob.send('diary', 'of bob');
    await bob.close();
    const tab = await newTab();
    const { storageName } = await tab.open({ name, ...alice });
    await tab.storeSnapshot();
    const hanging = tab.page.waitForEvent('dialog');
    await tab.signOutAndHang();
    await hanging;
    await tab.page.close();
    expect(await bob.stored(storageName!)).toHaveLength(2);

    await bob.open({ name: 'another' });
    await expect.poll(() => bob.stored(storageName!)).toEqual([]);
    await bob.open({ name, ...alice, user: 'bob' });
    expect(await bob.read('diary', 1)).toEqual(['of bob']);
  });
});

it('a sign-out reports files that a stopped tab has open, and that tab deletes them when it continues', async () => {
  const options = { user: 'alice', storage: 'opfs' };
  const stopped = await tabOf('alice', options);
  await stopped.ignoreFreezing();
  const tab = await tabOf('alice', options);
  const thaw = await freeze(stopped);
  expect(await tab.signOut({ discardUnsent: true })).toEqual({ isErased: false });
  expect((await tab.status()).problems.join()).toContain('not deleted yet');
  await thaw();
  await expectClosed(stopped, 'signedOut');
  await expect.poll(() => tab.stored(name)).toEqual([]);
});
