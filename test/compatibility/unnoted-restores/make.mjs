// The disk of a simulated broker after a restore of which nothing has told it, and the storages of its pages.
// unnoted-restores.test.ts opens them. It goes on at the same virtual time, so the data never gets old.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { brotliDecompressSync } from 'node:zlib';

const SETTLING_MS = 15_000;

async function earlierClient() {
  const file = await readFile(new URL('../rooms-client-2050c415.json.br', import.meta.url));
  const files = JSON.parse(brotliDecompressSync(file));
  return import(`data:text/javascript;base64,${files['client.mjs']}`);
}

/** The result lists the entries that the storage gets from now on, as `[table, key, value]`. */
function recordEntries(storage) {
  const entries = new Map();
  const { transact } = storage;
  const recording = (it) => ({
    ...it,
    put(table, key, value) {
      entries.set(`${table}\n${key}`, [table, key, value]);
      it.put(table, key, value);
    },
    delete(table, key) {
      entries.delete(`${table}\n${key}`);
      it.delete(table, key);
    },
    clear(table) {
      for (const [id, entry] of entries) if (entry[0] === table) entries.delete(id);
      it.clear(table);
    },
  });
  storage.transact = (mode, work) => transact(mode, (it) => work(recording(it)));
  return () => [...entries.values()];
}

/** A world whose backup has the public task `a`. */
async function startStage(writeProgram, appName) {
  const product = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { Admin } from '@odradek/client';
      export { encodeValue } from './packages/rooms/src/adapters/encoding.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
      export * from './packages/simulator/src/testing/backups.ts';
      export * from './packages/simulator/src/testing/client-page.ts';
      export { startBoard } from './packages/simulator/src/testing/test-board.ts';
      export { WirePage } from './packages/simulator/src/testing/wire-page.ts';
      export { WALL_ORIGIN_MS } from './packages/simulator/src/time/virtual-clock.ts';
      export { startClient } from './packages/simulator/src/workload/client-host.ts';
    `)
  );
  const { app, ...parts } = product[appName](product.rooms);
  const world = await product.startBoard(app, { settings: { 'log.cleaner.backoff.ms': '1000' } });
  const put = (topic, value) =>
    world.result(world.servers[0].server.room('team').publish(topic, { key: 'a', value }));
  await put(parts.tasks, { title: 'public' });
  const restoreLog = await product.backUp(world);
  const users = [];

  async function open(name, client) {
    const page = new product.ClientPage(world, name);
    page.client = client ?? page.client;
    const entries = recordEntries(page.storage);
    const front = page.front();
    await page.lead();
    const user = { name, page, front, entries, room: front.room('team') };
    users.push(user);
    return user;
  }

  return {
    ...{ product, world, open, put },
    ...parts,
    async accepted(write) {
      assert.equal((await world.result(write.then((it) => it.settled()))).state, 'sent');
    },

    /** Bob sees that the task has become private, and writes a secret into it while he is offline. */
    async writeSecret(client) {
      const bob = await open('bob', client);
      const tasks = client?.topic('tasks', { keep: 'latest' }) ?? parts.tasks;
      const rows = product.watched(bob.room.rows(tasks));
      const isPrivate = () => rows().rows.get('a')?.value.isPrivate === true;
      await put(parts.tasks, { title: 'public', isPrivate: true });
      await world.until(isPrivate);
      await world.wait(SETTLING_MS);
      bob.page.setOffline(true);
      await world.result(bob.room.update(tasks, 'a', { title: 'secret' }));
      return { ...bob, isPrivate };
    },

    async restore() {
      for (const { page } of users) page.setOffline(true);
      await world.wait(SETTLING_MS);
      await restoreLog();
    },

    async visit({ page }) {
      page.setOffline(false);
      await world.wait(SETTLING_MS);
      page.setOffline(true);
    },

    /** Replaces the row `a` until compaction has removed its earlier versions. */
    async compact(topic) {
      const { cluster } = product.startClient(world.environment, topic.name, topic.name);
      const eager = { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' };
      await world.result(new product.Admin(cluster).alterConfig({ topic: topic.name }, eager));
      for (const title of ['1', '2', '3', '4']) {
        await put(topic, { title });
        await world.wait(5000);
      }
    },

    async finish() {
      const disk = {};
      const pages = {};
      for (const { name, page, entries } of users) {
        page.crash();
        pages[name] = product.encodeValue(entries());
      }
      await product.whileStopped(world, async () => {
        const volume = world.brokers[0].disk.memory.mount();
        for (const { name } of await volume.list(''))
          disk[name] = Buffer.from(await volume.readSmall(name)).toString('base64');
        await volume.close();
      });
      return { disk, pages, nowMs: world.scheduler.nowMs };
    },
  };
}

const APPS = {
  'last-receipts': 'appWithRoomsOf',
  'repeated-events': 'appWithEventsOf',
  'noted-proof': 'appWithEventsOf',
  'dropped-call': 'appWithCallsOf',
  succession: 'appWithChildrenOf',
};

const FILLERS = {
  /** Bob's page of 0.3.0 has repaired its copy, but its pending write has not reached the server. */
  async 'undone-lanes'({ product, writeSecret, restore, visit }) {
    const bob = await writeSecret(await earlierClient());
    await restore();
    bob.page.onConnection = (connection) => product.dropMessages(connection, ['write', 'pong']);
    await visit(bob);
    assert.ok(!bob.isPrivate());
  },

  /**
   * The restore has lost the task's privacy, and a row each of Dan and Ann. Only Dan has been back, and has resent his. Compaction has
   * then removed all records at the offsets of the lost ones.
   */
  async landmarks({ tasks, plain, open, accepted, writeSecret, restore, visit, compact }) {
    const dan = await open('dan');
    const ann = await open('ann');
    await accepted(dan.room.publish(plain, { key: 'a', value: { title: 'resent' } }));
    await accepted(ann.room.publish(plain, { key: 'b', value: { title: 'lost' } }));
    await writeSecret();
    await restore();
    await visit(dan);
    assert.equal(dan.page.sent.filter(({ type }) => type === 'write').length, 2);
    await compact(tasks);
    await compact(plain);
  },

  /** Nothing was restored, but compaction has removed the version that Bob had seen. Before all that, the clock has jumped ahead. */
  async watches({ product, world, tasks, put, writeSecret, compact }) {
    const { time } = world.servers[0];
    await world.wait(2 * SETTLING_MS);
    await product.whileStopped(world, async () => (time.wallOffsetMs = -SETTLING_MS));
    await put(tasks, { title: 'public' });
    time.wallOffsetMs = 0;
    await world.wait(SETTLING_MS);
    await writeSecret();
    await compact(tasks);
  },

  /** Bob's change of the task to private was refused after a restore. A second one has lost that refusal, and his secret is still pending. */
  async 'last-undone'({ product, world, tasks, put, open, restore }) {
    const bob = await open('bob');
    product.watched(bob.room.rows(tasks));
    await put(tasks, { title: 'lost' });
    await world.wait(SETTLING_MS);
    bob.page.setOffline(true);
    const hiding = await world.result(bob.room.update(tasks, 'a', { isPrivate: true }));
    await restore();
    const dropped = [];
    bob.page.onConnection = (connection) => product.dropMessages(connection, dropped);
    bob.page.setOffline(false);
    await world.wait(SETTLING_MS);
    dropped.push('write');
    await world.result(bob.room.update(tasks, 'a', { title: 'secret' }));
    assert.equal((await world.result(hiding.settled())).errorName, 'Superseded');
    await restore();
  },

  /** Dan has resent a lost call that changes no row. */
  async 'resent-call'({ changeNothing, open, accepted, restore, visit }) {
    const dan = await open('dan');
    await accepted(dan.room.mutate(changeNothing));
    await restore();
    await visit(dan);
    assert.equal(dan.page.sent.filter(({ type }) => type === 'write').length, 2);
  },

  /** The restore has lost a note of Ann in each of two rooms. Her page has ended when only the newer one was back. */
  async 'known-loss'({ product, world, notes, open, accepted, restore, visit }) {
    const ann = await open('ann');
    for (const room of ['other', 'team'])
      await accepted(ann.front.room(room).publish(notes, { value: room }));
    await restore();
    let answers = 0;
    product.watched(ann.room.timeline(notes));
    ann.page.onConnection = (connection) =>
      product.holdMessages(connection, ({ type }) => type === 'verified' && answers++ === 1);
    await visit(ann);
    assert.equal((await world.result(world.servers[0].server.room('team').read(notes))).length, 1);
    assert.equal((await world.result(ann.front.verifiedUnsent())).unverified, 1);
  },

  /** Ann has resent a lost note, in a page without the code for files. */
  async 'resent-count'({ notes, open, accepted, restore, visit }) {
    const ann = await open('ann');
    await accepted(ann.room.publish(notes, { value: 'lost' }));
    await restore();
    await visit(ann);
  },

  /** Ann has written in so many rooms that her page has forgotten the first, whose write is lost. */
  async 'last-receipts'({ world, tasks, open, restore }) {
    const { page, front } = await open('ann');
    for (let n = 0; n < 1010; n++) {
      void front.room(`room${n}`).publish(tasks, { key: 'a', value: {} });
      if (n !== 1004) continue;
      await world.result(front.flush());
      const { bytes } = await page.storage.transact('read', (it) => it.get('kept head', 0));
      page.crash();
      // A quarter of this space is for kept writes.
      await page.lead({ copyBytes: 4 * bytes });
    }
    await world.result(front.flush());
    await restore();
  },

  /** Ann has made a call in a database, and was then denied the room. */
  async 'dropped-call'({ world, tasks, touch, database, rules, open, accepted }) {
    const { server } = world.servers[0];
    database.log = server.bridgePort().logOf('db');
    await world.result(database.log.noteIncarnation('first'));
    await world.wait(SETTLING_MS);
    const ann = await open('ann');
    ann.room.rows(tasks).subscribe(() => {});
    await accepted(ann.room.mutate(touch));
    rules.mayRead = false;
    await world.result(server.recheck({ user: 'ann' }));
    await world.wait(SETTLING_MS);
  },

  'repeated-events': renameEvent,

  /** A second restore has lost the repeated call and its note. Only the proof in Ann's page knows of them. */
  async 'noted-proof'(stage) {
    const keys = await renameEvent(stage);
    await stage.restore();
    return keys;
  },

  /**
   * The restore has lost all of these writes, and only Dan has been back. The erasures of Ann and of the second note were
   * repeated, and that of Eve was not.
   */
  async provenance({ world, plain, notes, open, accepted, restore, visit }) {
    const users = {};
    for (const name of ['ann', 'bob', 'dan', 'eve']) users[name] = await open(name);
    const write = (name, key) =>
      accepted(users[name].room.publish(plain, { key, value: { title: name } }));
    for (const name of ['ann', 'dan', 'bob']) await write(name, 'of ann');
    for (const name of ['eve', 'dan']) await write(name, 'of eve');
    for (const value of ['kept', 'erased'])
      await accepted(users.bob.room.publish(notes, { value }));
    const [, erased] = await world.result(world.servers[0].server.room('team').read(notes));
    await restore();
    const { server } = world.servers[0];
    await world.result(server.eraseAuthor('ann', { rows: { plain: 'erase' } }));
    await world.result(server.room('team').erase(notes, erased));
    await visit(users.dan);
  },

  /** A rule has refused Ann's lost note after each of two restores. Her second call of `resend()` is still pending. */
  async 'former-event'({ product, world, notes, rules, open, accepted, restore, visit }) {
    const ann = await open('ann');
    const refused = [];
    ann.front.onRefused((write) => refused.push(write));
    await accepted(ann.room.publish(notes, { value: 'lost' }));
    const [{ offset, timestampMs }] = await world.result(
      world.servers[0].server.room('team').read(notes),
    );
    for (const round of [0, 1]) {
      await restore();
      rules.takesNotes = false;
      await visit(ann);
      rules.takesNotes = true;
      ann.page.setOffline(true);
      await world.result(refused[round].resend());
      if (round === 0) await visit(ann);
    }
    return { id: product.rooms.sharedIdOf({ offset, timestampMs, headers: [] }) };
  },

  /** The restore has lost both of Ann's notes. Only Bob has been back, with an edit of each. */
  async 'early-edits'({ product, world, notes, open, accepted, restore, visit }) {
    const ann = await open('ann');
    const bob = await open('bob');
    const timeline = product.watched(bob.room.timeline(notes));
    for (const value of ['first', 'second']) await accepted(ann.room.publish(notes, { value }));
    await world.until(() => timeline().messages.length === 2);
    const [first, second] = timeline().messages;
    await accepted(bob.room.edit(notes, first, 'edit to erase'));
    await accepted(bob.room.edit(notes, second, 'edit to keep'));
    await restore();
    await visit(bob);
    return { erased: { offset: first.offset, timestampMs: first.timestampMs } };
  },

  /** No server has signed Ann's lost writes. Her row and one event are back, and her next event was erased by its write. */
  async unsigned({ product, world, notes, restore }) {
    const nowMs = () => product.WALL_ORIGIN_MS + Math.ceil(world.scheduler.nowMs);
    const claimed = { offset: 7, timestampMs: nowMs() };
    world.brokers[0].restoredMs = nowMs() + SETTLING_MS;
    await restore();
    const ann = await product.WirePage.open(world, 'ann', { writer: 'w' });
    const lost = { acceptedMs: claimed.timestampMs, origin: claimed.offset, isRepeated: true };
    await ann.answer(ann.write('team', 'plain', { title: 'lost' }, { ...lost, key: 'b' }));
    await ann.answer(ann.write('team', 'notes', 'claims', lost));
    const erased = { offset: 8, timestampMs: nowMs(), write: 'ann|w:3' };
    await world.result(world.servers[0].server.room('team').erase(notes, erased));
    return { claimed };
  },

  /** Bob has cancelled ten changes of the task, and then written a secret into it. The server has stored only the last change. */
  async 'withdrawn-span'({ product, world, tasks, open, put }) {
    await put(tasks, { title: 'public', isPrivate: true });
    const bob = await open('bob');
    product.watched(bob.room.rows(tasks));
    await world.wait(SETTLING_MS);
    bob.page.setOffline(true);
    bob.page.onConnection = (connection) => product.hideFields(connection, ['sequence']);
    const writes = [];
    for (let at = 0; at < 10; at++)
      writes.push(
        await world.result(bob.room.update(tasks, 'a', { isPrivate: false, isBad: at < 9 })),
      );
    bob.page.setOffline(false);
    await world.wait(SETTLING_MS);
    bob.page.setOffline(true);
    for (const write of writes) void write.cancel();
    await world.wait(SETTLING_MS);
    await world.result(bob.room.update(tasks, 'a', { title: 'secret' }));
  },

  /** The restore has lost Bob's comment on Ann's task. Ann was erased afterwards, and her task kept. */
  async succession({ product, world, tasks, comments, open, accepted }) {
    const ann = await open('ann');
    const bob = await open('bob');
    await accepted(ann.room.publish(tasks, { key: 'b', value: {} }));
    const restore = await product.backUp(world);
    await accepted(bob.room.publish(comments, { key: 'c', value: { of: 'b' } }));
    for (const { page } of [ann, bob]) page.setOffline(true);
    await world.wait(SETTLING_MS);
    await restore();
    await world.result(world.servers[0].server.eraseAuthor('ann', { rows: { tasks: 'keep' } }));
  },
};

/** Ann's page never got the answer to a call, and has repeated it after a restore. So its event has got another key. */
async function renameEvent({ product, world, tasks, comments, say, open, put, restore, visit }) {
  const keyOfEvent = async () =>
    (await world.result(world.servers[0].server.room('team').read(comments)))[0].key;
  const ann = await open('ann');
  for (const title of ['1', '2', '3']) await put(tasks, { title });
  ann.page.setOffline(true);
  ann.page.onConnection = (connection) => product.hideFields(connection, ['sequence']);
  await world.result(ann.room.mutate(say));
  await visit(ann);
  ann.page.onConnection = () => {};
  const formerKey = await keyOfEvent();
  await restore();
  await visit(ann);
  const presentKey = await keyOfEvent();
  assert.notEqual(presentKey, formerKey);
  return { formerKey, presentKey };
}

async function make(kind, writeProgram) {
  const stage = await startStage(writeProgram, APPS[kind] ?? 'appOf');
  const facts = await FILLERS[kind](stage);
  return { ...facts, ...(await stage.finish()) };
}

export const unnotedRestoreMakers = (writeProgram) =>
  Object.fromEntries(Object.keys(FILLERS).map((kind) => [kind, () => make(kind, writeProgram)]));
