/** Tests a collection and a view of a room in real tabs: offline, over a reload, and after a sign-out. */
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { serveSite } from '../page/page.ts';
import { messages, siteOf, tasks, teamApp } from '../rooms/hosting/team-site.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const ROOM = 'team/ann';

/** With "cut" in its address, the page starts offline. */
const code = `
  import { createCollection } from '@tanstack/db';
  import { view } from '@odradek/state';
  import { topicCollection } from '@odradek/state/tanstack-db';
  import { BusNetwork, openBus } from '@odradek/web/bus';
  import { topic } from '@odradek/client/topic';
  const network = new BusNetwork();
  if (location.hash.includes('cut')) network.cut('server');
  const bus = openBus({ name: 'app', user: 'ann', upstream: '/bus', network });
  const room = '${ROOM}';
  const refused = [];
  const list = createCollection(topicCollection({
    bus, room, topic: topic('tasks', { keep: 'latest', merge: 'fields' }), getKey: (task) => task.id,
    onRefused: (change) => refused.push(change),
  }));
  const sum = view({ bus, room, topic: 'messages', initial: 0, reduce: (sum, { value }) => sum + value });
  const row = (it) => it.id + ':' + it.text + (it.done ? '+' : '') + (it.$hasPendingWrites ? '?' : '');
  Promise.all([list.preload(), sum.ready]).then(() => (globalThis.tab = {
    network: (change) => network[change]('server'),
    shown: () => [...list.toArray.map(row).sort(), sum.getSnapshot(), ...refused.map((it) => it.reason)].join(' '),
    async change() {
      const edit = (key) => list.update(key, (task) => void (task.text = 'new')).isPersisted.promise;
      await Promise.all([edit('mine'), edit('other'), (await bus).room(room).publish('messages', { value: 2 })]);
    },
    signOut: async () => void (await (await bus).signOut({ discardUnsent: true })),
  }));
`;

declare const tab: {
  network(change: 'cut' | 'mend'): void;
  shown(): string;
  change(): Promise<void>;
  signOut(): Promise<void>;
};

it('keeps offline changes in all tabs, merges or takes them back, and forgets at a sign-out', async () => {
  await using files = await serveSite({ code });
  await using broker = await startBroker({ app: teamApp() });
  await using site = await siteOf(broker, async ({ url }, response) => {
    const file = await fetch(files.origin + url);
    response.writeHead(file.status, { 'content-type': file.headers.get('content-type')! });
    response.end(Buffer.from(await file.arrayBuffer()));
  });
  const room = broker.room(ROOM);
  const put = (id: string, owner: string, done = false) =>
    room.publish(tasks, { key: id, value: { id, owner, text: 'old', done } });
  await Promise.all([
    put('mine', 'ann'),
    put('other', 'bob'),
    room.publish(messages, { value: 1 }),
  ]);
  await using profile = await temporaryFolder();
  const browser = await PersistentBrowser.start(profile.path);
  try {
    await browser.tabs.addCookies([{ name: 'user', value: 'ann', url: `http://${site.host}` }]);
    const open = async (hash: string): Promise<Page> => {
      const page = await browser.tabs.newPage();
      await page.goto(`http://${site.host}/${hash}`);
      await page.waitForFunction(() => 'tab' in globalThis);
      return page;
    };
    const shownIn = (page: Page): Promise<string> => page.evaluate(() => tab.shown());
    const shows = (page: Page, text: string) => until(async () => (await shownIn(page)) === text);
    const first = await open('');
    expect(await shownIn(first)).toBe('mine:old other:old 1');
    await first.evaluate(() => tab.network('cut'));
    const second = await open('#cut');
    await first.evaluate(() => tab.change());
    for (const page of [first, second]) await shows(page, 'mine:new? other:new? 3');
    for (const page of [first, second]) await page.close();

    await put('mine', 'ann', true);
    const later = await open('#cut');
    await shows(later, 'mine:new? other:new? 3');
    await later.evaluate(() => tab.network('mend'));
    await shows(later, 'mine:new+ other:old 3 not your task');
    await later.evaluate(() => tab.signOut());
    expect(await shownIn(later)).toBe('0 not your task');
  } finally {
    await browser.kill();
  }
});
