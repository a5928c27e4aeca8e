/** Tests a document whose earlier changes are lost both in a restore and with a browser's storage. */
import { RoomError } from '@odradek/rooms';
import { RoomProvider } from '@odradek/yjs';
import { describe, expect, it, vi } from 'vitest';
import * as Y from 'yjs';
import { startBrowser, type Browser, type Tab } from './browser.ts';
import { notes, startNoteServer, startWithBackup, type NoteServer } from './notes.ts';

const MINUTE_MS = 60_000;
const STORAGE_FAILED = new RoomError({ errorName: 'StorageFailed', reason: 'the disk is full' });

/** The server has 'saved lost', and its backup has 'saved'. */
async function startWithText() {
  const { server, backUp, restore } = await startWithBackup();
  const browser = await startBrowser(server, 'ada');
  const tab = await browser.open();
  await tab.type('saved');
  await tab.provider.flush();
  await backUp();
  tab.front.resume();
  await tab.type(' lost');
  await tab.provider.flush();
  return { server, restore, browser, tab };
}

/** Lets the browser send its outbox, and expects the text at a new reader. */
async function expectText(server: NoteServer, browser: Browser, text: string): Promise<void> {
  await browser.sendOutbox();
  const bob = await server.open('bob');
  await expect.poll(() => bob.text.toString()).toBe(text);
  expect(bob.provider.getSnapshot().hasGaps).toBe(false);
}

describe('after the storage was cleared', () => {
  it.each(['restore clear type', 'clear restore type', 'clear type restore', 'clear restore'])(
    'no text is lost if the tab ends offline after: %s',
    async (steps) => {
      const { server, restore, browser, tab } = await startWithText();
      browser.isOffline = true;
      for (const step of steps.split(' '))
        if (step === 'restore') await restore();
        else if (step === 'clear') await tab.clearStorage();
        else await tab.type(' later');
      await tab.kill();
      await expectText(server, browser, steps.includes('type') ? 'saved lost later' : 'saved lost');
    },
  );

  it('no text is lost in a restore that comes after the end of the tab', async () => {
    const { server, restore, browser, tab } = await startWithText();
    await tab.clearStorage();
    await tab.type(' later');
    await tab.provider.flush();
    await tab.kill();
    await restore();
    await expectText(server, browser, 'saved lost later');
  });

  it.each(['the open provider', 'a new provider'])(
    'a tab that has only read writes nothing until the first edit in %s',
    async (which) => {
      const { server, restore, browser, tab: first } = await startWithText();
      await first.kill();
      const tab = await browser.open();
      const update = vi.spyOn(tab.front.room('note'), 'update');
      await tab.clearStorage();
      let { provider } = tab;
      if (which === 'a new provider') {
        await provider.destroy();
        provider = new RoomProvider(tab.front.room('note'), notes);
      }
      await provider.flush();
      await expect.poll(() => provider.doc.getText().toString()).toBe('saved lost');
      expect(update).not.toHaveBeenCalled();
      provider.doc.getText().insert('saved lost'.length, ' later');
      await provider.flush();
      await provider.destroy();
      await tab.kill();
      await restore();
      await expectText(server, browser, 'saved lost later');
    },
  );

  it('the unsent text of an earlier tab is stored again', async () => {
    const { server, restore, browser, tab: first } = await startWithText();
    browser.isOffline = true;
    await restore();
    await first.type(' later');
    await first.kill();
    const tab = await browser.open();
    await expect.poll(() => tab.text.toString()).toBe('saved lost later');
    await tab.clearStorage();
    await tab.kill();
    await expectText(server, browser, 'saved lost later');
  });

  it('refused text is stored again', async () => {
    const { server, browser, tab } = await startWithText();
    server.readers.add('ada');
    await tab.type(' refused');
    await expect(tab.provider.flush()).rejects.toThrow('read only');
    await tab.clearStorage();
    await expect.poll(() => tab.front.getSnapshot()).toMatchObject({ pending: 0 });
    await tab.kill();
    const next = await browser.open();
    await expect.poll(() => next.text.toString()).toBe('saved lost refused');
  });

  it('a failed write of the whole document is repeated', async () => {
    const { server, restore, browser, tab } = await startWithText();
    vi.spyOn(tab.front.room('note'), 'update').mockRejectedValue(STORAGE_FAILED);
    await tab.clearStorage();
    await expect(tab.provider.flush()).rejects.toBe(STORAGE_FAILED);
    await expect.poll(() => tab.front.room('note').getSnapshot().state).toBe('joined');
    vi.mocked(tab.front.room('note').update).mockRestore();
    await tab.type(' later');
    tab.clock.advance(1000);
    await expect.poll(() => tab.provider.getSnapshot()).toMatchObject({ hasUnsent: false });
    await tab.kill();
    await restore();
    await expectText(server, browser, 'saved lost later');
  });

  it('a storage that cannot take the whole document gets it three times', async () => {
    const { tab } = await startWithText();
    const update = vi.spyOn(tab.front.room('note'), 'update').mockRejectedValue(STORAGE_FAILED);
    await tab.clearStorage();
    await expect.poll(() => tab.front.room('note').getSnapshot().state).toBe('joined');
    for (let attempt = 0; attempt < 3; attempt++) {
      await expect(tab.provider.flush()).rejects.toBe(STORAGE_FAILED);
      tab.provider.resume();
    }
    await tab.provider.flush();
    expect(update.mock.calls.filter(([, key]) => key !== 'head')).toHaveLength(3);
  });
});

describe('a change that depends on a missing one', () => {
  /** Returns a tab that reads, and a function that writes the edit's change with an index. The room has only the second. */
  async function startReader(edit: (text: Y.Text) => void) {
    const server = await startNoteServer();
    const source = new Y.Doc();
    const updates: Uint8Array[] = [];
    source.on('update', (update) => updates.push(update));
    edit(source.getText());
    const { client } = await server.open('ada');
    async function write(index: number): Promise<void> {
      const fields = { [`w.${index}`]: Buffer.from(updates[index]!).toString('base64') };
      await client.room('note').update(notes, String(index), fields);
      await client.flush();
    }
    await write(1);
    const browser = await startBrowser(server, 'bob');
    return { browser, write, tab: await browser.open() };
  }

  const typeLetters = (text: Y.Text): void => {
    for (const letter of 'abcd') text.insert(text.length, letter);
  };
  const typeAndDelete = (text: Y.Text): void => {
    text.insert(0, 'ab');
    text.delete(0, 1);
  };
  const joined = ({ front }: Tab): Promise<void> =>
    expect.poll(() => front.room('note').getSnapshot().state).toBe('joined');

  it.each([
    ['an insertion', typeLetters, 'ab'],
    ['a deletion', typeAndDelete, 'b'],
  ])('is shown at once, and reported once after a minute: %s', async (_, edit, whole) => {
    const { tab, write } = await startReader(edit);
    await joined(tab);
    expect(tab.provider.getSnapshot()).toMatchObject({ hasGaps: true, error: undefined });
    tab.clock.advance(MINUTE_MS - 1);
    expect(tab.errors).toEqual([]);
    tab.clock.advance(10 * MINUTE_MS);
    expect(tab.errors).toEqual(['UpdatesMissing']);
    await write(0);
    await expect.poll(() => tab.text.toString()).toBe(whole);
    expect(tab.provider.getSnapshot().hasGaps).toBe(false);
  });

  it('is not reported if each gap is filled within a minute', async () => {
    const { tab, write } = await startReader(typeLetters);
    await joined(tab);
    tab.clock.advance(MINUTE_MS - 1);
    await write(3);
    await write(0);
    await expect.poll(() => tab.text.toString()).toBe('ab');
    tab.clock.advance(MINUTE_MS - 1);
    await write(2);
    await expect.poll(() => tab.text.toString()).toBe('abcd');
    tab.clock.advance(10 * MINUTE_MS);
    expect(tab.errors).toEqual([]);
  });

  it('is reported only online, and not after the end of the provider', async () => {
    const { browser, tab: first } = await startReader(typeLetters);
    await joined(first);
    await first.provider.destroy();
    first.clock.advance(10 * MINUTE_MS);
    await first.kill();
    browser.isOffline = true;
    const tab = await browser.open();
    tab.clock.advance(10 * MINUTE_MS);
    expect([tab.provider.getSnapshot().hasGaps, first.errors, tab.errors]).toEqual([true, [], []]);
    browser.isOffline = false;
    tab.front.resume();
    await joined(tab);
    await expect.poll(() => (tab.clock.advance(MINUTE_MS), tab.errors)).toEqual(['UpdatesMissing']);
  });
});
