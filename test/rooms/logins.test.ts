/** Tests tabs that differ in their tokens, their servers or their users. */
import type { IncomingMessage } from 'node:http';
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { PageSnapshot } from '../../packages/web/src/rooms/page-api.ts';
import { serveSite } from '../../scripts/first-record/site.mjs';
import { patientContext } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { until } from '../support/until.ts';
import { tokenOf } from './devices/stage.ts';
import { INSTALLED, SOURCES, call, startRoomsSite, type RoomsSite } from '../page/rooms-site.ts';

const browser = sharedChromium();
let site: RoomsSite;
beforeAll(async () => {
  const files = `import { attach, uploads } from 'odradek/files'; app.files = { attach, uploads };`;
  site = await startRoomsSite({
    app: [INSTALLED, `${SOURCES.app} app.openRooms = openRooms;`],
    files: [INSTALLED, `${SOURCES.app} ${files}`],
  });
});
afterAll(() => site[Symbol.asyncDispose]());

/** The page's start waits for its storage in four steps of 250 ms. From now on, every storage takes longer than that. */
const slowDownStorage = (tab: Page): Promise<void> =>
  tab.evaluate(`{
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (work, ms) => (ms === 250 ? (queueMicrotask(work), 0) : setTimeout(work, ms));
  }`);

it('a tab with a slow storage shows nothing of the leader if its address is that of another app', async () => {
  await using context = await patientContext(browser);
  onTestFinished(() => site.setOnline(true));
  site.setOnline(false);
  const leader = await site.visit(context, 'app');
  await call(leader, 'open', 'ann', 'slow');
  await call(leader, 'publish', 'secret');
  const stranger = await site.visit(context, 'app');
  await slowDownStorage(stranger);
  await call(stranger, 'open', 'ann', 'slow', { url: '/other' });
  await expect
    .poll(() => call(stranger, 'status'))
    .toMatchObject({ pending: 0, storageProblem: expect.stringContaining('OtherApp') });
  expect(await call(stranger, 'shown')).toBe('');
});

it('a tab with a slow storage lists no files of another app', async () => {
  await using context = await patientContext(browser);
  const owner = await site.visit(context, 'files');
  await call(owner, 'open', 'ann', 'slow-files');
  await expect.poll(() => call(owner, 'status')).toMatchObject({ connection: 'online' });
  await owner.evaluate(`app.files.attach(app.room, new File(['secret'], 'secret.txt'))`);
  await owner.close();
  const stranger = await site.visit(context, 'files');
  await slowDownStorage(stranger);
  await stranger.evaluate(`app.open('ann', 'slow-files', {
    url: '/other',
    onError: ({ message }) => (globalThis.reported = (globalThis.reported ?? '') + message),
  })`);
  await stranger.evaluate('void app.files.uploads(app.opened).subscribe(() => {})');
  await expect.poll(() => stranger.evaluate('globalThis.reported')).toMatch(/files wait.*OtherApp/);
  expect(await stranger.evaluate('app.files.uploads(app.opened).getSnapshot()')).toEqual([]);
});

it('a sign-out counts the files in doubt although the code for files starts during the count', async () => {
  await using context = await patientContext(browser);
  onTestFinished(() => site.setOnline(true));
  const first = await site.visit(context, 'files');
  await call(first, 'open', 'ann', 'late-files');
  await expect.poll(() => call(first, 'status')).toMatchObject({ connection: 'online' });
  await first.close();
  site.setOnline(false);
  const tab = await site.visit(context, 'files');
  await tab.evaluate(`app.open('ann', 'late-files', { onError() {} })`);
  await expect.poll(() => call(tab, 'status')).toMatchObject({ connection: 'offline' });
  // A restore has lost a write with a cached file, and a page without the code for files has resent that write.
  await tab.evaluate(`(async () => {
    const change = (name, work) => new Promise((resolve) => {
      const opening = indexedDB.open(name, 1);
      opening.onupgradeneeded = () => opening.result.createObjectStore('tables');
      opening.onsuccess = () => {
        const transaction = opening.result.transaction('tables', 'readwrite');
        work(transaction.objectStore('tables'));
        transaction.oncomplete = () => resolve(opening.result.close());
      };
    });
    await change('odradek.rooms/chat', (tables) => {
      tables.get(['head', 0]).onsuccess = ({ target: { result } }) =>
        tables.put({ ...result, resent: 1 }, ['head', 0]);
    });
    const entry = { state: 'cached', room: 'late-files', path: 'late-files/1', ref: { id: '1' } };
    await change('odradek.files/chat', (tables) => tables.put(entry, ['cached', entry.path]));
  })()`);
  await tab.evaluate(`{
    const { transaction } = IDBDatabase.prototype;
    IDBDatabase.prototype.transaction = function (...given) {
      if (this.name === 'odradek.rooms/chat') {
        IDBDatabase.prototype.transaction = transaction;
        app.files.uploads(app.opened).subscribe(() => {});
      }
      return transaction.apply(this, given);
    };
  }`);
  expect(await call(tab, 'signOut')).toEqual({ name: 'UnsentRecords', count: 1 });
});

it('a tab with a token sends the writes of a leader without one, and another server gets none', async () => {
  await using context = await patientContext(browser);
  await using staging = await startRoomsSite({});
  const [old, fresh] = [await site.visit(context, 'app'), await site.visit(context, 'app')];
  await old.evaluate(
    `app.open('ann', 'a', { credentials: () => Promise.reject(new Error('no')) })`,
  );
  await call(old, 'publish', 'real');
  await fresh.evaluate(`app.open('ann', 'a', { credentials: async () => 'token' })`);
  await until(async () => (await site.stored('a')) === 'real');

  await call(old, 'open', 'ann', 'a', { url: `${staging.files.origin.replace('http', 'ws')}/bus` });
  await call(old, 'publish', 'test');
  await old.evaluate('app.opened.flush()');
  expect([await site.stored('a'), await staging.stored('a')]).toEqual(['real', 'test']);
  expect(await call(old, 'status')).toMatchObject({
    isDurable: false,
    storageProblem: expect.stringContaining('OtherApp'),
  });
});

it('a tab that has opened offline closes its rooms if its token leads to another app than that of the leader', async () => {
  await using other = await startRoomsSite({});
  await using router = await serveSite(new Map());
  await using context = await patientContext(browser);
  let isUp = true;
  router.server.on('upgrade', (request: IncomingMessage, ...rest: unknown[]) => {
    const { files } = request.url!.includes('token=other') ? other : site;
    if (isUp) files.server.emit('upgrade', request, ...rest);
    else request.socket.destroy();
  });
  async function open(token: string) {
    const tab = await site.visit(context, 'app');
    const url = `${router.origin.replace('http', 'ws')}/bus?token=${token}`;
    await call(tab, 'open', 'ann', 'tokens', { url, transport: 'websocket' });
    return tab;
  }
  const statusOf = (tab: Page) => expect.poll(() => call(tab, 'status'));
  const earlier = await open('1');
  await statusOf(earlier).toMatchObject({ connection: 'online' });
  await earlier.close();

  isUp = false;
  const [leader, renewed, stranger] = [await open('1'), await open('2'), await open('other')];
  isUp = true;
  await leader.evaluate('app.opened.resume()');
  await statusOf(stranger).toMatchObject({
    connection: 'closed',
    storageProblem: expect.stringContaining('OtherApp'),
  });
  await call(renewed, 'publish', 'renewed');
  await until(async () => (await site.stored('tokens')) === 'renewed');
  expect(await call(leader, 'status')).toMatchObject({ connection: 'online' });
});

it.each(['websocket', 'http'])(
  'over %s, a tab with a new token shares the storage of an open tab only if it has the same user',
  async (transport) => {
    await using context = await patientContext(browser);
    onTestFinished(() => void (site.login.id = 'ann'));
    const seen = [];
    for (const [token, user] of ['ann', 'ann', 'bob'].entries()) {
      site.login.id = user;
      const tab = await site.visit(context, 'app');
      const options = JSON.stringify({ url: `/bus?token=${token}`, transport });
      await tab.evaluate(`app.open(undefined, 'over-${transport}', ${options})`);
      const { user: shown, isDurable } = await call<PageSnapshot>(tab, 'status');
      seen.push([shown?.id === 'ann', isDurable]);
      await expect.poll(() => call(tab, 'status')).toMatchObject({ user: { id: user } });
    }
    expect(seen.slice(1)).toEqual([
      [true, true],
      [false, true],
    ]);
  },
);

describe('with a JSON Web Token in the url, and without the option `user`', () => {
  afterEach(() => {
    site.login.id = 'ann';
    site.setOnline(true);
  });

  const tokenWith = (claims: object): string =>
    `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.secret`;

  async function openAs(
    context: BrowserContext,
    user: string,
    room: string,
    token = tokenOf(user),
  ): Promise<Page> {
    site.login.id = user;
    const tab = await site.visit(context, 'app');
    await tab.evaluate(`app.open(undefined, '${room}', { url: '/bus?token=${token}' })`);
    return tab;
  }

  it("another user gets a storage of their own at once, and sees nothing of the last one's", async () => {
    await using context = await patientContext(browser);
    const ann = await openAs(context, 'ann', 'subjects');
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'online' });
    site.setOnline(false);
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'offline' });
    await call(ann, 'publish', 'of ann');
    await ann.close();
    site.setOnline(true);

    const bob = await openAs(context, 'bob', 'subjects');
    expect(await call(bob, 'status')).toMatchObject({ pending: 0, isDurable: true });
    await call(bob, 'publish', 'of bob');
    await expect.poll(() => call(bob, 'shown')).toBe('of bob');
    await bob.close();
    await openAs(context, 'ann', 'subjects');
    await expect.poll(() => site.stored('subjects')).toBe('of bob,of ann');
  });

  it('another user gets a storage of their own although the storage is slow', async () => {
    await using context = await patientContext(browser);
    const ann = await openAs(context, 'ann', 'slow-subjects');
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'online' });
    await ann.close();
    site.login.id = 'bob';
    const bob = await site.visit(context, 'app');
    await slowDownStorage(bob);
    await bob.evaluate(
      `app.open(undefined, 'slow-subjects', { url: '/bus?token=${tokenOf('bob')}' })`,
    );
    await expect
      .poll(() => call(bob, 'status'))
      .toMatchObject({ connection: 'online', user: { id: 'bob' }, isDurable: true });
  });

  /** As if the tab had ended between the notes of its user and of its app. A server of 0.2.0 leaves the same. */
  const forgetApp = (tab: Page): Promise<void> =>
    tab.evaluate(`new Promise((resolve) => {
      indexedDB.open('odradek.rooms/chat').onsuccess = ({ target: { result: database } }) => {
        const transaction = database.transaction('tables', 'readwrite');
        const tables = transaction.objectStore('tables');
        tables.get(['app', 0]).onsuccess = ({ target: { result } }) =>
          tables.put({ ...result, id: undefined }, ['app', 0]);
        transaction.oncomplete = () => resolve(database.close());
      };
    })`);

  it('another user is kept out of a storage that has a user but no app', async () => {
    await using context = await patientContext(browser);
    const ann = await openAs(context, 'ann', 'no-app');
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'online' });
    site.setOnline(false);
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'offline' });
    await call(ann, 'publish', 'of ann');
    await forgetApp(ann);
    await ann.close();

    const offline = await openAs(context, 'bob', 'no-app');
    expect(await call(offline, 'status')).toMatchObject({ pending: 0, isDurable: false });
    await offline.close();
    site.setOnline(true);
    const online = await openAs(context, 'bob', 'no-app');
    await expect
      .poll(() => call(online, 'status'))
      .toMatchObject({ connection: 'online', pending: 0, isDurable: true });
    await online.close();
    expect(await site.stored('no-app')).toBe('');
    await openAs(context, 'ann', 'no-app');
    await expect.poll(() => site.stored('no-app')).toBe('of ann');
  });

  /** As if the tab had ended after the register had got its user, and before the storage had. */
  const forgetUser = (tab: Page): Promise<void> =>
    tab.evaluate(`new Promise((resolve) => {
      indexedDB.open('odradek.rooms/chat').onsuccess = ({ target: { result: database } }) => {
        const transaction = database.transaction('tables', 'readwrite');
        const tables = transaction.objectStore('tables');
        tables.get(['head', 0]).onsuccess = ({ target: { result } }) =>
          tables.put({ ...result, user: undefined }, ['head', 0]);
        transaction.oncomplete = () => resolve(database.close());
      };
    })`);

  it('another user is kept out of a storage whose user only the register knows', async () => {
    await using context = await patientContext(browser);
    const ann = await openAs(context, 'ann', 'no-user');
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'online' });
    site.setOnline(false);
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'offline' });
    await forgetApp(ann);
    await forgetUser(ann);
    await ann.close();

    const bob = await openAs(context, 'bob', 'no-user');
    await call(bob, 'publish', 'of bob');
    await bob.close();
    site.setOnline(true);
    const back = await openAs(context, 'ann', 'no-user');
    await expect.poll(() => call(back, 'status')).toMatchObject({ connection: 'online' });
    expect(await call(back, 'status')).toMatchObject({ pending: 0, refused: 0 });
    expect(await site.stored('no-user')).toBe('');
  });

  it('another user is kept out of a storage that its user has not opened yet', async () => {
    await using context = await patientContext(browser);
    site.setOnline(false);
    const first = await openAs(context, 'ann', 'unopened');
    await call(first, 'publish', 'of ann');
    await first.close();
    const keptOut = await openAs(context, 'bob', 'unopened');
    site.setOnline(true);
    await keptOut.evaluate('app.opened.resume()');
    await expect.poll(() => call(keptOut, 'status')).toMatchObject({ closed: 'otherUser' });
    await keptOut.close();

    site.setOnline(false);
    const ann = await openAs(context, 'ann', 'unopened');
    await call(ann, 'publish', 'secret');
    await ann.close();
    const offline = await openAs(context, 'bob', 'unopened');
    expect(await call(offline, 'status')).toMatchObject({ pending: 0, isDurable: true });
    await offline.close();
    site.setOnline(true);
    const bob = await openAs(context, 'bob', 'unopened');
    await expect.poll(() => call(bob, 'status')).toMatchObject({ connection: 'online' });
    expect(await call(bob, 'status')).toMatchObject({ pending: 0, refused: 0 });
  });

  it('another user does not get the writes of a first visit because the storage has hung', async () => {
    await using context = await patientContext(browser);
    site.setOnline(false);
    const ann = await openAs(context, 'ann', 'hung');
    await call(ann, 'publish', 'of ann');
    await ann.close();
    const hanging = await site.visit(context, 'app');
    await hanging.evaluate(`new Promise((resolve) => {
      indexedDB.open('odradek.rooms/chat').onsuccess = ({ target: { result: database } }) => {
        const tables = database.transaction('tables', 'readwrite').objectStore('tables');
        const hold = () => resolve(void (tables.get(0).onsuccess = hold));
        tables.get(0).onsuccess = hold;
      };
    })`);
    site.setOnline(true);
    const alone = await openAs(context, 'bob', 'hung');
    await expect
      .poll(() => call(alone, 'status'))
      .toMatchObject({ connection: 'online', isDurable: false });
    await Promise.all([hanging.close(), alone.close()]);

    const bob = await openAs(context, 'bob', 'hung');
    await expect.poll(() => call(bob, 'status')).toMatchObject({ connection: 'online' });
    expect(await call(bob, 'status')).toMatchObject({ pending: 0, refused: 0 });
    await bob.close();
    await openAs(context, 'ann', 'hung');
    await expect.poll(() => site.stored('hung')).toBe('of ann');
  });

  it('another user with an opaque token does not join a tab whose storage has no app', async () => {
    await using context = await patientContext(browser);
    const ann = await openAs(context, 'ann', 'no-app-shared', '1');
    await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'online' });
    await forgetApp(ann);
    const bob = await openAs(context, 'bob', 'no-app-shared', '2');
    await expect.poll(() => call(bob, 'status')).toMatchObject({ user: { id: 'bob' } });
  });

  it.each(['a first visit', 'a cleared storage'])(
    'what is written offline after %s is neither shown to another user nor sent for them',
    async (when) => {
      const room = when.replaceAll(' ', '-');
      await using context = await patientContext(browser);
      site.setOnline(when === 'a cleared storage');
      const ann = await openAs(context, 'ann', room);
      if (when === 'a cleared storage') {
        await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'online' });
        site.setOnline(false);
        await expect.poll(() => call(ann, 'status')).toMatchObject({ connection: 'offline' });
        const devtools = await context.newCDPSession(ann);
        const { origin } = site.files;
        await devtools.send('Storage.clearDataForOrigin', { origin, storageTypes: 'indexeddb' });
      }
      // The first write after a clearing may be rejected.
      await expect.poll(() => call(ann, 'publish', 'of ann').then(() => 'stored')).toBe('stored');
      await expect.poll(() => call(ann, 'status')).toMatchObject({ pending: 1 });
      await ann.close();

      const bob = await openAs(context, 'bob', room);
      expect(await call(bob, 'status')).toMatchObject({ pending: 0, isDurable: false });
      site.setOnline(true);
      await bob.evaluate('app.opened.resume()');
      await expect.poll(() => call(bob, 'status')).toMatchObject({ closed: 'otherUser' });
      await bob.close();

      for (const user of ['bob', 'cat']) {
        const tab = await openAs(context, user, room);
        expect(await call(tab, 'status')).toMatchObject({ pending: 0, isDurable: true });
        await expect.poll(() => call(tab, 'status')).toMatchObject({ connection: 'online' });
        await tab.close();
      }
      expect(await site.stored(room)).toBe('');
      await openAs(context, 'ann', room);
      await expect.poll(() => site.stored(room)).toBe('of ann');
    },
  );

  /** Ann writes on a first visit. Then she opens a tab with the token offline, and that tab connects. */
  async function returnWith(context: BrowserContext, room: string, token: string): Promise<Page> {
    site.setOnline(false);
    const first = await openAs(context, 'ann', room);
    await call(first, 'publish', 'first');
    await first.close();
    const tab = await openAs(context, 'ann', room, token);
    expect(await call(tab, 'status')).toMatchObject({ pending: 0, isDurable: false });
    site.setOnline(true);
    await tab.evaluate('app.opened.resume()');
    return tab;
  }

  it('the writes of a first visit go to `onRefused` if their user returns with another audience', async () => {
    await using context = await patientContext(browser);
    const token = tokenWith({ sub: 'ann', aud: 'other' });
    const keptOut = await returnWith(context, 'audience', token);
    await expect.poll(() => call(keptOut, 'status')).toMatchObject({ connection: 'online' });
    await keptOut.close();
    const tab = await openAs(context, 'ann', 'audience', token);
    const refused = await tab.evaluate(`new Promise((resolve) => app.room.onRefused(resolve))
      .then(({ value, errorName }) => [value, errorName])`);
    expect(refused).toEqual(['first', 'OtherApp']);
  });

  it('the writes of a first visit are sent with their own subject, although their user has come with another', async () => {
    await using context = await patientContext(browser);
    const keptOut = await returnWith(context, 'subject', tokenOf('ann at work'));
    await expect.poll(() => call(keptOut, 'status')).toMatchObject({ closed: 'otherUser' });
    await keptOut.close();
    const atWork = await openAs(context, 'ann', 'subject', tokenOf('ann at work'));
    await atWork.evaluate('app.opened.flush()');
    await atWork.close();
    expect(await site.stored('subject')).toBe('');
    await (await openAs(context, 'ann', 'subject')).evaluate('app.opened.flush()');
    expect(await site.stored('subject')).toBe('first');
  });
});

it('a tab leaves the lead to one of an earlier release only while it has no token', async () => {
  await using context = await patientContext(browser);
  const [old, fresh] = [await site.visit(context, 'app'), await site.visit(context, 'app')];
  // The session of an earlier release tells no version.
  await old.evaluate(`{
    const post = BroadcastChannel.prototype.postMessage;
    BroadcastChannel.prototype.postMessage = function (data) {
      post.call(this, Array.isArray(data) ? data.map(({ version, ...rest }) => rest) : data);
    };
  }`);
  await old.evaluate(`app.open('ann', 'b', { credentials: async () => 'token' })`);
  await fresh.evaluate(`app.open('ann', 'b', {
    credentials: async () => globalThis.token ?? Promise.reject(new Error('no')),
    onError: (error) => (globalThis.reported = error.message),
  })`);
  const leader = (): Promise<string> =>
    old.evaluate(`navigator.locks.query().then(({ held }) =>
      held.find(({ name }) => name.endsWith('/rooms'))?.clientId)`);
  const newer = await leader();
  await call(fresh, 'publish', 'first');
  // This ends the pause of a tab that has just led.
  await until(async () => {
    await old.evaluate('app.opened.resume()');
    return (await site.stored('b')) === 'first';
  });
  await expect.poll(() => fresh.evaluate('globalThis.reported')).toContain('queries and tables');
  expect(await leader()).not.toBe(newer);
  await fresh.evaluate(`globalThis.token = 'new'; app.opened.resume()`);
  await expect.poll(leader).toBe(newer);
});

it('the user who is named last keeps the rooms', async () => {
  await using context = await patientContext(browser);
  const page = await site.visit(context, 'app');
  site.setOnline(false);
  const closed = await page.evaluate(`(async () => {
    const open = (user) => app.openRooms({ name: 'users', user }).catch(() => {});
    await (await open('ann')).close();
    const both = await Promise.all([open('bob'), open('ann')]);
    const closed = () => both.map((it) => !it || it.getSnapshot().closed !== undefined);
    while (!closed().includes(true)) await new Promise((resolve) => setTimeout(resolve, 20));
    return closed();
  })()`);
  site.setOnline(true);
  expect(closed).toEqual([true, false]);
});
