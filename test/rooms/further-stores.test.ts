/** Tests a page that passes `user` only at some of its starts, so that its user gets a second store. */
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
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
