/** Tests changes that reach the server after it has deleted their document. */
import type { FrontRoom } from '@odradek/rooms/client';
import { expect, it, vi } from 'vitest';
import { startBrowser, type Browser, type Tab } from './browser.ts';
import { notes, piecesOf, startNoteServer, type NoteServer } from './notes.ts';

const stateOf = ({ front }: Tab): string => front.room('note').getSnapshot().state;

/** Returns a tab that has the room's text from its storage, and no connection. */
async function openOffline(browser: Browser): Promise<Tab> {
  const online = await browser.open();
  await expect.poll(() => online.text.toString()).toBe('saved');
  await online.kill();
  browser.isOffline = true;
  const tab = await browser.open();
  expect(tab.text.toString()).toBe('saved');
  return tab;
}

async function begin(server: NoteServer, text: string): Promise<void> {
  const bob = await server.open('bob');
  bob.text.insert(0, text);
  await bob.provider.flush();
  await bob.provider.destroy();
}

async function start() {
  const server = await startNoteServer();
  await begin(server, 'saved');
  return { server, browser: await startBrowser(server, 'ada') };
}

async function sendOutbox(browser: Browser): Promise<void> {
  await browser.sendOutbox();
  await expect.poll(() => browser.pendingCount()).toBe(0);
}

async function expectDeleted(browser: Browser, { front, provider }: Tab): Promise<void> {
  browser.isOffline = false;
  front.resume();
  await expect.poll(() => provider.getSnapshot().error).toMatchObject({ errorName: 'Deleted' });
  await expect.poll(() => front.getSnapshot()).toMatchObject({ pending: 0, refused: 0 });
}

async function expectWhole(server: NoteServer, text: string): Promise<void> {
  const reader = await server.open('cy');
  expect([reader.text.toString(), reader.provider.getSnapshot().hasGaps]).toEqual([text, false]);
}

/** The tab writes as it does while it takes a dead connection for a working one. */
function ignoreOutage({ front }: Tab): void {
  const room = front.room('note') as FrontRoom;
  vi.spyOn(room, 'repeat').mockImplementation((_, key, fields) => room.update(notes, key, fields));
}

it.each([
  ['open', ''],
  ['open', 'new'],
  ['closed', ''],
  ['closed', 'new'],
])('an offline change leaves no gap if its tab is %s (new text: "%s")', async (how, text) => {
  const { server, browser } = await start();
  const tab = await openOffline(browser);
  await tab.type(' typed');
  if (how === 'closed') await tab.kill();
  await server.broker.room('note').delete();
  if (text !== '') await begin(server, text);
  await (how === 'closed' ? sendOutbox(browser) : expectDeleted(browser, tab));
  await expectWhole(server, text);
});

it.each(['its own tab', 'the next tab'])(
  'a change from an unnoticed outage is removed by %s, and the new text stays',
  async (which) => {
    const { server, browser } = await start();
    let tab = await openOffline(browser);
    ignoreOutage(tab);
    await tab.type(' typed');
    if (which === 'the next tab') {
      await tab.kill();
      tab = await browser.open();
    }
    await server.broker.room('note').delete();
    await begin(server, 'new');
    await expectDeleted(browser, tab);
    await expectWhole(server, 'new');
    expect(piecesOf(await server.open('dee'))).toHaveLength(1);
  },
);

it.each(['written', 'imported'])(
  'an offline change of a document that was %s after a deletion arrives',
  async (how) => {
    const { server, browser } = await start();
    const room = server.broker.room('note');
    const rows = await room.read(notes);
    await room.delete();
    if (how === 'written') await begin(server, 'saved');
    else
      for (const { key, value } of rows)
        await room.publish(notes, { key: key === 'head' ? key : `i${key}`, value });
    const tab = await openOffline(browser);
    const repeat = vi.spyOn(tab.front.room('note') as FrontRoom, 'repeat');
    await tab.type(' typed');
    // A real import keeps the times of the rows, which may lie before the deletion.
    expect(repeat).toHaveBeenCalledTimes(how === 'written' ? 1 : 0);
    await tab.kill();
    await sendOutbox(browser);
    await expectWhole(server, 'saved typed');
  },
);

it('an open document writes a change again that the erasure of its author has dropped', async () => {
  const { server, browser } = await start();
  const tab = await openOffline(browser);
  await tab.type(' typed');
  await server.broker.eraseAuthor('ada', { rows: { notes: 'keep' } });
  const reader = await server.open('cy');
  browser.isOffline = false;
  tab.front.resume();
  await expect.poll(() => (tab.clock.advance(1000), reader.text.toString())).toBe('saved typed');
});

it('a tab that opens online tells of the deletion that has dropped a change', async () => {
  const { server, browser } = await start();
  const tab = await openOffline(browser);
  await tab.type(' typed');
  await tab.kill();
  await server.broker.room('note').delete();
  await begin(server, 'new');
  browser.isOffline = false;
  await expectDeleted(browser, await browser.open());
  await expectWhole(server, 'new');
});

it('a document that is begun offline after a deletion arrives', async () => {
  const { server, browser } = await start();
  await server.broker.room('note').delete();
  browser.isOffline = true;
  const tab = await browser.open();
  for (const word of ['new', ' text']) await tab.type(word);
  await tab.kill();
  await sendOutbox(browser);
  await expectWhole(server, 'new text');
});

it('a change in a joined room costs the server no search for a deletion', async () => {
  const { browser } = await start();
  const tab = await browser.open();
  await expect.poll(() => [stateOf(tab), tab.text.toString()]).toEqual(['joined', 'saved']);
  const repeat = vi.spyOn(tab.front.room('note') as FrontRoom, 'repeat');
  await tab.type(' typed');
  await tab.provider.flush();
  expect(repeat).not.toHaveBeenCalled();
});
