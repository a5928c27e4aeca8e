/** Tests changes that reach the server after it has deleted their document. */
import { expect, it } from 'vitest';
import { startBrowser, type Browser, type Tab } from './browser.ts';
import { notes, piecesOf, startNoteServer, type NoteServer } from './notes.ts';

const MINUTE_MS = 60_000;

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

it.each(['its own tab', 'the next tab'])(
  'an offline change is removed by %s, and the new text stays',
  async (which) => {
    const { server, browser } = await start();
    let tab = await openOffline(browser);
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

it("a closed tab's offline change is reported as a gap, and hides nothing of the new text", async () => {
  const { server, browser } = await start();
  const closed = await openOffline(browser);
  await closed.type(' typed');
  await closed.kill();
  await server.broker.room('note').delete();
  await begin(server, 'new');
  await sendOutbox(browser);
  const { text, clock, errors, provider } = await (await startBrowser(server, 'cy')).open();
  expect(text.toString()).toBe('new');
  await expect.poll(() => (clock.advance(MINUTE_MS), errors)).toEqual(['UpdatesMissing']);
  expect(provider.getSnapshot()).toMatchObject({ hasGaps: true, error: undefined });
  const bob = await server.open('bob');
  const added = 'x'.repeat(5000);
  for (const typed of [added, added]) {
    bob.text.insert(bob.text.length, typed);
    await bob.provider.flush();
  }
  await expect.poll(() => piecesOf(bob).every((name) => name.includes('.+'))).toBe(true);
  expect((await server.open('dee')).text.toString()).toBe(`new${added}${added}`);
  await expectDeleted(browser, await browser.open());
});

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
    await tab.type(' typed');
    await tab.kill();
    await sendOutbox(browser);
    await expectWhole(server, 'saved typed');
  },
);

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
