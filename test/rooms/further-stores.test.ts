/** Tests a page that passes `user` only at some of its starts, so that its user gets a second store. */
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { patientContext } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { IMPORTS, INSTALLED, SOURCES, call, startRoomsSite } from '../page/rooms-site.ts';
import type { RoomsSite } from '../page/rooms-site.ts';

const browser = sharedChromium();
let site: RoomsSite;
beforeAll(async () => {
  site = await startRoomsSite({ app: [INSTALLED, SOURCES.app], bus: [INSTALLED, SOURCES.bus] });
});
afterEach(() => {
  site.login.id = 'ann';
  site.setOnline(true);
});
afterAll(() => site[Symbol.asyncDispose]());

const statusOf = (tab: Page) => expect.poll(() => call(tab, 'status'));
const roomDatabasesOf = (tab: Page) =>
  tab.evaluate(`indexedDB.databases().then((all) =>
    all.filter(({ name }) => name.startsWith('odradek.rooms/')).length)`);

describe.each(IMPORTS)('odradek/%s', (entry) => {
  async function open(context: BrowserContext, user: string | undefined, room: string) {
    const tab = await site.visit(context, entry);
    await tab.evaluate(`app.open(${JSON.stringify(user)}, '${room}')`);
    return tab;
  }

  /** Leaves the site offline, with what `write` has made in Ann's second store. */
  async function writeInSecondStore(context: BrowserContext, room: string, write: string) {
    await (await open(context, 'ann', room)).close();
    const guest = await open(context, undefined, room);
    await statusOf(guest).toMatchObject({ connection: 'online' });
    site.setOnline(false);
    await statusOf(guest).toMatchObject({ connection: 'offline' });
    await guest.evaluate(`${write}.then(() => {})`);
    await guest.close();
  }

  it('counts and sends the writes of the second store, and then closes it', async () => {
    const room = `${entry}-sent`;
    await using context = await patientContext(browser);
    await writeInSecondStore(context, room, `app.publish('left')`);
    const tab = await open(context, 'ann', room);
    expect(await call(tab, 'signOut')).toEqual({ name: 'UnsentRecords', count: 1 });
    await statusOf(tab).toMatchObject({ pending: 1 });

    site.setOnline(true);
    await tab.evaluate('app.opened.resume(), app.opened.flush()');
    expect(await site.stored(room)).toBe('left');
    await expect.poll(() => call(tab, 'shown')).toBe('left');
    await expect
      .poll(() =>
        tab.evaluate(`navigator.locks.query().then(({ held }) =>
          held.filter(({ name }) => name.endsWith('/rooms')).map(({ name }) => name))`),
      )
      .toEqual(['odradek/chat/rooms']);
    expect(await call(tab, 'status')).toMatchObject({ pending: 0, problems: [] });

    expect(await roomDatabasesOf(tab)).toBe(2);
    expect(await call(tab, 'signOut')).toEqual({ isErased: true });
    expect([await roomDatabasesOf(tab), await call(tab, 'problems')]).toEqual([0, []]);
  });

  it.each(['online', 'offline'])(
    'checks the kept writes of the second store at a sign-out, or tells that it cannot: %s',
    async (connection) => {
      const room = `${entry}-kept-${connection}`;
      await using context = await patientContext(browser);
      await (await open(context, 'ann', room)).close();
      const guest = await open(context, undefined, room);
      await guest.evaluate(`app.publish('kept').then(() => app.opened.flush())`);
      await guest.close();
      site.setOnline(connection === 'online');
      const tab = await open(context, 'ann', room);
      await statusOf(tab).toMatchObject({ connection });
      const asked: string[] = [];
      tab.on('websocket', (socket) =>
        socket.on('framesent', ({ payload }) => void asked.push(String(payload))),
      );
      const unchecked = connection === 'online' ? undefined : 1;
      expect(await call(tab, 'signOut')).toEqual({ isErased: true, unchecked });
      if (connection === 'online') await expect.poll(() => asked.join()).toContain('"verify"');
    },
  );

  it('hands a refused write of the second store to `onRefused`, at each start until it is discarded', async () => {
    const room = `${entry}-refused`;
    await using context = await patientContext(browser);
    await writeInSecondStore(context, room, `app.room.publish('unknown', { value: 'left' })`);
    site.setOnline(true);
    for (const isDiscarded of [false, true]) {
      const tab = await open(context, 'ann', room);
      const value = await tab.evaluate(`new Promise((resolve) => app.room.onRefused(resolve))
        .then((write) => (globalThis.refused = write).value)`);
      expect(value).toBe('left');
      await statusOf(tab).toMatchObject({ pending: 0, refused: 1 });
      if (isDiscarded) await tab.evaluate('refused.discard()');
      expect(await call(tab, 'signOut')).toEqual(
        isDiscarded ? { isErased: true } : { name: 'UnsentRecords', count: 1 },
      );
      await tab.close();
    }
  });

  it('sends what a closed tab has left in the second store, from a tab that was open all the time', async () => {
    const room = `${entry}-open`;
    await using context = await patientContext(browser);
    const tab = await open(context, 'ann', room);
    await writeInSecondStore(context, room, `app.publish('left')`);
    site.setOnline(true);
    await tab.evaluate('app.opened.resume(), app.opened.flush()');
    expect(await site.stored(room)).toBe('left');
  });

  it.each(['a later page', 'the same page', 'a page that was open before'])(
    'sends an older write of the second store before a newer one, from %s',
    async (sender) => {
      const room = `${entry}-order-${sender.replaceAll(' ', '-')}`;
      const write = (value: string) => `app.room.publish('tasks', { key: 'a', value: '${value}' })`;
      await using context = await patientContext(browser);
      const early = sender.endsWith('before') ? await open(context, 'ann', room) : undefined;
      await writeInSecondStore(context, room, write('old'));
      let tab = early ?? (await open(context, 'ann', room));
      await tab.evaluate(`${write('new')}.then(() => {})`);
      if (sender === 'a later page') await tab.close();
      site.setOnline(true);
      if (sender === 'a later page') tab = await open(context, 'ann', room);
      await tab.evaluate('app.opened.resume(), app.opened.flush()');
      expect((await site.broker.room(room).get('tasks', 'a'))?.value).toBe('new');
    },
  );

  it('waits for a second store whose session is late', async () => {
    const room = `${entry}-late`;
    const write = (value: string) => `app.room.publish('tasks', { key: 'a', value: '${value}' })`;
    await using context = await patientContext(browser);
    await writeInSecondStore(context, room, write('old'));
    const earlier = await open(context, 'ann', room);
    await earlier.evaluate(`${write('new')}.then(() => {})`);
    await statusOf(earlier).toMatchObject({ pending: 2 });
    const lobby = await earlier.evaluate(`navigator.locks.query().then(({ held }) =>
      held.find(({ name }) => name.endsWith('/rooms') && name !== 'odradek/chat/rooms').name)`);
    await earlier.close();
    site.setOnline(true);
    const tab = await site.visit(context, entry);
    // This stands for a frozen tab that leads the store for longer than its opening waits.
    await tab.evaluate(`new Promise((resolve) => navigator.locks.request('${lobby}', () =>
      (resolve(), new Promise((release) => setTimeout(release, 2500)))))`);
    await tab.evaluate(`app.open('ann', '${room}').then(() => app.opened.flush())`);
    expect((await site.broker.room(room).get('tasks', 'a'))?.value).toBe('new');
  });

  it('sends the writes of both stores in the order in which they were made', async () => {
    const room = `${entry}-merged`;
    await using context = await patientContext(browser);
    const tab = await open(context, 'ann', room);
    const guest = await open(context, undefined, room);
    await statusOf(guest).toMatchObject({ connection: 'online' });
    site.setOnline(false);
    for (const each of [tab, guest]) await statusOf(each).toMatchObject({ connection: 'offline' });
    for (const [at, each] of [tab, guest, guest, tab, guest, tab].entries()) {
      await call(each, 'publish', String(at));
      // Two writes of one millisecond have no order.
      await each.waitForFunction(`Date.now() > ${await each.evaluate('Date.now()')}`);
    }
    await guest.close();
    site.setOnline(true);
    await tab.evaluate('app.opened.resume(), app.opened.flush()');
    expect(await site.stored(room)).toBe('0,1,2,3,4,5');
  });

  it('leaves the second store alone while another user is here', async () => {
    const room = `${entry}-other`;
    await using context = await patientContext(browser);
    await writeInSecondStore(context, room, `app.publish('of ann')`);
    site.login.id = 'bob';
    site.setOnline(true);
    const tab = await open(context, 'bob', room);
    await call(tab, 'publish', 'of bob');
    await tab.evaluate('app.opened.flush()');
    expect(await call(tab, 'signOut')).toEqual({ isErased: true });
    expect(await site.stored(room)).toBe('of bob');

    site.login.id = 'ann';
    await (await open(context, 'ann', room)).evaluate('app.opened.flush()');
    expect(await site.stored(room)).toBe('of bob,of ann');
  });
});

const urlWith = (claims: object): string =>
  `/bus?token=e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.secret`;

async function openWith(
  context: BrowserContext,
  entry: string,
  user: string | undefined,
  room: string,
  options: object,
) {
  const tab = await site.visit(context, entry);
  await tab.evaluate(`app.open(${JSON.stringify(user)}, '${room}', ${JSON.stringify(options)})`);
  return tab;
}

it('lets no store wait for a cancelled write that a fast clock has dated', async () => {
  await using context = await patientContext(browser);
  const open = (user?: string) => openWith(context, 'app', user, 'clock', {});
  const tab = await open('ann');
  const guest = await open();
  await statusOf(guest).toMatchObject({ connection: 'online' });
  site.setOnline(false);
  for (const each of [tab, guest]) await statusOf(each).toMatchObject({ connection: 'offline' });
  for (const [each, value, aheadMs] of [
    [tab, 'x', 60_000],
    [tab, 'a', 0],
    [guest, 'b', 30_000],
  ] as const)
    await each.evaluate(`{
      const { now } = Date;
      Date.now = () => now() + ${aheadMs};
      app.publish('${value}').then(() => void (Date.now = now));
    }`);
  for (const each of [tab, guest]) await each.close();
  const later = await open('ann');
  await later.evaluate(
    `app.opened.front.outbox.pending('clock').then(([[, first]]) => void first.cancel())`,
  );
  site.setOnline(true);
  await later.evaluate('app.opened.resume(), app.opened.flush()');
  expect(await site.stored('clock')).toBe('a,b');
});

it("does not take a guest's writes for those of a user whose token has no subject", async () => {
  await using context = await patientContext(browser);
  const urlOf = (uid: string) => ({ url: urlWith({ iss: 'login', uid }) });
  await (await openWith(context, 'app', 'ann', 'no-subject', urlOf('ann'))).close();
  site.setOnline(false);
  const guest = await openWith(context, 'app', undefined, 'no-subject', urlOf('ann'));
  await call(guest, 'publish', 'of ann');
  await guest.close();
  site.login.id = 'bob';
  site.setOnline(true);
  await (
    await openWith(context, 'app', 'bob', 'no-subject', urlOf('bob'))
  ).evaluate('app.opened.flush()');
  expect(await site.stored('no-subject')).toBe('');
});

it('opens a second store that needs an answer of the server once that is reached', async () => {
  await using context = await patientContext(browser);
  const own = { url: urlWith({ sub: 'ann', aud: 'own' }) };
  await (await openWith(context, 'app', 'ann', 'answer', own)).close();
  const guest = await openWith(context, 'app', undefined, 'answer', {
    url: urlWith({ sub: 'ann', aud: 'other' }),
  });
  await statusOf(guest).toMatchObject({ connection: 'online' });
  site.setOnline(false);
  await statusOf(guest).toMatchObject({ connection: 'offline' });
  await call(guest, 'publish', 'left');
  await guest.close();
  const tab = await openWith(context, 'app', 'ann', 'answer', own);
  expect(await call(tab, 'signOut')).toEqual({ name: 'UnsentRecords', count: 1 });
  await tab.evaluate(
    `void app.opened.flush().then(() => (globalThis.flushed = app.opened.getSnapshot().connection))`,
  );
  // The count comes behind the look of `flush`.
  await call(tab, 'signOut');
  site.setOnline(true);
  await tab.evaluate('app.opened.resume()');
  await expect.poll(() => tab.evaluate('globalThis.flushed')).toBe('online');
  expect(await site.stored('answer')).toBe('left');
});

it('sends the records for `upstream` that reach a second store after an open bus has found it empty', async () => {
  await using context = await patientContext(browser);
  await using cluster = await startBroker({ port: 0, httpPort: 0 });
  const tab = await openWith(context, 'bus', 'ann', 'late', {
    upstream: `${cluster.url!.replace('http', 'ws')}/kafka`,
  });
  const guest = await openWith(context, 'bus', undefined, 'late', {
    upstream: site.files.origin.replace('http', 'ws') + '/nothing',
  });
  await statusOf(guest).toMatchObject({ connection: 'online' });
  await tab.evaluate('app.opened.flush()');
  // This tab then has no session or broker of the second store any more.
  await expect
    .poll(() =>
      tab.evaluate(`navigator.locks.query().then(({ held }) =>
        held.filter(({ name }) => name.endsWith('/rooms')).length)`),
    )
    .toBe(2);
  await guest.evaluate(`app.opened.publish('orders', { value: 1 }).then(() => {})`);
  await guest.close();
  await tab.evaluate('app.opened.flush()');
  expect(await call(tab, 'signOut')).toEqual({ isErased: true });
});

it.each(['ann', undefined])(
  'counts and sends the records for `upstream` of a bus with the user %s',
  async (user) => {
    await using context = await patientContext(browser);
    await using cluster = await startBroker({ port: 0, httpPort: 0 });
    const room = `upstream-${user}`;
    await (await openWith(context, 'bus', 'ann', room, {})).close();
    // The site's server refuses this path.
    const first = await openWith(context, 'bus', user, room, {
      upstream: site.files.origin.replace('http', 'ws') + '/nothing',
    });
    await statusOf(first).toMatchObject({ connection: 'online' });
    await first.evaluate(`app.opened.publish('orders', { value: 1 }).then(() => {})`);
    await first.close();

    const roomsOnly = await openWith(context, 'bus', 'ann', room, {});
    expect(await call(roomsOnly, 'signOut')).toEqual({ name: 'UnsentRecords', count: 1 });
    await roomsOnly.close();
    const tab = await openWith(context, 'bus', 'ann', room, {
      upstream: `${cluster.url!.replace('http', 'ws')}/kafka`,
    });
    await tab.evaluate('app.opened.flush()');
    await using reader = await cluster.connect();
    const records = reader.consume('orders', { from: 'earliest' })[Symbol.asyncIterator]();
    expect((await records.next()).value).toMatchObject({ value: 1 });
    await records.return?.();
    expect(await call(tab, 'signOut')).toEqual({ isErased: true });
  },
);

describe('the records for `upstream` of two stores', () => {
  const nowhere = (): object => ({
    upstream: site.files.origin.replace('http', 'ws') + '/nothing',
  });
  const publish = (tab: Page, value: number) =>
    tab.evaluate(`app.opened.publish('orders', { key: 'k', value: ${value} }).then(() => {})`);
  const sendersOf = (tab: Page) =>
    tab.evaluate(`navigator.locks.query().then(({ held }) =>
      held.filter(({ name }) => name.endsWith('/outbox')).length)`);

  /** @param isBlocked - the guest page has the right `upstream`, but cannot connect to it */
  async function start(context: BrowserContext, room: string, isBlocked = false) {
    const cluster = await startBroker({ port: 0, httpPort: 0 });
    const upstream = `${cluster.url!.replace('http', 'ws')}/kafka`;
    const tab = await openWith(context, 'bus', 'ann', room, nowhere());
    const guest = await context.newPage();
    await guest.routeWebSocket(upstream, (socket) => socket.close());
    await guest.goto(`${site.files.origin}/bus/`);
    const options = JSON.stringify(isBlocked ? { upstream } : nowhere());
    await guest.evaluate(`app.open(undefined, '${room}', ${options})`);
    await statusOf(guest).toMatchObject({ connection: 'online' });
    return {
      ...{ tab, guest, upstream, [Symbol.asyncDispose]: () => cluster.stop() },
      async stored(count: number): Promise<unknown[]> {
        await using reader = await cluster.connect();
        const values: unknown[] = [];
        for await (const { value } of reader.consume('orders', { from: 'earliest' }))
          if (values.push(value) === count) break;
        return values;
      },
    };
  }

  it('arrive in the order in which they were made', async () => {
    await using context = await patientContext(browser);
    await using stage = await start(context, 'upstream-order');
    const { tab, guest, upstream, stored } = stage;
    for (const value of [0, 1, 2, 3, 4, 5]) await publish(value % 2 ? tab : guest, value);
    for (const each of [tab, guest]) await each.close();
    const later = await openWith(context, 'bus', 'ann', 'upstream-order', { upstream });
    await later.evaluate('app.opened.flush()');
    expect(await stored(6)).toEqual([0, 1, 2, 3, 4, 5]);
  });

  it('are sent by a tab that reaches the server, if their sender has another `upstream`', async () => {
    await using context = await patientContext(browser);
    await using stage = await start(context, 'upstream-moved');
    const { tab, guest, upstream } = stage;
    await publish(tab, 0);
    await tab.close();
    // The guest page opens the first store for this record, and becomes its sender.
    await guest.evaluate('app.opened.resume()');
    await expect.poll(() => sendersOf(guest)).toBe(2);
    const later = await openWith(context, 'bus', 'ann', 'upstream-moved', { upstream });
    await later.evaluate('app.opened.flush()');
    expect(await stage.stored(1)).toEqual([0]);
  });

  it('do not wait for ever for a store that cannot send, and report that', async () => {
    await using context = await patientContext(browser);
    await using stage = await start(context, 'upstream-stuck', true);
    const { tab, guest, upstream, stored } = stage;
    // The guest page reaches no server. It stays the sender of its own store, but must have closed the other one.
    await tab.close();
    await guest.evaluate('app.opened.flush()');
    await expect.poll(() => sendersOf(guest)).toBe(1);
    await publish(guest, 0);
    const later = await site.visit(context, 'bus');
    await later.evaluate(`app.open('ann', 'upstream-stuck', {
      upstream: '${upstream}', onError: (error) => (globalThis.reported = error.message) })`);
    await later.evaluate(`app.opened.publish('orders', { key: 'k', value: 1 })
      .then((it) => it.settled()).then(() => {})`);
    expect(await stored(1)).toEqual([1]);
    expect(await later.evaluate('globalThis.reported')).toContain('out of order');
  });
});
