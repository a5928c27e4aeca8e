/** Tests a document whose earlier changes are lost both in a restore and with a browser's storage. */
import { RoomError, type RefusedWrite } from '@odradek/rooms';
import { RoomProvider } from '@odradek/yjs';
import type { FrontRoom } from '@odradek/rooms/client';
import { describe, expect, it, vi } from 'vitest';
import * as Y from 'yjs';
import { startBrowser, type Browser, type Tab } from './browser.ts';
import { notes, piecesOf, startNoteServer, startWithBackup, type NoteServer } from './notes.ts';

const MINUTE_MS = 60_000;
const STORAGE_FAILED = new RoomError({ errorName: 'StorageFailed', reason: 'the disk is full' });

/** The server has 'saved lost', and its backup has 'saved'. With `wasDeleted`, the room has had another document before. */
async function startWithText({ wasDeleted = false } = {}) {
  const { server, backUp, restore } = await startWithBackup();
  if (wasDeleted) {
    const bob = await server.open('bob');
    bob.text.insert(0, 'old');
    await bob.provider.flush();
    await bob.provider.destroy();
    await server.broker.room('note').delete();
  }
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

const joined = ({ front }: Tab): Promise<void> =>
  expect.poll(() => front.room('note').getSnapshot().state).toBe('joined');

const sent = ({ front }: Tab): Promise<void> =>
  expect.poll(() => front.getSnapshot()).toMatchObject({ pending: 0, refused: 0 });

/** Returns a function that counts the copies which the tab has begun to write. With `failure` none is stored. */
function watchCopies({ front }: Tab, failure?: Error): () => number {
  const room = front.room('note') as FrontRoom;
  const repeat = room.repeat.bind(room);
  const ids = new Set<string>();
  vi.spyOn(room, 'repeat').mockImplementation((topic, key, fields, sinceMs) => {
    ids.add(Object.keys(fields as object)[0]!.split(':')[0]!);
    return failure ? Promise.reject(failure) : repeat(topic, key, fields, sinceMs);
  });
  return () => ids.size;
}

/** Lets the pause pass after which a tab writes a copy by itself. */
async function pause(tab: Tab): Promise<void> {
  for (let passedMs = 0; passedMs < 5000; passedMs++) {
    tab.clock.advance(1);
    await tab.front.outbox.unsent();
  }
}

async function startWithLargeText(bytes: number, quotas = {}) {
  const server = await startNoteServer({}, quotas);
  const browser = await startBrowser(server, 'ada');
  const tab = await browser.open();
  await tab.type('x'.repeat(bytes));
  await tab.provider.flush();
  return { server, browser, tab };
}

/** The tab writes a copy offline, which is sent when no document is open. Returns the names of the refusals that the app discards. */
async function discardRestOfCopy(browser: Browser, tab: Tab): Promise<string[]> {
  const refusals: string[] = [];
  browser.isOffline = true;
  await tab.clearStorage();
  await tab.type(' later');
  await tab.kill();
  const next = await browser.open();
  await next.provider.destroy();
  next.front.onRefused((write) => (refusals.push(write.errorName), write.discard()));
  browser.isOffline = false;
  next.front.resume();
  await sent(next);
  await next.kill();
  return refusals;
}

describe('after the storage was cleared', () => {
  it('a tab that reaches the server keeps the text for a restore without any edit', async () => {
    const { server, restore, browser, tab } = await startWithText();
    await tab.clearStorage();
    await joined(tab);
    await pause(tab);
    await sent(tab);
    await tab.kill();
    await restore();
    await expectText(server, browser, 'saved lost');
  });

  it('a tab that cannot reach the server, as after a logout, stores nothing by itself', async () => {
    const { browser, tab } = await startWithText();
    browser.isOffline = true;
    await tab.clearStorage();
    await pause(tab);
    await tab.provider.destroy();
    expect(await tab.front.outbox.unsent()).toEqual({ pending: 0, refused: 0 });
  });

  it.each(['', ' later'])('a deleted document does not return (typed: "%s")', async (typed) => {
    const { server, browser, tab } = await startWithText();
    browser.isOffline = true;
    await tab.clearStorage();
    await tab.type(typed);
    await server.broker.room('note').delete();
    browser.isOffline = false;
    tab.front.resume();
    await expect.poll(() => tab.provider.getSnapshot().error?.message).toContain('Deleted');
    await pause(tab);
    await sent(tab);
    expect((await server.open('bob')).text.toString()).toBe('');
  });

  it.each(['without a document', 'in a new tab'])(
    'a deleted document does not return if the copy of an ended tab is sent %s',
    async (how) => {
      const { server, browser, tab } = await startWithText();
      browser.isOffline = true;
      await tab.clearStorage();
      await tab.type(' later');
      await tab.kill();
      await server.broker.room('note').delete();
      if (how === 'in a new tab') {
        const next = await browser.open();
        expect(next.text.toString()).toBe('saved lost later');
        browser.isOffline = false;
        next.front.resume();
        await sent(next);
        await expect.poll(() => next.provider.getSnapshot().error?.message).toContain('Deleted');
        await pause(next);
        await sent(next);
      } else {
        await browser.sendOutbox();
        await expect.poll(() => browser.pendingCount()).toBe(0);
      }
      expect((await server.open('bob')).text.toString()).toBe('');
    },
  );

  it('text that another provider has discarded does not return', async () => {
    const { server, tab } = await startWithText();
    const other = new RoomProvider(tab.front.room('note'), notes);
    server.readers.add('ada');
    await tab.type(' refused');
    await expect.poll(() => other.getSnapshot().error?.message).toContain('read only');
    await other.discard();
    server.readers.clear();
    await tab.clearStorage();
    await joined(tab);
    await pause(tab);
    await sent(tab);
    expect((await server.open('bob')).text.toString()).toBe('saved lost');
  });

  it('a user who may only read by now gets no error', async () => {
    const { server, tab } = await startWithText();
    const copies = watchCopies(tab);
    server.readers.add('ada');
    await tab.clearStorage();
    await joined(tab);
    await pause(tab);
    await sent(tab);
    expect(tab.provider.getSnapshot()).toMatchObject({ hasUnsent: false, error: undefined });
    expect([copies(), tab.errors]).toEqual([1, ['StorageCleared']]);
  });

  it.each(['online', 'offline'])(
    'a deleted document does not return with a refused copy that a new tab resumes %s',
    async (how) => {
      const { server, browser, tab } = await startWithText();
      server.readers.add('ada');
      await tab.clearStorage();
      await tab.type(' refused');
      await expect(tab.provider.flush()).rejects.toThrow('read only');
      await expect.poll(() => tab.front.getSnapshot()).toMatchObject({ pending: 0 });
      await tab.kill();
      server.readers.clear();
      await server.broker.room('note').delete();
      browser.isOffline = true;
      const next = await browser.open();
      await expect.poll(() => next.text.toString()).toBe('saved lost refused');
      if (how === 'online') {
        browser.isOffline = false;
        next.front.resume();
        await joined(next);
        await expect.poll(() => next.provider.getSnapshot().error?.message).toContain('Deleted');
      }
      next.provider.resume();
      await next.provider.destroy();
      await next.kill();
      await browser.sendOutbox();
      await expect.poll(() => browser.pendingCount()).toBe(0);
      expect((await server.open('bob')).text.toString()).toBe('');
    },
  );

  it.each(['at the first error', 'before the rows are read', 'when all is loaded'])(
    'a refused copy outlasts a restore in a room that was once deleted, if `resume` is called %s',
    async (when) => {
      const { server, restore, browser, tab } = await startWithText({ wasDeleted: true });
      server.readers.add('ada');
      await tab.clearStorage();
      await tab.type(' refused');
      await expect(tab.provider.flush()).rejects.toThrow('read only');
      await expect.poll(() => tab.front.getSnapshot()).toMatchObject({ pending: 0 });
      await tab.kill();
      server.readers.clear();

      const next = await browser.open();
      await next.provider.destroy();
      next.front.room('note').leave();
      const provider = new RoomProvider(next.front.room('note'), notes);
      const resumeSoon = () => queueMicrotask(() => provider.resume());
      const isWhole = () => provider.doc.getText().toString() === 'saved lost refused';
      if (when === 'at the first error')
        provider.subscribe(() => provider.getSnapshot().error && resumeSoon());
      else if (when === 'before the rows are read')
        provider.doc.on('update', () => isWhole() && resumeSoon());
      await expect.poll(() => provider.getSnapshot().isReady && isWhole()).toBe(true);
      await expect.poll(() => (provider.resume(), next.front.getSnapshot().refused)).toBe(0);
      await sent(next);
      await next.kill();
      await restore();
      await expectText(server, browser, 'saved lost refused');
    },
  );

  it('a copy that the storage has failed is reported without any edit', async () => {
    const { tab } = await startWithText();
    watchCopies(tab, STORAGE_FAILED);
    await tab.clearStorage();
    await joined(tab);
    await pause(tab);
    await expect.poll(() => tab.errors).toEqual(['StorageCleared', 'CopyNotKept']);
  });

  it.each([
    [200_000, ['StorageCleared', 'CopyNotKept']],
    [330_000, ['StorageCleared']],
  ])(
    'a quota of %i bytes does not stop a document of 100 kB, and causes %j',
    async (roomStoredBytes, errors) => {
      const { server, tab } = await startWithLargeText(100_000, { roomStoredBytes });
      const bob = await server.open('bob');
      const before = piecesOf(bob).length;
      await tab.clearStorage();
      await tab.type(' later');
      await sent(tab);
      await expect.poll(() => piecesOf(bob).length).toBeLessThanOrEqual(before + 1);
      await tab.type(' and more');
      await tab.provider.flush();
      await sent(tab);
      await expect.poll(() => bob.text.toString().slice(100_000)).toBe(' later and more');
      expect([tab.provider.getSnapshot().error, tab.errors]).toEqual([undefined, errors]);
    },
  );

  describe('with a quota that has space for a part of the copy', () => {
    const start = () => startWithLargeText(30_000, { roomStoredBytes: 60_000 });
    const isLastPiece = (fields = {}): boolean =>
      Object.keys(fields).some((name) => name.endsWith(':3:4'));

    /** The change and the copy are refused, and then the user may write again. */
    async function startRefused() {
      const { server, tab } = await start();
      const told = vi.fn<(write: RefusedWrite) => void>();
      tab.front.onRefused(told);
      server.readers.add('ada');
      await tab.clearStorage();
      await tab.type(' refused');
      await expect(tab.provider.flush()).rejects.toThrow('read only');
      await expect.poll(() => tab.front.getSnapshot()).toMatchObject({ pending: 0 });
      await expect.poll(() => told.mock.lastCall?.[0].value).toSatisfy(isLastPiece);
      await joined(tab);
      server.readers.clear();
      return { server, tab };
    }

    async function copiedPieces(server: NoteServer): Promise<string[]> {
      return piecesOf(await server.open('cy')).filter((name) => name.includes('@'));
    }

    it.each(['the quota', 'the storage'])(
      'a resumed copy that %s does not take neither stops the document nor stays',
      async (which) => {
        const { server, tab } = await startRefused();
        if (which === 'the storage')
          vi.spyOn(tab.front.room('note') as FrontRoom, 'repeat').mockRejectedValueOnce(
            STORAGE_FAILED,
          );
        tab.provider.resume();
        await tab.provider.flush();
        await expect.poll(() => tab.errors).toEqual(['StorageCleared', 'CopyNotKept']);
        await sent(tab);
        expect(tab.provider.getSnapshot()).toMatchObject({ hasUnsent: false, error: undefined });
        expect(await copiedPieces(server)).toEqual([]);
        expect((await server.open('bob')).text.toString().slice(30_000)).toBe(' refused');
      },
    );

    it('pieces whose rest the app has discarded take only space, and a full room is reported', async () => {
      const { server, browser, tab } = await start();
      expect(await discardRestOfCopy(browser, tab)).toContain('QuotaExceeded');
      const left = await copiedPieces(server);
      expect(left).not.toEqual([]);
      const next = await browser.open();
      await next.type(' more');
      await next.provider.flush();
      const { text, provider, errors } = await server.open('bob');
      expect(text.toString().slice(30_000)).toBe(' later more');
      expect([provider.getSnapshot().hasGaps, errors, next.errors]).toEqual([false, [], []]);
      await next.type('y'.repeat(8000));
      await expect(next.provider.flush()).rejects.toMatchObject({ errorName: 'QuotaExceeded' });
      expect(await copiedPieces(server)).toEqual(left);
    });

    it.each(['writer', 'reader'])('a %s who finds pieces of an ended tab goes on', async (role) => {
      const { server, browser, tab } = await start();
      browser.isOffline = true;
      await tab.clearStorage();
      await tab.type(' later');
      await tab.kill();
      await browser.sendOutbox();
      await expect.poll(() => browser.pendingCount()).toBe(0);
      expect(await copiedPieces(server)).not.toEqual([]);
      if (role === 'reader') server.readers.add('ada');
      const next = await browser.open();
      await expect.poll(() => next.errors).toEqual(['CopyNotKept']);
      await joined(next);
      await sent(next);
      expect((await copiedPieces(server)).length > 0).toBe(role === 'reader');
      expect(next.provider.getSnapshot().error).toBeUndefined();
      expect(next.text.toString().slice(30_000)).toBe(' later');
    });
  });

  it.each([
    [3, 1],
    [9, 0],
  ])('edits of a document of %i MiB arrive, with %i copies', async (mebibytes, count) => {
    const { tab } = await startWithLargeText(mebibytes * 2 ** 20);
    const copies = watchCopies(tab);
    await tab.clearStorage();
    await tab.type(' later');
    await tab.provider.flush();
    await tab.front.flush();
    expect([copies(), tab.provider.getSnapshot().error]).toEqual([count, undefined]);
    expect(tab.errors.includes('CopyNotKept')).toBe(count === 0);
  });

  it('one copy for each clearing serves all providers, also later ones', async () => {
    const { tab } = await startWithText();
    const room = tab.front.room('note');
    const others = [new RoomProvider(room, notes), new RoomProvider(room, notes)];
    await tab.type(' more');
    await tab.provider.flush();
    const copies = watchCopies(tab);
    for (const count of [1, 2]) {
      await tab.clearStorage();
      await joined(tab);
      await pause(tab);
      await sent(tab);
      // Two providers may draw the same pause.
      expect(copies()).toBeGreaterThanOrEqual(count);
    }
    const written = copies();
    expect(written).toBeLessThanOrEqual(4);
    others.push(new RoomProvider(room, notes));
    for (const other of others) {
      other.doc.getText().insert(0, 'new ');
      await other.destroy();
    }
    expect(copies()).toBe(written);
  });

  it.each(['restore clear type', 'clear restore type', 'clear type restore'])(
    'no text is lost if the tab ends offline after: %s',
    async (steps) => {
      const { server, restore, browser, tab } = await startWithText();
      browser.isOffline = true;
      for (const step of steps.split(' '))
        if (step === 'restore') await restore();
        else if (step === 'clear') await tab.clearStorage();
        else await tab.type(' later');
      await tab.kill();
      await expectText(server, browser, 'saved lost later');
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

  it('a copy that the storage has failed is repeated with the next edit', async () => {
    const { server, restore, browser, tab } = await startWithText();
    watchCopies(tab, STORAGE_FAILED);
    await tab.clearStorage();
    await tab.type(' later');
    await sent(tab);
    vi.mocked((tab.front.room('note') as FrontRoom).repeat).mockRestore();
    await tab.type(' again');
    await tab.kill();
    await restore();
    await expectText(server, browser, 'saved lost later again');
  });

  it('a storage that cannot take the copy gets it three times, and edits go on', async () => {
    const { tab } = await startWithText();
    const copies = watchCopies(tab, STORAGE_FAILED);
    await tab.clearStorage();
    for (const letter of 'abcde') {
      await tab.type(letter);
      await tab.provider.flush();
      await sent(tab);
    }
    expect([copies(), tab.errors]).toEqual([3, ['StorageCleared', 'CopyNotKept']]);
  });
});

it('merges, deletions, subdocuments and a second provider cause no gap', async () => {
  const server = await startNoteServer();
  const editors = [await server.open('ada'), await server.open('bob')];
  const reader = await server.open('cy');
  const seen = new Set<boolean>();
  for (const { provider } of [...editors, reader])
    provider.subscribe(() => seen.add(provider.getSnapshot().hasGaps));
  const { doc } = editors[0]!.provider;
  const stored = new Y.Doc();
  for (let round = 0; round < 60; round++) {
    for (const { text } of editors) {
      text.insert(text.length >> 1, 'word '.repeat(40));
      text.delete(text.length >> 2, 120);
    }
    doc.getMap('parts').set('part', new Y.Doc());
    Y.applyUpdate(stored, Y.encodeStateAsUpdate(doc));
    stored.getText().insert(0, 'stored ');
    Y.applyUpdate(doc, Y.encodeStateAsUpdate(stored), 'another provider');
    for (const { provider } of editors) await provider.flush();
    if (round % 20 === 19) seen.add((await server.open('dee')).provider.getSnapshot().hasGaps);
  }
  await expect.poll(() => reader.text.toString() === doc.getText().toString()).toBe(true);
  expect(piecesOf(reader).length).toBeLessThan(60);
  expect([...seen]).toEqual([false]);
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
