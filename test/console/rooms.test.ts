/** Tests the view of rooms, with a gateway in front of the broker that serves the console. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startGateway, type EmbeddedGateway } from '../../packages/node/src/entries/broker.ts';
import { defineApp, refuse } from '../../packages/rooms/src/entry.ts';
import { HandMadePage } from '../rooms/hosting/hand-made-page.ts';
import { messages, tasks, siteOf, teamApp } from '../rooms/hosting/team-site.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { until } from '../support/until.ts';
import { ConsoleBrowser } from './console-page.ts';
import { Controls } from './controls.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

const ROOM = 'team/ann+bob';
const MARKUP = '<img src=x onerror=alert(1)>';
const logger = quietLogger('the rooms');

describe('rooms in the console', () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let address: string;
  let gateway: EmbeddedGateway | undefined;
  beforeAll(async () => {
    broker = await sharedBroker();
    address = `${broker.kafka.host}:${broker.kafka.port}`;
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await gateway?.stop();
    await broker[Symbol.asyncDispose]();
  });

  async function fill(rooms: EmbeddedGateway): Promise<void> {
    const say = (room: string, text: string, author: string) =>
      rooms.room(room).publish(messages, { value: { text }, author });
    const many = Array.from({ length: 60 }, (_, number) => number);
    await Promise.all(many.map((number) => say(`team/${number}`, 'hello', 'cat')));
    await Promise.all(many.map((n) => say(ROOM, `message ${n}`, n % 2 ? 'ann' : 'bob')));
    await say(ROOM, `${MARKUP} ${'a long text '.repeat(40)}`, MARKUP);
    const task = { key: 'buy-milk', value: { owner: 'ann', text: 'Buy milk' }, author: 'ann' };
    await rooms.room(ROOM).publish(tasks, task);
    for (const user of [{ id: 'ann', name: MARKUP }, { id: 'bob' }])
      (await rooms.connectAs(user)).room(ROOM).presence.set({ isTyping: user.id === 'bob' });
  }

  it('are offered with an app, and can be paged, read and deleted', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    const controls = new Controls();
    await controls.watch(page);
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    const tab = (name: string) => page.getByRole('navigation').getByRole('link', { name });
    await console.goTo('/rooms');
    await page.getByText('No app with rooms').waitFor();
    expect(await tab('Rooms').count()).toBe(0);
    gateway = await startGateway({ brokers: address, app: teamApp(), logger });
    await fill(gateway);
    const rooms = { a: { read: () => true } };
    const app = defineApp({ name: 'shop', topics: [], authenticate: () => undefined, rooms });
    await using shop = await startGateway({ brokers: address, app, logger });
    await shop.ready;
    await tab('Links').click();
    await tab('Rooms').click();

    const links = page.getByRole('region', { name: 'Rooms' }).getByRole('link');
    await page.getByText('Page 1').waitFor();
    const first = await links.allTextContents();
    await console.expectNoProblems('rooms');
    await button('Next').click();
    await page.getByText('Page 2').waitFor();
    await links.first().waitFor();
    expect([first.length, new Set([...first, ...(await links.allTextContents())]).size]).toEqual([
      50, 61,
    ]);
    await button('Previous').click();
    await page.getByText('Page 1').waitFor();
    await page.getByLabel('App').selectOption('shop');
    await page.getByText('No rooms yet').waitFor();
    await page.getByLabel('App').selectOption('app');
    await button('With members online').click();
    await until(async () => (await links.allTextContents()).join() === ROOM);
    await page.getByLabel('Name of a room').fill(ROOM);
    await button('Go to room').click();

    await page.getByRole('row', { name: 'bob {"isTyping":true}' }).waitFor();
    await page.getByRole('row', { name: 'ann {"text":"message 59"}' }).waitFor();
    await page.getByRole('cell', { name: `${MARKUP} ann` }).waitFor();
    expect(await page.locator('img').count()).toBe(0);
    await console.expectNoProblems('room');
    await button('Older').click();
    await page.getByText('"message 0"').waitFor();
    expect(await button('Older').isDisabled()).toBe(true);
    await button('Newer').click();
    await gateway.room(ROOM).publish(messages, { value: 'just now' });
    await page.getByText('just now').waitFor();
    await button('tasks 1').click();
    await page.getByRole('row', { name: 'ann buy-milk' }).waitFor();
    await button('messages 62').click();
    await page.getByText('just now').waitFor();

    await page.getByRole('link', { name: 'bob', exact: true }).click();
    await page.getByRole('row', { name: `${ROOM} granted` }).waitFor();
    await tab('Rooms').click();
    await page.getByLabel('Id of a user').fill('nobody');
    await button('Go to user').click();
    await page.getByText('Not connected, and nothing was refused').waitFor();

    await page.goto(page.url().replace(/#.*/, '#/rooms/team%2F7'));
    await page.getByRole('row', { name: 'cat {"text":"hello"}' }).waitFor();
    await button('Delete room').click();
    await page.getByLabel('Type its name').fill('team/7');
    await button('Delete').click();
    await page.getByText('Deleted room team/7. The brokers now erase it').waitFor();
    expect(await gateway.room('team/7').read(messages)).toEqual([]);
    expect(await gateway.room('team/8').read(messages)).toHaveLength(1);
    expect(controls.unused.filter((name) => name.startsWith('odradek-room'))).toEqual([]);
  });

  it("show a user's refusals, waiting writes, connections and rooms", async () => {
    const write = {
      messages: () => refuse(`${MARKUP} looks like spam`),
      tasks: () => new Promise<boolean>(() => {}),
    };
    const { authenticate } = teamApp();
    const rooms = { 'team/:id': { read: () => true, write } };
    const app = defineApp({ name: 'strict', topics: [messages, tasks], authenticate, rooms });
    await using strict = await startGateway({ brokers: address, app, logger });
    await using site = await siteOf(strict);
    using ann = await HandMadePage.signIn(site.url, 'ann');
    await ann.follow(ROOM, 'messages');
    for (const room of [ROOM, ROOM, MARKUP]) await ann.write(room, 'messages', { value: 1 });
    ann.write(ROOM, 'tasks', { key: 'k', value: {} }).catch(() => {});
    for (const [name, look] of Object.entries({
      light: {},
      narrow: { isNarrow: true, isDark: true },
    })) {
      await using console = await browser.open(broker.webSocket, look);
      const { page } = console;
      await console.goTo('/rooms/users/ann?app=strict');
      await page
        .getByRole('row', { name: `2 times ${ROOM} messages ${MARKUP} looks like spam` })
        .waitFor();
      await page.getByRole('region', { name: 'Waiting writes' }).getByText('tasks').waitFor();
      await page.getByRole('row', { name: `${ROOM} granted messages` }).waitFor();
      expect(await page.locator('img').count()).toBe(0);
      expect(await page.evaluate('document.documentElement.scrollWidth > innerWidth')).toBe(false);
      await console.expectNoProblems(`user-${name}`);
    }
  });

  it('fit a narrow, dark screen', async () => {
    await using console = await browser.open(broker.webSocket, { isNarrow: true, isDark: true });
    const { page } = console;
    const isTooWide = () => page.evaluate('document.documentElement.scrollWidth > innerWidth');
    await console.goTo('/rooms');
    await page.getByText('Page 1').waitFor();
    await console.expectNoProblems('rooms-narrow');
    expect(await isTooWide()).toBe(false);
    await console.goTo(`/rooms/${encodeURIComponent(ROOM)}`);
    await page.getByText('message 59').waitFor();
    const room = gateway!.room(ROOM);
    const [event] = await room.read(messages, { last: 2 });
    await room.edit(messages, event!, { text: 'corrected' });
    await page.getByRole('row', { name: /corrected.*edited/ }).waitFor();
    await console.expectNoProblems('room-narrow');
    expect(await isTooWide()).toBe(false);
  });
});
