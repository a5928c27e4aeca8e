/** Opens the data of the first commits with an index over words, relations, sieves, integers as links, totals and previous rows (issues/make.mjs). */
import { expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { ISSUES, SEARCHES, appOf, type Kind } from './issues/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Data = Record<'server' | 'device', StoredFiles> & { preloaded: product.Preloaded };

const SOON = { interval: 10 };

/** What a test starts ends in the reverse order. */
function disposed<T extends AsyncDisposable>(it: T): T {
  onTestFinished(async () => it[Symbol.asyncDispose]());
  return it;
}

async function start(kind: Kind, commit: string) {
  const data = await storedData<Data>(`${kind}-${commit}`);
  const parts = appOf(product, kind);
  const dataDir = disposed(await temporaryFolder()).path;
  await unpack(data.server, dataDir);
  const broker = disposed(await startBroker({ app: parts.app, dataDir }));

  async function openDevice(isOnline: boolean): Promise<product.Room> {
    const folder = disposed(await temporaryFolder()).path;
    await unpack(data.device, folder);
    const url = `ws://127.0.0.1:${disposed(await siteOf(broker)).port}/bus`;
    const options = { name: 'issues', user: 'ann', url, storage: fileStorage(folder) };
    // Without a token, no session connects.
    const rooms = await open({ ...options, ...(!isOnline && { credentials: offline }) });
    onTestFinished(() => rooms.close());
    return rooms.room('team');
  }
  const server = broker.room('team');
  const write = (key: string, value: object | null): Promise<unknown> =>
    server.publish(parts.issues, { key, value } as never);
  return { ...parts, server, write, openDevice, preloaded: data.preloaded };
}

function watched<Snapshot>(store: product.Store<Snapshot>): () => Snapshot {
  store.subscribe(() => {});
  return () => store.getSnapshot();
}

const keysOf = (rows: readonly { key: unknown }[]): string => rows.map(({ key }) => key).join('');

it('the index over words of 771a2201 answers on a device and on a server, also after changes', async () => {
  const { server, issues, search, write, openDevice } = await start('words', '771a2201');
  const searches = Object.keys(SEARCHES).map(search);
  const room = await openDevice(false);
  const stores = searches.map((it) => watched(product.query(room, issues, it)));
  await expect
    .poll(() => stores.map((it) => keysOf(it().rows)), SOON)
    .toEqual(Object.values(SEARCHES));

  const found = (): Promise<string[]> =>
    Promise.all(searches.map(async (it) => keysOf(await server.query(issues, it))));
  expect(await found()).toEqual(Object.values(SEARCHES));
  await write('a', { ...ISSUES.a, n: 9, title: 'Crash in 京都' });
  await write('c', null);
  expect(await found()).toEqual(['ba', '', 'b', 'a']);
});

it('the relations of 9478f0fd show when they are preloaded or stored, and catch up', async () => {
  const { issues, withRelations, openDevice, write, preloaded } = await start(
    'relations',
    '9478f0fd',
  );
  const person = (name: string): object => ({ value: { name } });
  const last = (key: string, name: string): object[] => [
    { key, related: { writer: person(name) } },
  ];
  const a = { key: 'a', related: { owner: person('Ann'), total: 2, last: last('y', 'Bob') } };
  const b = { key: 'b', related: { owner: person('Bob'), total: 1, last: last('z', 'Ann') } };
  const c = { key: 'c', related: { owner: person('Ann'), total: 0, last: [] } };
  const first = product.preloadedQuery(undefined, issues, preloaded, withRelations());
  expect(first.getSnapshot().rows).toMatchObject([a, b]);

  await write('a', null);
  const stored = watched(product.query(await openDevice(false), issues, withRelations()));
  await expect.poll(stored, SOON).toMatchObject({ rows: [a, b], isComplete: true, hasMore: true });
  const live = watched(product.query(await openDevice(true), issues, withRelations()));
  await expect.poll(live, SOON).toMatchObject({ rows: [b, c], isComplete: true, hasMore: false });
});

it('the sieves of 032a2831 show when they are preloaded or stored, and catch up', async () => {
  const { issues, comments, withSieve, openDevice, server, preloaded } = await start(
    'sieves',
    '032a2831',
  );
  const row = (key: string, name: string) => ({ key, related: { owner: { value: { name } } } });
  const before = { rows: [row('a', 'Ann'), row('c', 'Ann')], isComplete: true, hasMore: false };
  const first = product.preloadedQuery(undefined, issues, preloaded, withSieve());
  expect(first.getSnapshot()).toMatchObject(before);

  await server.publish(comments, { key: 'y', value: { issue: 'b', n: 2, by: 'bob' } } as never);
  const stored = watched(product.query(await openDevice(false), issues, withSieve()));
  await expect.poll(stored, SOON).toMatchObject(before);
  const live = watched(product.query(await openDevice(true), issues, withSieve()));
  await expect
    .poll(live, SOON)
    .toMatchObject({ ...before, rows: [row('b', 'Bob'), row('c', 'Ann')] });
});

it('the children by integers of 57f611d6 show when they are preloaded or stored, and catch up', async () => {
  const { issues, comments, withIntegers, openDevice, server, preloaded } = await start(
    'integers',
    '57f611d6',
  );
  const having = (...keys: string[]) => ({
    rows: [{ key: '7', related: { all: keys.map((key) => ({ key })) } }],
    isComplete: true,
  });
  const first = product.preloadedQuery(undefined, issues, preloaded, withIntegers());
  expect(first.getSnapshot()).toMatchObject(having('w'));

  await server.publish(comments, { key: 'v', value: { issue: 7, n: 2, by: 'bob' } } as never);
  const stored = watched(product.query(await openDevice(false), issues, withIntegers()));
  await expect.poll(stored, SOON).toMatchObject(having('w'));
  const live = watched(product.query(await openDevice(true), issues, withIntegers()));
  await expect.poll(live, SOON).toMatchObject(having('w', 'v'));
});

it('the totals of 0ecadb0e are complete offline, and catch up', async () => {
  const { issues, byOwner, openDevice, write } = await start('totals', '0ecadb0e');
  const group = (owner: string, count: number, n: number) => [owner, { count, sums: { n } }];
  await write('a', null);
  for (const isOnline of [false, true]) {
    const shown = watched(product.totals(await openDevice(isOnline), issues, byOwner));
    const ann = isOnline ? group('ann', 1, 4) : group('ann', 2, 5);
    await expect
      .poll(() => [shown().isComplete, ...shown().groups], SOON)
      .toEqual([true, ann, group('bob', 1, 2)]);
  }
});

it('a handler gets the previous rows that a724e36f has kept for it', async () => {
  const { calls, write } = await start('previous', 'a724e36f');
  const later = { ...ISSUES.a, owner: 'bob' };
  await write('a', later);
  await write('b', null);
  await write('d', later);
  await expect.poll(() => calls.length, SOON).toBe(3);
  expect(calls.sort((one, other) => (one.key! < other.key! ? -1 : 1))).toMatchObject([
    { key: 'a', value: later, previous: ISSUES.a, isPreviousLost: false },
    { key: 'b', value: null, previous: ISSUES.b, isPreviousLost: false },
    { key: 'd', value: later, previous: null, isPreviousLost: false },
  ]);
});
