// The storage of a client of rooms in Node, and the files of its server. client-data.test.ts opens them.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

const here = (path) => JSON.stringify(fileURLToPath(new URL(path, import.meta.url)));

async function until(isTrue) {
  while (!isTrue()) await pause(50);
}

/** `dumps` has the tables after each transaction, as `[table, key, value]` in the text of `encodeValue`. */
async function startClient({ product, url }, query = '') {
  const [memory, entries, dumps] = [new product.MemoryStorage(), new Map(), []];
  const recording = (it) => ({
    ...it,
    put(table, key, value) {
      entries.set(`${table}\n${key}`, [table, key, value]);
      it.put(table, key, value);
    },
    delete: (table, key) => (entries.delete(`${table}\n${key}`), it.delete(table, key)),
    clear(table) {
      for (const [id, entry] of entries) if (entry[0] === table) entries.delete(id);
      it.clear(table);
    },
  });
  const transact = (mode, work) =>
    memory.transact(mode, async (it) => {
      const result = await work(recording(it));
      dumps.push(product.encodeValue([...entries.values()]));
      return result;
    });
  const host = { clock: product.createNodeClock(), random: product.createNodeRandom() };
  const dial = product.dialerOfRooms(url, host, 'websocket');
  const options = { ...host, dial, storage: { transact }, address: product.ADDRESS + query };
  const front = new product.RoomFront({ ...options, onError: assert.fail });
  const session = await product.RoomSession.open(options);
  product.linkDirectly(front, session);
  return { front, session, dumps, options, room: front.room('shop') };
}

/** Leaves pending updates of one row under a view. */
async function renameOffline(stage, names, lastFields) {
  const { staff } = stage.product.staffOf(stage.product.rooms);
  await stage.room.publish(staff, { key: 'ann', value: { name: 'Ann', salary: 5 } });
  const { front, session, dumps, room } = await startClient(stage);
  const rows = room.rows(staff);
  rows.subscribe(() => {});
  await until(() => rows.get('ann') !== undefined);
  await session.close();
  for (const name of names) {
    await room.update(staff, 'ann', { name });
    await until(() => rows.get('ann').value.name === name);
  }
  if (lastFields) await room.update(staff, 'ann', lastFields);
  await front.close();
  return { tables: dumps.at(-1) };
}

const FILLERS = {
  /** A storage that knows its app, with an unsent write. */
  async 'own-app'(stage) {
    const { front, session, dumps, room } = await startClient(stage);
    await until(() => dumps.at(-1).includes('seenAtMs'));
    await session.close();
    await room.publish('notes', { value: 'unsent' });
    await front.close();
    return { tables: dumps.at(-1) };
  },

  /** An empty server has taken the app's place. Each of the two has accepted one write. */
  async 'former-app'(stage) {
    const { product } = stage;
    const { front, session, dumps, room, options } = await startClient(stage);
    await (await room.publish('notes', { value: 'former' })).settled();
    await Promise.all([front.close(), session.close(), pause(2000)]);
    const empty = await product.startBroker({ app: product.appOf(product.rooms), port: 0 });
    const site = createServer();
    empty.attach(site);
    await once(site.listen(0, '127.0.0.1'), 'listening');
    const dial = product.dialerOfRooms(
      `ws://127.0.0.1:${site.address().port}/bus`,
      options,
      'websocket',
    );
    const tab = new product.RoomFront({ ...options, onError() {} });
    const next = await product.RoomSession.open({ ...options, dial });
    product.linkDirectly(tab, next);
    await (await tab.room('shop').publish('notes', { value: 'between' })).settled();
    await Promise.all([tab.close(), next.close()]);
    await empty.stop();
    site.close();
    return { tables: dumps.at(-1) };
  },

  /** A storage that `?x=2` has borrowed offline, with a write from then. */
  async borrowed(stage) {
    const { claimStorage, ADDRESS } = stage.product;
    const { front, session, dumps, room, options } = await startClient(stage);
    await until(() => dumps.at(-1).includes('seenAtMs'));
    await session.close();
    const dial = () => Promise.reject(new Error('offline'));
    await claimStorage(options.storage, { ...options, dial, address: `${ADDRESS}?x=2` });
    await room.publish('notes', { value: 'unsent' });
    await front.close();
    return { tables: dumps.at(-1) };
  },

  /** A storage with two writes from offline, at `?x=2&sig=1` and at `?x=3`. */
  async 'made-at'(stage) {
    const { RoomFront, madeAtOf, ADDRESS } = stage.product;
    const { front, session, dumps, options } = await startClient(stage);
    await until(() => dumps.at(-1).includes('seenAtMs'));
    await Promise.all([front.close(), session.close()]);
    for (const value of ['x=2&sig=1', 'x=3']) {
      const madeAt = () => madeAtOf(`${ADDRESS}?${value}`);
      const tab = new RoomFront({ ...options, madeAt, onError: assert.fail });
      await tab.room('shop').publish('notes', { value });
      await tab.close();
    }
    return { tables: dumps.at(-1) };
  },

  /** Ada has removed the first of her three events, and a review has dropped its kept write. */
  async reviewed(stage) {
    const { front, session, dumps, room } = await startClient(stage);
    for (const value of ['first', 'second', 'third']) await room.publish('notes', { value });
    await front.flush();
    await room.remove('notes', (await stage.room.read('notes'))[0]);
    await until(() => dumps.at(-1).includes('"reviewed":{'));
    await Promise.all([front.close(), session.close()]);
    return { tables: dumps.at(-1) };
  },

  /** What a crash would have left at three moments of a load. */
  async drafts(stage) {
    const put = (_, key) => stage.room.publish('cards', { key: `${key}`, value: key });
    await Promise.all(Array.from({ length: stage.product.ROWS }, put));
    const { front, session, dumps, room } = await startClient(stage);
    room.rows('cards').subscribe(() => {});
    await pause(3000);
    await Promise.all([front.close(), session.close()]);
    const [cut, folding] = [/"loaded":[1-9]/, /"folding"/].map((mark) =>
      dumps.find((dump) => mark.test(dump)),
    );
    if (!cut || !folding) throw new Error('the load was not stored in steps');
    return { cut, folding, whole: dumps.at(-1) };
  },

  /** Ada has a copy of a row and an unsent write. Bob was there before her. */
  async 'file-storage'({ product, url, room }) {
    const folder = await mkdtemp(join(tmpdir(), 'device-'));
    const options = { name: 'shop', url, storage: product.fileStorage(folder) };
    const credentials = () => Promise.reject(new Error('offline'));
    await (await product.openRooms({ ...options, user: 'bob', credentials })).close();
    await room.publish('cards', { key: 'é ~', value: 1 });
    const rooms = await product.openRooms({ ...options, user: 'ada' });
    rooms
      .room('shop')
      .rows('cards')
      .subscribe(() => {});
    await pause(2000);
    await rooms.close();
    const offline = await product.openRooms({ ...options, user: 'ada', credentials });
    await offline.room('shop').publish('notes', { value: 'unsent' });
    await offline.close();
    return { device: await takeFiles(folder) };
  },

  /** A window, a count and a table, with an unsent call. */
  async answers(stage) {
    const { query, count } = stage.product.rooms;
    const { books, loans, lend, asked } = stage.product.shelfOf(stage.product.rooms);
    for (const year of [-2, 1, 2])
      await stage.room.publish(books, { key: `${year}`, value: { title: 'é !', year, price: 9 } });
    await stage.room.publish(loans, { key: 'a', value: 1 });
    const { front, session, dumps, room } = await startClient(stage);
    const stores = [query(room, books, asked), count(room, books, asked), room.rows(loans)];
    for (const store of stores) store.subscribe(() => {});
    await until(() => stores.every((it) => it.getSnapshot().isReady));
    await session.close();
    await room.mutate(lend);
    await front.close();
    return { tables: dumps.at(-1) };
  },

  /** Two windows of two rows, each of which ends with a long text. */
  async 'last-key'(stage) {
    const { links, urlOf } = stage.product.linksOf(stage.product.rooms);
    for (const key of 'dbeac') await stage.room.publish(links, { key, value: { url: urlOf(key) } });
    const { front, session, dumps, room } = await startClient(stage);
    const stores = ['asc', 'desc'].map((order) =>
      stage.product.rooms.query(room, links, { index: 'byUrl', limit: 2, order }),
    );
    for (const store of stores) store.subscribe(() => {});
    await until(() => stores.every((it) => it.getSnapshot().isComplete));
    await Promise.all([front.close(), session.close()]);
    return { tables: dumps.at(-1) };
  },

  /** A second tab has found that its token leads to another app. */
  async 'token-strict'(stage) {
    const { product } = stage;
    const { front, session, dumps, options } = await startClient(stage, '?token=1');
    await until(() => dumps.at(-1).includes('seenAtMs'));
    const other = await product.startBroker({ app: product.appOf(product.rooms), port: 0 });
    const site = createServer();
    other.attach(site);
    await once(site.listen(0, '127.0.0.1'), 'listening');
    const url = `ws://127.0.0.1:${site.address().port}/bus`;
    await product.claimStorage(options.storage, {
      ...options,
      address: `${product.ADDRESS}?token=2`,
      dial: product.dialerOfRooms(url, options, 'websocket'),
      isShared: async () => true,
    });
    await Promise.all([front.close(), session.close()]);
    await other.stop();
    site.close();
    assert.match(dumps.at(-1), /"isTokenStrict":true/);
    return { tables: dumps.at(-1) };
  },

  /** The address has a JSON Web Token. */
  async 'token-claims'(stage) {
    const claims = { iss: 'login', aud: 'shop', sub: 'ann', exp: 1 };
    const token = `head.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.signature`;
    const { front, session, dumps } = await startClient(stage, `?token=${token}`);
    await until(() => dumps.at(-1).includes('"claims"'));
    await Promise.all([front.close(), session.close()]);
    return { tables: dumps.at(-1) };
  },

  /** The storage was cleared under a Yjs document, which has then got an edit offline. */
  async 'spare-copy'(stage) {
    const { RoomFront, RoomProvider, RoomSession, MemoryStorage, linkDirectly } = stage.product;
    const { texts } = stage.product.writingOf(stage.product.rooms, stage.product.yjsTopic);
    // This client only provides the storage that is recorded.
    const cleared = await startClient(stage);
    await Promise.all([cleared.front.close(), cleared.session.close()]);
    await cleared.options.storage.transact('strict', async (it) => {
      for (const [table] of stage.product.decodeValue(cleared.dumps.at(-1))) it.clear(table);
    });
    let disk = new MemoryStorage();
    const storage = { transact: (mode, work) => disk.transact(mode, work) };
    const options = { ...cleared.options, storage };
    const errors = [];
    const front = new RoomFront({ ...options, onError: (it) => errors.push(it.errorName) });
    const online = await RoomSession.open(options);
    const unlink = linkDirectly(front, online);
    const provider = new RoomProvider(front.room('shop'), texts);
    provider.doc.getText().insert(0, 'saved');
    await provider.flush();
    unlink();
    await online.close();
    disk = cleared.options.storage;
    const dial = () => Promise.reject(new Error('offline'));
    const offline = await RoomSession.open({ ...options, dial });
    linkDirectly(front, offline);
    await until(() => errors.includes('StorageCleared'));
    provider.doc.getText().insert(5, ' later');
    await provider.destroy();
    await Promise.all([front.close(), offline.close()]);
    return { tables: cleared.dumps.at(-1) };
  },

  'earlier-writes': (stage) => renameOffline(stage, ['Anna', 'Anne', 'Annie']),

  /** More pending updates than a write names one by one. */
  'relied-writes': (stage) => renameOffline(stage, [...'ABCDEFGHI', 'Annie']),

  /** A pending update that rests on the change of another field. */
  premises: (stage) => renameOffline(stage, ['Anna'], { salary: 6 }),

  /** A cancelled update, a pending one behind it, and the note of a tab that has ended before it could store two more. */
  async 'left-premises'(stage) {
    const { RoomFront, encodeValue, linkDirectly } = stage.product;
    const { staff } = stage.product.staffOf(stage.product.rooms);
    await stage.room.publish(staff, { key: 'ann', value: { name: 'Ann', salary: 5 } });
    const { front, session, dumps, room, options } = await startClient(stage);
    const notes = [];
    const transact = (mode, work) =>
      mode === 'read' ? options.storage.transact(mode, work) : new Promise(() => {});
    const keepUnstored = (note) => void notes.push(note);
    const ending = new RoomFront({ ...options, storage: { transact }, keepUnstored });
    linkDirectly(ending, session);
    const stores = [room, ending.room('shop')].map((it) => it.rows(staff));
    for (const rows of stores) rows.subscribe(() => {});
    await until(() => stores.every((rows) => rows.get('ann') !== undefined));
    await session.close();
    void ending.room('shop').update(staff, 'ann', { name: 'Anna' });
    void ending.room('shop').update(staff, 'ann', { salary: 7 });
    (await room.update(staff, 'ann', { name: 'cancelled' })).cancel().catch(() => {});
    await until(() => stores[0].get('ann').value.name === 'Ann');
    await room.update(staff, 'ann', { salary: 6 });
    await front.close();
    const left = encodeValue({ ...notes[0], writes: notes.flatMap(({ writes }) => writes) });
    return { tables: dumps.at(-1), left };
  },

  /** A pending update, the note of an ended tab with a write that rests on too many fields to name, and a later write. */
  async 'left-range'(stage) {
    const { RoomFront, encodeValue, linkDirectly } = stage.product;
    const { staff } = stage.product.staffOf(stage.product.rooms);
    await stage.room.publish(staff, { key: 'ann', value: { name: 'Ann', salary: 5 } });
    const { front, session, dumps, room, options } = await startClient(stage);
    await until(() => front.getSnapshot().connection === 'online');
    await session.close();
    const offline = await stage.product.RoomSession.open({
      ...options,
      dial: () => new Promise(() => {}),
    });
    const notes = [];
    const transact = (mode, work) =>
      mode === 'read' ? options.storage.transact(mode, work) : new Promise(() => {});
    const keepUnstored = (note) => void notes.push(note);
    const ending = new RoomFront({ ...options, storage: { transact }, keepUnstored });
    const fields = Object.fromEntries(Array.from({ length: 1001 }, (_, n) => [`f${n}`, 0]));
    await room.update('staff', 'ann', { name: 'Anna', ...fields });
    linkDirectly(ending, offline);
    await until(() => ending.getSnapshot().pending === 1);
    void ending.room('shop').update(staff, 'ann', { salary: 7 });
    await room.publish(staff, { key: 'bob', value: { name: 'Bob' } });
    await Promise.all([front.close(), offline.close()]);
    return { tables: dumps.at(-1), left: encodeValue(notes[0]) };
  },

  /** An update of a hidden field, which was refused and is pending again. */
  async 'resent-attempt'(stage) {
    const { staff } = stage.product.staffOf(stage.product.rooms);
    await stage.room.publish(staff, { key: 'ann', value: { name: 'Ann', salary: 5 } });
    const { front, session, dumps, room } = await startClient(stage);
    const refused = [];
    front.onRefused((write) => refused.push(write));
    const rows = room.rows(staff);
    rows.subscribe(() => {});
    await until(() => rows.get('ann') !== undefined);
    await room.update(staff, 'ann', { salary: 6 });
    await until(() => refused.length > 0);
    await session.close();
    await refused[0].resend();
    await front.close();
    return { tables: dumps.at(-1) };
  },

  /** Two updates of a tab that has shown no rows. The second has a time of its own in its `origin`, as a call has. */
  async 'unseen-premises'(stage) {
    const { staff } = stage.product.staffOf(stage.product.rooms);
    await stage.room.publish(staff, { key: 'ann', value: { name: 'Ann', salary: 5 } });
    const { front, session, dumps, room } = await startClient(stage);
    await until(() => front.getSnapshot().connection === 'online');
    await session.close();
    await room.update(staff, 'ann', { name: 'Anna' });
    await room.repeat(staff, 'ann', { salary: 6 }, Date.now());
    await front.close();
    return { tables: dumps.at(-1) };
  },

  /** A copy of a row whose hidden field has a default. */
  async 'hidden-default'(stage) {
    const { staff } = stage.product.staffOf(stage.product.rooms);
    await stage.room.publish(staff, { key: 'bob', value: { name: 'Bob', salary: 9 } });
    const { front, session, dumps, room } = await startClient(stage);
    room.rows(staff).subscribe(() => {});
    await until(() => dumps.at(-1).includes('odradek.hidden'));
    await Promise.all([front.close(), session.close()]);
    return { tables: dumps.at(-1) };
  },

  /** An unsent row in which the schema has filled in a field, and a field of an item of a list. */
  async 'unsent-defaults'(stage) {
    const { orders } = stage.product.ordersOf(stage.product.rooms);
    const { front, session, dumps, room } = await startClient(stage);
    await session.close();
    await room.publish(orders, { key: 'a', value: { items: [{ name: 'tea' }] } });
    await front.close();
    return { tables: dumps.at(-1) };
  },

  'folder-address': ({ broker }) => ({ pid: process.pid, brokers: broker.brokers }),
};

async function make(kind, writeProgram) {
  const product = await import(
    await writeProgram(`
      export * from ${here('app.ts')};
      export { decodeValue, encodeValue } from ${here('../../../packages/rooms/src/adapters/encoding.ts')};
      export * from '@odradek/rooms/client';
      export { createNodeClock, createNodeRandom } from './packages/node/src/host.ts';
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
      export { dialerOfRooms } from './packages/web/src/rooms/page-host.ts';
      ${kind === 'file-storage' ? "export { fileStorage } from './packages/node/src/entries/storage.ts';" : ''}
      ${kind === 'spare-copy' ? "export { RoomProvider, yjsTopic } from '@odradek/yjs';" : ''}
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'shop-'));
  const describe = {
    answers: product.shelfOf,
    'earlier-writes': product.staffOf,
    'relied-writes': product.staffOf,
    premises: product.staffOf,
    'resent-attempt': product.staffOf,
    'unseen-premises': product.staffOf,
    'left-premises': product.staffOf,
    'left-range': product.staffOf,
    'hidden-default': product.staffOf,
    'last-key': product.linksOf,
    'spare-copy': (rooms) => product.writingOf(rooms, product.yjsTopic),
    'unsent-defaults': product.ordersOf,
  }[kind];
  const app = describe?.(product.rooms).app ?? product.appOf(product.rooms);
  const broker = await product.startBroker({ app, port: 0, dataDir });
  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const data = await FILLERS[kind]({ product, url, broker, room: broker.room('shop') });
  await broker.stop();
  site.close();
  return { ...data, server: await takeFiles(dataDir), wallTimeMs: Date.now() };
}

export const clientDataMakers = (writeProgram) =>
  Object.fromEntries(Object.keys(FILLERS).map((kind) => [kind, () => make(kind, writeProgram)]));
