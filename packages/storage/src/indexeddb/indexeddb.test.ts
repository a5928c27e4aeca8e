/**
 * Tests how a broker's files are stored in IndexedDB, what happens when the connection to the database ends, and how
 * another web page takes over the database.
 */
import type { Volume } from '@odradek/ports';
import { deleteDB, openDB } from 'idb';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cdp, server } from 'vitest/browser';
import { SCHEMA_VERSION } from './connect.ts';
import { Database } from './database.ts';
import { EXTENT_BYTES, readBytes } from './extents.ts';
import { openIndexedDbVolume } from './index.ts';
import type { JournalEntry } from './journal.ts';
import { newDatabaseName, refuseNextPut } from './testing.ts';

/** The part of the DevTools protocol that the tests use. */
const devtools = (): { send(method: string, params?: object): Promise<unknown> } =>
  cdp() as unknown as { send(method: string, params?: object): Promise<unknown> };

const filled = (length: number, value: number): Uint8Array => new Uint8Array(length).fill(value);

describe('a volume in IndexedDB', () => {
  const opened: Volume[] = [];
  const open = async (name: string): Promise<Volume> => {
    const volume = await openIndexedDbVolume({ name, openTimeoutMs: 5_000 });
    opened.push(volume);
    return volume;
  };
  afterEach(async () => {
    for (const volume of opened.splice(0)) {
      await volume.close();
      await deleteDB(volume.traits.location.slice('indexeddb:'.length));
    }
  });

  it.each(['the browser closes the connection', 'a minute has passed'])(
    'gives up a transaction without events when %s',
    async (when) => {
      const volume = await open(newDatabaseName());
      vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
      const listen = vi.spyOn(IDBTransaction.prototype, 'addEventListener').mockReturnValue();
      onTestFinished(() => void (vi.useRealTimers(), listen.mockRestore()));
      const begun = new Promise<IDBDatabase>((resolve) =>
        listen.mockImplementation(function (this: IDBTransaction) {
          resolve(this.db);
        }),
      );
      const outcome = volume.replace('file', filled(1, 1)).catch((error: unknown) => error);
      const connection = await begun;
      if (when === 'a minute has passed') vi.advanceTimersByTime(60_000);
      else connection.dispatchEvent(new Event('close'));
      expect(await outcome).toMatchObject({ kind: 'closed' });
    },
  );

  /** Reads the position and length of a file's values directly from the database, without the volume. */
  async function layout(
    name: string,
    file = 'log',
  ): Promise<readonly [position: number, length: number][]> {
    const db = await openDB(name);
    const [keys, values] = await Promise.all([
      db.getAllKeys('extents') as Promise<[string, number][]>,
      db.getAll('extents') as Promise<Uint8Array[]>,
    ]);
    db.close();
    return keys.flatMap(([owner, position], i) =>
      owner === file ? [[position, values[i]!.length] as const] : [],
    );
  }

  it('combines small appends to many files into values of 1 MiB', async () => {
    const name = newDatabaseName();
    const volume = await open(name);
    const files = await Promise.all(Array.from({ length: 20 }, (_, i) => volume.open(`${i}/log`)));
    const chunk = 48 * 1024;
    const count = Math.ceil(EXTENT_BYTES / chunk) + 5;
    for (let i = 0; i < count; i++)
      await Promise.all(files.map((file) => file.append([filled(chunk, i)])));
    for (const file of files) {
      expect((await layout(name, file.name))[0]).toEqual([0, EXTENT_BYTES]);
      const whole = await file.read(0, file.sizeBytes);
      expect(whole.length).toBe(count * chunk);
      expect(whole.findIndex((byte, at) => byte !== Math.floor(at / chunk))).toBe(-1);
      expect(await file.read(EXTENT_BYTES - 10, 20)).toEqual(
        whole.slice(EXTENT_BYTES - 10, EXTENT_BYTES + 10),
      );
    }
  });

  it('returns the same bytes from the extents, from the journal, and from the journal of the previous owner', async () => {
    const name = newDatabaseName();
    let volume = await open(name);
    let file = await volume.open('log');
    for (let i = 0; i < 6; i++) await file.append([filled(100_000, i)]);
    expect(await layout(name)).toEqual([]);
    expect(await volume.list('')).toEqual([{ name: 'log', sizeBytes: 600_000 }]);
    await file.truncate(450_000);
    await file.append([filled(50_000, 9)]);
    await volume.close();
    volume = await open(name);
    expect(await volume.list('')).toEqual([{ name: 'log', sizeBytes: 500_000 }]);
    file = await volume.open('log');
    for (let i = 0; i < 7; i++) await file.append([filled(100_000, 10 + i)]);
    const whole = await file.read(0, 2_000_000);
    expect(whole.length).toBe(1_200_000);
    const bytesAt = [0, 399_999, 449_999, 450_000, 499_999, 500_000, 1_199_999];
    expect(bytesAt.map((at) => whole[at])).toEqual([0, 3, 4, 9, 9, 10, 16]);
    expect(await file.read(450_000, 100_000)).toEqual(whole.slice(450_000, 550_000));
    expect(await file.read(600_001, 300_000)).toEqual(whole.slice(600_001, 900_001));
    await file.truncate(500_001);
    expect(await file.read(499_999, 10)).toEqual(Uint8Array.of(9, 10));
    await file.close();
    expect((await volume.readSmall('log'))?.length).toBe(500_001);
    await volume.remove('log');
    await volume.close();
    expect(await (await open(name)).list('')).toEqual([]);
  });

  it('reads a database of version 1, which has no journal', async () => {
    const name = newDatabaseName();
    const db = await openDB(name, 1, {
      upgrade(old) {
        for (const store of ['files', 'extents', 'owner']) old.createObjectStore(store);
      },
    });
    await db.put('owner', 7, 'owner');
    await db.put('files', 3, 'log');
    await db.put('extents', filled(3, 1), ['log', 0]);
    db.close();
    const file = await (await open(name)).open('log');
    await file.append([filled(2, 2)]);
    expect(await file.read(0, 10)).toEqual(Uint8Array.of(1, 1, 1, 2, 2));
  });

  it('writes a large append as large values, and does not combine a few values', async () => {
    const name = newDatabaseName();
    const file = await (await open(name)).open('log');
    await file.append([filled(2 * EXTENT_BYTES + 5, 1)]);
    for (let i = 0; i < 2; i++) await file.append([filled(EXTENT_BYTES / 2, 2)]);
    expect((await layout(name)).map(([position]) => position)).toEqual([
      0,
      EXTENT_BYTES,
      2 * EXTENT_BYTES,
      2 * EXTENT_BYTES + 5,
      2 * EXTENT_BYTES + 5 + EXTENT_BYTES / 2,
      3 * EXTENT_BYTES,
    ]);
  });

  it('deletes all values of a removed file', async () => {
    const name = newDatabaseName();
    const volume = await open(name);
    const file = await volume.open('log');
    await file.append([filled(3_000_000, 1)]);
    await file.close();
    await volume.remove('log');
    expect(await layout(name)).toEqual([]);
  });

  it('repeats a failed transaction for each of its files separately', async () => {
    const volume = await open(newDatabaseName());
    const [one, other] = await Promise.all([volume.open('one'), volume.open('other')]);
    refuseNextPut('QuotaExceededError');
    await Promise.all([one.append([filled(10, 1)]), other.append([filled(10, 2)])]);
    expect(await other.read(0, 10)).toEqual(filled(10, 2));
  });

  it('reports its actual durability', async () => {
    expect((await open(newDatabaseName())).traits.durability).toBe('disk');
    const relaxed = await openIndexedDbVolume({ name: newDatabaseName(), durability: 'relaxed' });
    opened.push(relaxed);
    expect(relaxed.traits.durability).toBe('os');
  });

  it('is closed with the reason when another page deletes the database', async () => {
    const name = newDatabaseName();
    const volume = await open(name);
    const file = await volume.open('log');
    await file.append([filled(10, 1)]);
    await deleteDB(name);
    const gone = { kind: 'closed', message: expect.stringContaining('deletes or upgrades') };
    await expect(file.append([filled(10, 1)])).rejects.toMatchObject(gone);
    await expect(file.read(0, 1)).rejects.toMatchObject(gone);
    await expect(volume.replace('vote', filled(1, 1))).rejects.toMatchObject(gone);
    await expect(volume.list('')).rejects.toMatchObject(gone);
    await volume.close();
    expect(await (await open(name)).list('')).toEqual([]);
  });

  // Only Chromium has a command that clears the storage.
  if (server.browser === 'chromium')
    it('is closed with the reason when the storage is cleared', async () => {
      const name = newDatabaseName();
      const volume = await open(name);
      const file = await volume.open('log');
      const appends = Promise.allSettled(
        Array.from({ length: 50 }, () => file.append([filled(300_000, 1)])),
      );
      await devtools().send('Storage.clearDataForOrigin', {
        origin: location.origin,
        storageTypes: 'indexeddb',
      });
      await appends;
      await expect(file.append([filled(10, 1)])).rejects.toMatchObject({
        kind: 'closed',
        message: expect.stringContaining('closed by the browser'),
      });
      await volume.close();
      expect(await (await open(name)).list('')).toEqual([]);
    });

  it('does not open a database that a newer version of the program has written', async () => {
    const name = newDatabaseName();
    (await openDB(name, 99)).close();
    await expect(open(name)).rejects.toMatchObject({
      kind: 'failed',
      message: expect.stringContaining('newer version'),
    });
    await deleteDB(name);
  });

  it('fails after a timeout if another page prevents an upgrade or the browser does not answer', async () => {
    const options = { location: 'here', durability: 'strict', openTimeoutMs: 300 } as const;
    const name = newDatabaseName();
    const unresponsive = await openDB(name, SCHEMA_VERSION);
    await expect(
      Database.open({ ...options, name, schemaVersion: SCHEMA_VERSION + 1 }),
    ).rejects.toMatchObject({
      kind: 'locked',
      message: expect.stringContaining('close or reload'),
    });
    await expect(Database.open({ ...options, name })).rejects.toMatchObject({
      kind: 'failed',
      message: expect.stringContaining('did not answer within 300 ms'),
    });
    unresponsive.close();
    await deleteDB(name);
  });

  it('can be taken from an owner that hangs, which gets an error when it continues', async () => {
    const name = newDatabaseName();
    const hung = await open(name);
    const file = await hung.open('log');
    await file.append([filled(10, 1)]);
    const late = file.append([filled(5_000_000, 2)]);
    const next = await openIndexedDbVolume({ name, takeOver: true });
    opened.push(next);
    const again = await next.open('log');
    const { sizeBytes } = again;
    await late.catch(() => {});
    await expect(file.append([filled(1, 3)])).rejects.toMatchObject({
      kind: 'closed',
      message: expect.stringContaining('taken over'),
    });
    // The late append is stored completely or not at all.
    expect([10, 5_000_010]).toContain(sizeBytes);
    expect((await again.read(0, 6_000_000)).length).toBe(sizeBytes);
    expect(await next.list('')).toEqual([{ name: 'log', sizeBytes }]);
  });

  it('rejects changes of an owner whose lock was stolen', async () => {
    const options = { location: 'here', durability: 'strict', openTimeoutMs: 2_000 } as const;
    const name = newDatabaseName();
    const hung = await Database.open({ ...options, name });
    await hung.change((transaction) => transaction.objectStore('files').put(1, 'size'));
    const next = await Database.open({ ...options, name });
    await expect(
      hung.change((transaction) => transaction.objectStore('files').put(2, 'size')),
    ).rejects.toMatchObject({ kind: 'closed', message: expect.stringContaining('taken over') });
    const size = await next.read((transaction) => transaction.objectStore('files').get('size'));
    expect(size).toBe(1);
    next.end('is closed');
    await deleteDB(name);
  });

  it('rejects and ignores appends of an owner whose lock was stolen', async () => {
    const options = { location: 'here', durability: 'strict', openTimeoutMs: 2_000 } as const;
    const name = newDatabaseName();
    const entry = (position: number, value = position): JournalEntry => ({
      name: 'log',
      position,
      bytes: filled(10, value),
    });
    const hung = await Database.open({ ...options, name });
    await hung.writeJournal([entry(0)]);
    const next = await Database.open({ ...options, name });
    await next.writeJournal([entry(10)]);
    await expect(hung.writeJournal([entry(10, 66)])).rejects.toMatchObject({
      kind: 'closed',
      message: expect.stringContaining('taken over'),
    });
    next.end('is closed');
    const last = await Database.open({ ...options, name });
    const bytes = await last.read((transaction) => readBytes(transaction, 'log', 0, 100));
    expect(bytes).toEqual(Uint8Array.of(...filled(10, 0), ...filled(10, 10)));
    last.end('is closed');
    await deleteDB(name);
  });
});
