/**
 * Opens pages of the commit e8f260b7 and of this checkout in tabs of one browser. They must agree on who leads, in each
 * election. The rooms are led by the present version whenever it answers. The test builds that commit, so only a campaign
 * runs it: `npm run campaign -- --only upgrades`.
 */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { INSTALLED, SOURCES, call, startRoomsSite, type RoomsSite } from '../page/rooms-site.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { earlierPackage } from './earlier-command.ts';

vi.setConfig({ hookTimeout: 600_000 });

/** Each version steals from a silent leader before that leader has been asked this often. */
const QUESTIONS = 6;

/**
 * The page hides that it is frozen, so its locks must be stolen. It is also silent then: the sender of e8f260b7 would
 * answer while it is frozen, and no version could take over from it.
 */
const SOURCE = `${SOURCES.bus}
  const { postMessage } = BroadcastChannel.prototype;
  for (const type of ['freeze', 'resume'])
    addEventListener(type, (event) => {
      event.stopImmediatePropagation();
      BroadcastChannel.prototype.postMessage = type === 'freeze' ? () => {} : postMessage;
    }, { capture: true });
  const locks = new Set();
  const request = navigator.locks.request.bind(navigator.locks);
  let steals = 0;
  navigator.locks.request = (name, ...rest) => {
    const work = rest.pop();
    if (rest[0]?.steal) steals += 1;
    let isGranted = false;
    return request(name, ...rest, (lock) => ((isGranted = true), locks.add(name), work(lock)))
      .finally(() => isGranted && locks.delete(name));
  };
  let [terms, questions] = [0, 0];
  new BroadcastChannel('odradek/chat/leading/job').onmessage = ({ data }) => (questions += data === 'whoLeads');
  Object.assign(app, {
    lead: () => void app.opened.whileLeading('job', new AbortController().signal, async (signal) => {
      terms += 1;
      signal.addEventListener('abort', () => (terms -= 1));
    }),
    leads: () => ({
      rooms: locks.has('odradek/chat/rooms'),
      sender: locks.has('odradek/chat/outbox'),
      job: terms > 0,
      broker: app.opened.getSnapshot().isLeader,
    }),
    steals: () => steals,
    questions: () => questions,
    async write(value) {
      await app.publish(value);
      await app.opened.send('local', { value });
      await app.opened.publish('orders', { value });
      await app.opened.flush();
    },
  });`;
const all = (leads: boolean) => ({ rooms: leads, sender: leads, job: leads, broker: leads });
/** What a tab leads while both tabs answer. */
const beside = (version: string, leads: boolean) => ({
  ...all(leads),
  rooms: version === 'present',
});

let site: RoomsSite;
beforeAll(async () => {
  site = await startRoomsSite({
    earlier: [earlierPackage('e8f260b7'), SOURCE],
    present: [INSTALLED, SOURCE],
  });
});
afterAll(() => site[Symbol.asyncDispose]());

it.each([
  ['earlier', 'present'],
  ['present', 'earlier'],
])('the %s version leads, until a tab of the %s version has to take over', async (one, other) => {
  await using profile = await temporaryFolder();
  await using browser = await PersistentBrowser.start(profile.path);
  const server = await startInProcess({
    memory: true,
    config: { 'odradek.websocket.allowed.origins': 'http://127.0.0.1:*' },
  });
  onTestFinished(() => server.dispose());
  const { host, port } = server.addresses.http!;
  const open = async (name: string): Promise<Page> => {
    const page = await site.visit(browser.tabs, name);
    await call(page, 'open', 'ann', one, { upstream: `ws://${host}:${port}` });
    await call(page, 'lead');
    return page;
  };
  const leads = (page: Page) => expect.poll(() => call(page, 'leads'));
  const first = await open(one);
  await leads(first).toEqual(all(true));
  const second = await open(other);
  await call(second, 'write', 'one');
  await until(async () => (await call<number>(first, 'questions')) >= QUESTIONS);
  expect([await call(first, 'leads'), await call(second, 'leads')]).toEqual([
    beside(one, true),
    beside(other, false),
  ]);
  expect(await call(second, 'steals')).toBe(other === 'present' ? 1 : 0);

  const devtools = await browser.tabs.newCDPSession(first);
  await devtools.send('Page.setWebLifecycleState', { state: 'frozen' });
  await call(second, 'write', 'two');
  await leads(second).toEqual(all(true));
  await devtools.send('Page.setWebLifecycleState', { state: 'active' });
  await call(first, 'write', 'three');
  await leads(first).toEqual(beside(one, false));
  await leads(second).toEqual(beside(other, true));

  await second.close();
  await call(first, 'write', 'four');
  await leads(first).toEqual(all(true));
  await expect.poll(() => call(first, 'shown')).toBe('one,two,three,four');
  expect(await site.stored(one)).toBe('one,two,three,four');
});
