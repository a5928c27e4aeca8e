/** Opens what servers have stored about a restore of which nothing has told them (unnoted-restores/make.mjs). */
import { Consumer, Producer } from '@odradek/client';
import * as product from '@odradek/rooms';
import { hasResentWrites, type RefusedWrite, type StorageKey } from '@odradek/rooms/client';
import { hostJobs } from '@odradek/simulator/testing';
import {
  ClientPage,
  RoomsWorld,
  WirePage,
  startClient,
  whileStopped,
} from '@odradek/simulator/testing/rooms';
import { describe, expect, it } from 'vitest';
import { decodeValue } from '../../packages/rooms/src/adapters/encoding.ts';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';
import {
  appOf,
  appWithCallsOf,
  appWithChildrenOf,
  appWithEventsOf,
  appWithRoomsOf,
} from './unnoted-restores/app.ts';

interface Stored {
  readonly disk: StoredFiles;
  /** The storage of each user's page. */
  readonly pages: Readonly<Record<string, string>>;
  readonly nowMs: number;
}

const STATE = 'odradek.rooms.app.state';
/** Longer than a write waits for a lost one. */
const PATIENCE_MS = 70_000;
const RESTORED = expect.stringContaining('as in a restore');
/** A store from a compacted log cannot rule out a reused key. The server says so only if it has found no sign of a restore. */
const KEY_IN_DOUBT = expect.stringContaining('has taken its key');

const { app, tasks, plain, notes } = appOf(product);

async function open(name: string, served = app) {
  const { disk, pages, nowMs } = await storedData<Stored>(name);
  // With the seed of the data, the server would draw the ids of its predecessors.
  const world = new RoomsWorld({ seed: 2, app: served, jobs: hostJobs(), brokers: 1, servers: 1 });
  const volume = world.brokers[0]!.disk.memory.mount();
  for (const [file, bytes] of Object.entries(disk))
    await world.result(volume.replace(file, Buffer.from(bytes, 'base64')));
  await world.result(volume.close());
  await world.wait(nowMs);
  await world.start();
  const { cluster } = startClient(world.environment, 'program', 'program');

  /** The rows of the state topic whose keys begin with this text. */
  async function stateRows(prefix: string): Promise<Map<string, string>> {
    const rows = new Map<string, string>();
    const consumer = new Consumer(cluster, { from: 'earliest' });
    await world.result(consumer.assign([{ topic: STATE, partition: 0 }]));
    for (let batch; (batch = await world.result(consumer.poll(undefined, { waitMs: 1000 })));)
      for (const record of batch.records) {
        const key = Buffer.from(record.key!).toString();
        if (record.value === null) rows.delete(key);
        else if (key.startsWith(prefix)) rows.set(key, Buffer.from(record.value).toString());
      }
    await world.result(consumer.close());
    return rows;
  }

  async function pageOf(user: string): Promise<ClientPage> {
    const page = new ClientPage(world, user);
    const entries = decodeValue(pages[user]!) as [string, StorageKey, unknown][];
    await world.result(
      page.storage.transact('strict', async (all) => {
        for (const entry of entries) all.put(...entry);
      }),
    );
    return page;
  }

  const refused: RefusedWrite[] = [];
  return {
    world,
    refused,
    stateRows,
    pageOf,
    /** Afterwards the server builds its store again. */
    async deleteStateRows(prefix: string): Promise<void> {
      const producer = new Producer(cluster);
      for (const key of (await stateRows(prefix)).keys())
        await world.result(producer.send(STATE, { key: Buffer.from(key), value: null }));
      await whileStopped(world, async () => world.servers[0]!.store.lose());
    },
    async titleOf(topic: typeof tasks, key: string): Promise<string | undefined> {
      const row = await world.result(world.servers[0]!.server!.room('team').get(topic, key));
      return row?.value.title;
    },
    /** Opens the user's page on its stored data. Returns how many writes it has sent, and why any were refused. */
    async visit(user: string, client?: EarlierClient) {
      const page = await pageOf(user);
      page.client = client ?? page.client;
      const refusals: string[] = [];
      const front = page.front();
      front.onRefused((write) => {
        refusals.push(write.errorName);
        refused.push(write);
      });
      await page.lead();
      await world.wait(PATIENCE_MS);
      expect(page.received).toContain('welcome');
      expect(front.getSnapshot().pending).toBe(0);
      return { writes: page.sent.filter(({ type }) => type === 'write').length, refusals };
    },
  };
}

async function earlierClient(): Promise<EarlierClient> {
  const files = await storedData<StoredFiles>('rooms-client-2050c415');
  return (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
}

describe('an undone lane of edf17284', () => {
  const ROWS = '\u0000undone lanes|';

  it('refuses the pending write of a page of 0.3.0, and is then deleted', async () => {
    const { visit, titleOf, stateRows } = await open('undone-lanes-edf17284');
    expect((await visit('bob', await earlierClient())).refusals).toEqual(['Superseded']);
    expect(await titleOf(tasks, 'a')).toBe('public');
    expect((await stateRows(ROWS)).size).toBe(0);
  });

  it('is all that tells of the restore', async () => {
    const { visit, titleOf, deleteStateRows } = await open('undone-lanes-edf17284');
    await deleteStateRows(ROWS);
    await visit('bob', await earlierClient());
    expect(await titleOf(tasks, 'a')).toBe('secret');
  });
});

describe('the landmarks of fb51220f', () => {
  it('refuse a pending write on a lost row', async () => {
    const { visit, titleOf, refused } = await open('landmarks-fb51220f');
    expect((await visit('bob')).refusals).toEqual(['Superseded']);
    expect(refused).toMatchObject([{ reason: RESTORED }]);
    expect(await titleOf(tasks, 'a')).toBe('4');
  });

  it('have a lost write resent, but not one that was resent before', async () => {
    const { visit, titleOf } = await open('landmarks-fb51220f');
    expect(await visit('dan')).toEqual({ writes: 0, refusals: [] });
    expect(await visit('ann')).toEqual({ writes: 1, refusals: [] });
    expect(await titleOf(plain, 'b')).toBe('lost');
  });

  it('are all that tells of the restore of the private row', async () => {
    const { visit, refused, deleteStateRows } = await open('landmarks-fb51220f');
    await deleteStateRows('\u0000landmarks/');
    await visit('bob');
    expect(refused).toMatchObject([{ reason: KEY_IN_DOUBT }]);
  });
});

describe('the notes of watches of 27a002f0', () => {
  const ROWS = '\u0000watches/tasks/0|';

  it('vouch for a position whose record compaction has removed', async () => {
    const { world, visit, titleOf, stateRows, refused } = await open('watches-27a002f0');
    // Only the note of a jump of the clock has a third number.
    expect([...(await stateRows(ROWS)).values()].map((it) => JSON.parse(it).length)).toContain(3);
    await visit('bob');
    expect(refused).toMatchObject([{ reason: KEY_IN_DOUBT }]);
    await world.result(refused[0]!.resend().then((it) => it.settled()));
    expect(await titleOf(tasks, 'a')).toBe('secret');
  });

  it('are all that vouches for it', async () => {
    const { visit, titleOf, deleteStateRows, refused } = await open('watches-27a002f0');
    await deleteStateRows(ROWS);
    expect((await visit('bob')).refusals).toEqual(['Superseded']);
    expect(refused).toMatchObject([{ reason: RESTORED }]);
    expect(await titleOf(tasks, 'a')).toBe('4');
  });
});

it('a browser of 6c0b5945 knows of a refusal that a second restore has lost', async () => {
  const { visit, titleOf } = await open('last-undone-6c0b5945');
  expect((await visit('bob')).refusals).toEqual(['Superseded', 'Superseded']);
  expect(await titleOf(tasks, 'a')).toBe('public');
});

it('the mark of a call that was resent to 5cd2b200 gets its landmark again', async () => {
  const { world, stateRows, deleteStateRows } = await open('resent-call-5cd2b200');
  const prefix = '\u0000landmarks/plain/';
  await deleteStateRows(prefix);
  await world.wait(5000);
  const [row] = (await stateRows(prefix)).values();
  // Only a resent write has the third number, which is the hash of its name.
  expect(JSON.parse(row!)).toContainEqual([1, 1_760_000_016, 3_436_091_793]);
});

describe('a repeated call of 198041ad whose event has got another key', () => {
  const ROWS = '\u0000repeated events|';
  const { app: served, cite } = appWithEventsOf(product);

  async function openRenamed(name: string) {
    const keys = await storedData<{ formerKey: string; presentKey: string }>(name);
    const opened = await open(name, served);
    const { world, titleOf } = opened;
    /** Returns the key that is stored. */
    async function citeFormerKey(): Promise<string | undefined> {
      // Until it has accepted a call of the page, a server has other reasons to examine one.
      await world.wait(2 * PATIENCE_MS);
      const page = new ClientPage(world, 'bob');
      const room = page.front().room('team');
      await page.lead();
      room.rows(tasks).subscribe(() => {});
      for (const key of ['none', keys.formerKey]) {
        await world.result(room.mutate(cite, key).then((it) => it.settled()));
        await world.wait(1000);
      }
      return titleOf(tasks, 'cited');
    }
    return { ...keys, ...opened, citeFormerKey };
  }

  it('has a note, by which a new call gets the present key', async () => {
    const { citeFormerKey, presentKey } = await openRenamed('repeated-events-198041ad');
    expect(await citeFormerKey()).toBe(presentKey);
  });

  it('has nothing else that tells of the former key', async () => {
    const it = await openRenamed('repeated-events-198041ad');
    await it.deleteStateRows(ROWS);
    expect(await it.citeFormerKey()).toBe(it.formerKey);
  });

  it('has only parts of the key in its note, which an erasure need not remove', async () => {
    const { stateRows, presentKey } = await openRenamed('repeated-events-198041ad');
    const note = [ROWS + presentKey.slice(11, 18), presentKey.slice(0, 11)];
    expect([...(await stateRows(ROWS))]).toEqual([note]);
  });

  it('has a proof that brings the note back after a further restore', async () => {
    const { visit, stateRows, citeFormerKey, presentKey } =
      await openRenamed('noted-proof-198041ad');
    expect((await stateRows(ROWS)).size).toBe(0);
    expect(await visit('ann')).toEqual({ writes: 1, refusals: [] });
    expect((await stateRows(ROWS)).size).toBe(1);
    expect(await citeFormerKey()).toBe(presentKey);
  });
});

describe('the provenance of 1629db7b', () => {
  it('keeps erased data from returning, and gives a resent event its id', async () => {
    const { world, visit, titleOf } = await open('provenance-1629db7b');
    expect((await visit('bob')).refusals).toEqual(['Superseded', 'Superseded']);
    expect(await titleOf(plain, 'of ann')).toBeUndefined();
    const reader = new ClientPage(world, 'cat');
    const timeline = reader.front().room('team').timeline(notes);
    timeline.subscribe(() => {});
    await reader.lead();
    await world.until(() => timeline.getSnapshot().messages.length > 0);
    const [note, ...others] = timeline.getSnapshot().messages;
    expect([note!.value, others]).toEqual(['kept', []]);
    expect(Number(product.sharedIdOf(note!)!.split('@')[1])).toBeLessThan(note!.timestampMs);
  });

  it('lets an erasure find a row that has returned before it', async () => {
    const { world, titleOf } = await open('provenance-1629db7b');
    expect(await titleOf(plain, 'of eve')).toBe('dan');
    await world.result(world.servers[0]!.server!.eraseAuthor('eve', { rows: { plain: 'erase' } }));
    expect(await titleOf(plain, 'of eve')).toBeUndefined();
  });
});

it('an edit that waits for its event since bdd77d7c is erased by the position of the event', async () => {
  const name = 'early-edits-bdd77d7c';
  const { erased } = await storedData<{ readonly erased: { readonly offset: number } }>(name);
  const { world, visit } = await open(name);
  const isInFiles = (text: string): boolean =>
    [...world.brokers[0]!.disk.memory.files.values()].some((file) =>
      Buffer.from(file.read(0, file.sizeBytes)).includes(text),
    );
  const room = world.servers[0]!.server!.room('team');
  expect(isInFiles('edit to erase')).toBe(true);
  await world.result(room.erase(notes, erased));
  await visit('ann');
  expect(isInFiles('edit to erase')).toBe(false);
  expect(await world.result(room.read(notes))).toMatchObject([{ value: 'edit to keep' }]);
});

it('what a server of cc830b08 has noted of unsigned writes still holds', async () => {
  const name = 'unsigned-cc830b08';
  const { claimed } = await storedData<{ claimed: { offset: number; timestampMs: number } }>(name);
  const { world } = await open(name);
  const server = world.servers[0]!.server!;
  const ann = await WirePage.open(world, 'ann', { writer: 'w' });
  const lost = { sequence: 3, acceptedMs: claimed.timestampMs, origin: 9, isRepeated: true };
  expect(await ann.answer(ann.write('team', 'notes', 'erased', lost))).toMatchObject({
    errorName: 'Superseded',
  });
  await expect(world.result(server.room('team').remove(notes, claimed))).rejects.toMatchObject({
    errorName: 'EventUnclear',
  });
  expect(await world.result(server.eraseAuthor('eve'))).toMatchObject({
    isErased: false,
    remaining: [{ topic: 'plain', until: expect.stringContaining('"b" in team') }],
  });
});

it('an app that an earlier commit has started notes once since when its events are signed', async () => {
  const { world, stateRows } = await open('provenance-1629db7b');
  const times = async () =>
    [...(await stateRows(''))].flatMap(([key, value]) =>
      key.endsWith('signed since') ? value : [],
    );
  const noted = await times();
  expect(noted).toEqual([expect.stringMatching(/^\d{13}$/)]);
  await whileStopped(world, async () => {});
  expect(await times()).toEqual(noted);
});

it('a secret of 6b91cce9 is refused behind the tenth cancelled write, which is stored', async () => {
  const { visit, titleOf } = await open('withdrawn-span-6b91cce9');
  expect((await visit('bob')).refusals).toContain('Superseded');
  expect(await titleOf(tasks, 'a')).toBe('public');
});

it('a lost child returns whose parent an erasure of 5909867b has kept', async () => {
  const { app, comments } = appWithChildrenOf(product);
  const { world, visit } = await open('succession-5909867b', app);
  await whileStopped(world, async () => world.servers[0]!.store.lose());
  expect(await visit('bob')).toMatchObject({ refusals: [] });
  expect(await world.result(world.servers[0]!.server!.room('team').read(comments))).toHaveLength(1);
});

it('a lost event that a page of 8128ee4e has resent gets its former id', async () => {
  const { id } = await storedData<{ id: string }>('former-event-8128ee4e');
  const { world, visit } = await open('former-event-8128ee4e');
  expect(await visit('ann')).toEqual({ writes: 1, refusals: [] });
  const reader = new ClientPage(world, 'cat');
  const timeline = reader.front().room('team').timeline(notes);
  timeline.subscribe(() => {});
  await reader.lead();
  await world.until(() => timeline.getSnapshot().messages.length > 0);
  expect(timeline.getSnapshot().messages.map((it) => [it.value, product.sharedIdOf(it)])).toEqual([
    ['lost', id],
  ]);
});

describe('a loss that a page of c22dd4b8 knows of', () => {
  it('counts for a sign-out until the lost write is back', async () => {
    const { world, pageOf } = await open('known-loss-c22dd4b8');
    const page = await pageOf('ann');
    const front = page.front();
    page.setOffline(true);
    await page.lead();
    expect(await world.result(front.verifiedUnsent())).toMatchObject({ pending: 0, unverified: 2 });
    page.setOffline(false);
    await world.result(front.flush());
    const room = world.servers[0]!.server!.room('other');
    expect(await world.result(room.read(notes))).toMatchObject([{ value: 'other' }]);
    expect(await world.result(front.verifiedUnsent())).toMatchObject({ unverified: 0 });
  });

  it('does not keep a page of 0.3.0 from resending the lost write', async () => {
    const { visit } = await open('known-loss-c22dd4b8');
    expect(await visit('ann', await earlierClient())).toEqual({ writes: 1, refusals: [] });
  });
});

it('the resent writes that a page of 7cb72216 has counted are still known after a visit of 0.3.0', async () => {
  const { world, pageOf } = await open('resent-count-7cb72216');
  const page = await pageOf('ann');
  page.client = await earlierClient();
  const front = page.front();
  await page.lead();
  await world.result(front.room('team').publish('notes', { value: 'later' }));
  await world.result(front.flush());
  expect(await world.result(hasResentWrites(page.storage))).toBe(true);
});

it('a page of 80f2d277 reports the loss in the rooms that it has forgotten', async () => {
  const { world, pageOf } = await open('last-receipts-80f2d277', appWithRoomsOf(product).app);
  const page = await pageOf('ann');
  page.front();
  await page.lead();
  await world.until(() => page.errors.some(({ message }) => message.includes('in other rooms')));
  expect(page.errors).toMatchObject([{ errorName: 'RecordsLost' }]);
});

describe('the loss of a call that a page of 60fd350f has dropped at a denial', () => {
  it.each(['a restart', 'a sign-out', 'a visit of 0.3.0'])(
    'is reported after %s',
    async (cause) => {
      const { world, pageOf } = await open('dropped-call-60fd350f', appWithCallsOf(product).app);
      const page = await pageOf('ann');
      if (cause === 'a visit of 0.3.0') {
        const { client } = page;
        page.client = await earlierClient();
        await page.lead();
        await world.wait(PATIENCE_MS);
        page.crash();
        page.client = client;
      }
      const front = page.front();
      await page.lead();
      await world.wait(PATIENCE_MS);
      expect(page.errors).toEqual([]);
      const log = world.servers[0]!.server!.bridgePort().logOf('db');
      await world.result<unknown>(
        cause === 'a sign-out' ? front.verifiedUnsent() : log.noteIncarnation('second'),
      );
      await world.wait(PATIENCE_MS);
      expect(page.errors).toMatchObject([{ errorName: 'RecordsLost' }]);
    },
  );
});
