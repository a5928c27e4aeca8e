/** Opens what client-data/make.mjs has stored with the commits that first wrote each format. */
import { MemoryStorage, RoomFront, RoomSession } from '@odradek/rooms/client';
import { claimStorage, linkDirectly, observerOf, type StorageKey } from '@odradek/rooms/client';
import type { SessionOptions, Unstored } from '@odradek/rooms/client';
import { RoomProvider, yjsTopic } from '@odradek/yjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { findFolderServer } from '../../packages/cli/src/commands/room/folder-server.ts';
import { createFakeWorld } from '../../packages/cli/src/testing/fake-world.ts';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { decodeValue, fileStorage } from '../../packages/node/src/entries/storage.ts';
import { createNodeClock, createNodeRandom } from '../../packages/node/src/host.ts';
import { dialerInNode } from '../../packages/node/src/room-client.ts';
import { debugLog } from '../../packages/rooms/src/debug/entry.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import {
  ADDRESS,
  ROWS,
  appOf,
  linksOf,
  ordersOf,
  shelfOf,
  staffOf,
  writingOf,
} from './client-data/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Data = Record<'server' | 'device', StoredFiles> &
  Record<'tables' | 'cut' | 'folding' | 'whole' | 'brokers' | 'left', string> &
  Record<'wallTimeMs' | 'pid', number>;

const noNetwork = (): Promise<never> => Promise.reject(new Error('no network'));

function forThisTest<T extends AsyncDisposable>(resource: T): T {
  onTestFinished(async () => resource[Symbol.asyncDispose]());
  return resource;
}

async function folderWith(files: StoredFiles): Promise<string> {
  const { path } = forThisTest(await temporaryFolder());
  await unpack(files, path);
  return path;
}

async function start(name: string, app = appOf(product)) {
  const data = await storedData<Data>(name);
  const dataDir = await folderWith(data.server);
  const broker = forThisTest(await startBroker({ app, port: 0, dataDir }));
  const { url } = forThisTest(await siteOf(broker));
  const dial = await dialerInNode(url, {});
  // Kept writes expire by this clock.
  const clock = Object.assign(createNodeClock(), { wallTimeMs: () => data.wallTimeMs });
  /** `frames` has the text of both directions. */
  async function connect(
    storage: MemoryStorage,
    direct = dial,
    more: Partial<SessionOptions> = {},
    onError = (error: unknown): void => expect.fail(String(error)),
  ) {
    const frames: string[] = [];
    const options = { clock, random: createNodeRandom(), storage, dial: direct };
    const front = new RoomFront({ ...options, onError });
    const observe = observerOf(debugLog({ write: (line) => frames.push(line) }), front);
    const session = await RoomSession.open({ ...options, ...more, observe });
    onTestFinished(async () => void (await Promise.all([front.close(), session.close()])));
    linkDirectly(front, session);
    return { front, frames: () => frames.join('\n') };
  }
  return { data, url, clock, dial, connect, shop: broker.room('shop') };
}

async function storageWith(tables: string): Promise<MemoryStorage> {
  const storage = new MemoryStorage();
  await storage.transact('strict', async (all) => {
    for (const entry of decodeValue(tables) as [string, StorageKey, unknown][]) all.put(...entry);
  });
  return storage;
}

it('a storage knows its address and its app, and the app its age', async () => {
  const { data, url, clock, dial, connect, shop } = await start('own-app-623ad0e2');
  const storage = await storageWith(data.tables);
  const claim = (address: string, by = dial) => claimStorage(storage, { address, clock, dial: by });
  expect(await claim(ADDRESS, noNetwork)).toBeUndefined();
  expect(await claim(url, noNetwork)).toContain('belongs to the app');
  expect(await claim(url)).toBeUndefined();
  const { front, frames } = await connect(storage);
  await front.flush();
  expect(await shop.read('notes')).toMatchObject([{ value: 'unsent' }]);
  expect(frames()).toMatch(/ageMs=-?\d/);
});

it('a storage has the kept writes of the app that an empty server has replaced', async () => {
  const { data, dial, connect } = await start('former-app-fedae7d2');
  const storage = await storageWith(data.tables);
  const errors: unknown[] = [];
  const { front } = await connect(storage, dial, {}, (error) => void errors.push(error));
  const refused: unknown[] = [];
  front.onRefused((write) => refused.push(write));
  await expect.poll(() => refused).toMatchObject([{ errorName: 'OtherApp', value: 'between' }]);
  await expect
    .poll(() => storage.transact('read', (all) => all.list('kept')))
    .toMatchObject([{ receipt: [1, 0, expect.any(Number)] }]);
  expect(errors).toMatchObject([{ errorName: 'OtherApp' }]);
});

it('a storage knows the URL parameters that are in doubt', async () => {
  const { data, clock, connect, shop } = await start('borrowed-d48427d1');
  const storage = await storageWith(data.tables);
  const claim = { clock, dial: noNetwork, isShared: async () => true };
  expect(await claimStorage(storage, { ...claim, address: `${ADDRESS}?x=3` })).toBeUndefined();
  const { front } = await connect(storage);
  const refused: unknown[] = [];
  front.onRefused((write) => refused.push(write));
  await expect.poll(() => refused).toMatchObject([{ errorName: 'OtherApp', value: 'unsent' }]);
  expect(await shop.read('notes')).toEqual([]);
});

it('a storage knows that a token has led to another app', async () => {
  const { data, clock, dial } = await start('token-strict-1e2bbdb0');
  const storage = await storageWith(data.tables);
  const claim = (token: number, by: typeof dial = noNetwork) =>
    claimStorage(storage, { address: `${ADDRESS}?token=${token}`, clock, dial: by });
  expect(await claim(1)).toBeUndefined();
  expect(await claim(3)).toContain('is not known to be the same');
  expect(await claim(3, dial)).toBeUndefined();
});

it('a storage knows the claims of its token', async () => {
  const { data, clock } = await start('token-claims-769d1a03');
  const storage = await storageWith(data.tables);
  function claim(aud: string): Promise<string | undefined> {
    const claims = { iss: 'login', aud, sub: 'ann', exp: 2 };
    const token = `head.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.signature`;
    return claimStorage(storage, { address: `${ADDRESS}?token=${token}`, clock, dial: noNetwork });
  }
  expect(await claim('shop')).toBeUndefined();
  expect(await claim('blog')).toContain('is not known to be the same');
});

it.each([
  ['is kept', 'saved later'],
  ['was deleted', ''],
])('a spare copy of a Yjs document is sent to a room that %s', async (_, text) => {
  const { app, texts } = writingOf(product, yjsTopic);
  const { data, connect, shop } = await start('spare-copy-ba26efea', app);
  expect(data.tables).toMatch(/"origin":"\[\d+]"/);
  if (text === '') await shop.delete();
  await (await connect(await storageWith(data.tables))).front.flush();
  const { front } = await connect(new MemoryStorage());
  const provider = new RoomProvider(front.room('shop'), texts);
  await provider.ready();
  expect(provider.doc.getText().toString()).toBe(text);
  await provider.destroy();
});

it.each([
  ['earlier-writes-eafba459', /\[\[-?\d+,\d+,\d+,2,1]]/],
  ['relied-writes-b5e63ac6', /,3,2,0,-1]]/],
])('a write that names several pending writes of its row is stored: %s', async (name, origin) => {
  const { app, staff } = staffOf(product);
  const { data, connect, shop } = await start(name, app);
  expect(data.tables).toMatch(origin);
  await (await connect(await storageWith(data.tables))).front.flush();
  expect((await shop.get(staff, 'ann'))?.value).toEqual({ name: 'Annie', salary: 5 });
});

/** Its view reads the name. Unless `fate` is 'stored', its rule refuses the name Anna. */
function watchingNames(fate: string, staff = staffOf(product).staff) {
  const app = product.defineApp({
    topics: { staff },
    authenticate: () => ({ id: 'ada' }),
    rooms: {
      shop: {
        read: () => true,
        write: { staff: (_, { value }) => fate === 'stored' || value?.name !== 'Anna' },
        view: { staff: (_, { value }) => value.name !== '' },
      },
    },
  });
  return { app, staff };
}

it.each([
  ['stored', [], 7],
  ['refused', ['NotAllowed', 'Superseded'], 6],
])(
  'a write that a tab has left finds out that its premise is %s',
  async (fate, errorNames, salary) => {
    const { app, staff } = watchingNames(fate);
    const { data, connect, shop } = await start('left-premises-690b2ae0', app);
    expect(data.tables).toMatch(/,null,\[],\[\[1,/);
    const { front } = await connect(await storageWith(data.tables), undefined, {}, () => {});
    const refused: string[] = [];
    front.onRefused(({ errorName }) => refused.push(errorName));
    await front.outbox.adopt(decodeValue(data.left) as Unstored);
    await front.flush();
    await expect.poll(() => refused).toEqual(errorNames);
    expect((await shop.get(staff, 'ann'))?.value.salary).toBe(salary);
  },
);

it.each([
  ['stored', [], 7],
  ['refused', ['NotAllowed', 'Superseded'], 5],
])(
  'a left write whose range lacks a later write finds out that it is %s',
  async (fate, errorNames, salary) => {
    const value = z.looseObject({ name: z.string(), salary: z.number().default(0) });
    const withAnyFields = product.topic('staff', { keep: 'latest', partitions: 1, value });
    const { app, staff } = watchingNames(fate, withAnyFields);
    const { data, connect, shop } = await start('left-range-a79adf2b', app);
    expect(data.left).toMatch(/\[\[-1,1]].*counted/);
    const { front } = await connect(await storageWith(data.tables), undefined, {}, () => {});
    const refused: string[] = [];
    front.onRefused(({ errorName }) => refused.push(errorName));
    await front.outbox.adopt(decodeValue(data.left) as Unstored);
    await front.flush();
    await expect.poll(() => refused).toEqual(errorNames);
    expect((await shop.get(staff, 'ann'))?.value.salary).toBe(salary);
  },
);

it.each(
  ['premises-1cbdff67', 'unseen-premises-384ebfdb', 'unseen-premises-d8f253e5'].flatMap((name) => [
    [name, 'stored', [], 6] as const,
    [name, 'refused', ['NotAllowed', 'Superseded'], 5] as const,
  ]),
)('a write of %s finds out that its premise is %s', async (name, fate, errorNames, salary) => {
  const { app, staff } = watchingNames(fate);
  const { data, connect, shop } = await start(name, app);
  const { front } = await connect(await storageWith(data.tables), undefined, {}, () => {});
  const refused: string[] = [];
  front.onRefused(({ errorName }) => refused.push(errorName));
  await front.flush();
  await expect.poll(() => refused).toEqual(errorNames);
  expect((await shop.get(staff, 'ann'))?.value.salary).toBe(salary);
});

it('a resent write that names its earlier attempt is stored', async () => {
  const { app, staff } = watchingNames('stored');
  const { data, connect, shop } = await start('resent-attempt-12a8d736', app);
  expect(data.tables).toContain('[null,[1],[],null,0]');
  await (await connect(await storageWith(data.tables))).front.flush();
  expect((await shop.get(staff, 'ann'))?.value.salary).toBe(6);
});

// The maker `made-at` has written both.
it.each(['made-at-232611c3', 'held-writes-265795f5'])(
  'a write of %s knows the address at which it was made',
  async (name) => {
    const { dial, data, connect, shop } = await start(name);
    const asked: string[] = [];
    const dialAt = (address: string) => (asked.push(address), dial());
    const { front } = await connect(await storageWith(data.tables), dial, {
      address: ADDRESS,
      dialAt,
    });
    const refused: unknown[] = [];
    front.onRefused((write) => refused.push(write));
    await expect.poll(() => shop.read('notes')).toMatchObject([{ value: 'x=3' }]);
    await expect.poll(() => refused).toMatchObject([{ errorName: 'OtherApp', value: 'x=2&sig=1' }]);
    expect(asked).toEqual([`${ADDRESS}?x=3`]);
  },
);

it('a review goes on from its stored position', async () => {
  const { data, clock, connect, shop } = await start('reviewed-7c210dbc');
  const storage = await storageWith(data.tables);
  await shop.remove('notes', (await shop.read('notes'))[0]!);
  // Shortens the pauses before a review, but no timeout.
  const later = clock.setTimeout.bind(clock);
  clock.setTimeout = (work, delayMs) => later(work, delayMs <= 3_000 ? delayMs / 20 : delayMs);
  const { frames } = await connect(storage);
  await expect
    .poll(() => storage.transact('read', (all) => all.list('kept')))
    .toMatchObject([{ place: 2 }, { place: 3 }]);
  expect(frames()).toMatch(/-> review .*after=\{offset=3 /);
});

it('a cut load goes on, and a half-folded copy is whole without a server', async () => {
  const { data, dial, connect } = await start('drafts-62b3c1ff');
  for (const moment of ['cut', 'folding', 'whole'] as const) {
    const storage = await storageWith(data[moment]);
    const { front, frames } = await connect(storage, moment === 'cut' ? dial : noNetwork);
    const cards = front.room('shop').rows('cards');
    cards.subscribe(() => {});
    await expect.poll(() => cards.getSnapshot().isReady).toBe(true);
    const { rows, completeAtMs } = cards.getSnapshot();
    expect([moment, rows.size, typeof completeAtMs]).toEqual([moment, ROWS, 'number']);
    expect(frames()).not.toMatch(/loads without a copy|is reset/);
  }
});

it('stored answers show offline, and an unsent call has the params of its room', async () => {
  const { app, books, loans, asked } = shelfOf(product);
  const { data, connect, shop } = await start('answers-5288e509', app);
  const room = (await connect(await storageWith(data.tables), noNetwork)).front.room('shop');
  const lent = room.rows(loans);
  const stores = [product.query(room, books, asked), product.count(room, books, asked), lent];
  for (const store of stores) store.subscribe(() => {});
  await expect
    .poll(() => stores.map((it) => it.getSnapshot()))
    .toMatchObject([
      { rows: [{ key: '1' }], hasMore: true, isComplete: true },
      { count: 2 },
      { isReady: true },
    ]);
  expect(['a', 'b'].map((key) => lent.get(key)?.value)).toEqual([1, { name: 'shop' }]);
  await (await connect(await storageWith(data.tables))).front.flush();
  expect(await shop.count(loans)).toBe(2);
});

it('a stored window that names its last row is complete offline, and needs no repair', async () => {
  const { app, links } = linksOf(product);
  const { data, dial, connect } = await start('last-key-917aeb7d', app);
  for (const network of [noNetwork, dial]) {
    const { front, frames } = await connect(await storageWith(data.tables), network);
    const stores = (['asc', 'desc'] as const).map((order) =>
      product.query(front.room('shop'), links, { index: 'byUrl', limit: 2, order }),
    );
    for (const store of stores) store.subscribe(() => {});
    await expect
      .poll(() => stores.map((it) => it.getSnapshot()))
      .toMatchObject([
        { rows: [{ key: 'a' }, { key: 'b' }], hasMore: true, isComplete: true },
        { rows: [{ key: 'e' }, { key: 'd' }], hasMore: true, isComplete: true },
      ]);
    if (network === dial)
      await expect.poll(() => frames().match(/<- live/g)?.length).toBeGreaterThan(1);
    expect(frames()).not.toMatch(/loads without a copy|is reset|differs=true/);
  }
});

it('a stored row shows no default for its hidden field, and needs no repair', async () => {
  const { app, staff } = staffOf(product);
  const { data, dial, connect } = await start('hidden-default-2df26a91', app);
  for (const network of [noNetwork, dial]) {
    const { front, frames } = await connect(await storageWith(data.tables), network);
    const rows = front.room('shop').rows(staff);
    rows.subscribe(() => {});
    await expect.poll(() => rows.getSnapshot().isReady).toBe(true);
    expect(rows.get('bob')?.value).toStrictEqual({ name: 'Bob' });
    expect(frames()).not.toMatch(/loads without a copy|is reset|differs=true/);
  }
});

it('an unsent write names its defaults, so a server that has retired their fields accepts it', async () => {
  const { app, orders } = ordersOf(product, false);
  const { data, connect, shop } = await start('unsent-defaults-d22c3b76', app);
  await (await connect(await storageWith(data.tables))).front.flush();
  expect((await shop.get(orders, 'a'))?.value).toEqual({ items: [{ name: 'tea' }] });
});

it('the files of a device have its users, their copies and their writes', async () => {
  const { data, url, shop } = await start('file-storage-7a2f4543');
  const storage = fileStorage(await folderWith(data.device));
  const options = { name: 'shop', url, storage, user: 'ada' };
  await using unsigned = await open({ ...options, credentials: offline });
  const cards = unsigned.room('shop').rows('cards');
  cards.subscribe(() => {});
  await expect.poll(() => cards.getSnapshot().rows.get('é ~')?.value).toBe(1);
  await using rooms = await open(options);
  await rooms.flush();
  expect(await shop.read('notes')).toMatchObject([{ value: 'unsent' }]);
});

it('the command finds the address in a data folder', async () => {
  const { server, pid, brokers } = await storedData<Data>('folder-address-b829b731');
  const files: StoredFiles = { ...server, 'odradek.pid': btoa(`${pid}`) };
  const readFile = async (path: string) => atob(files[path.replace('.odradek/', '')]!);
  const world = { ...createFakeWorld({}), readFile, isRunning: () => true };
  expect(await findFolderServer(world)).toEqual({ brokers });
});
