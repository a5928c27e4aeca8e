// Stores data in a format that the given checkout was the first to write. first-data.test.ts opens it.
//
//   node test/compatibility/make-first-data.mjs aborted-deploy|actor-calls|actor-starts|actors|amqp|amqp-hosts|amqp-terms|answer-source|answers|backup|borrowed|borrowed-drafts|call-order|cancelled|dead-letters|device-files|drafts|dropped-call|dropped-change|earlier-writes|early-edits|erased-in-place|erased-rows|erasure|erasure-times|file-checksums|file-claims|file-index|file-orphans|file-removals|file-reserve|file-storage|file-withheld|folder-address|former-app|former-event|gaps|handler-ids|hidden-default|high-time|hold|identities|indexes|integers|jms|journal|kept-writes|known-loss|landmarks|last-cancel|last-key|last-receipts|last-undone|leaps|left-premises|left-range|listed-files|long-index|long-lists|long-texts|losses|lost-files|lost-published|made-at|missed-writes|mutations|noted-proof|operator-edits|own-app|page-build|parents-hold|paths|peer-talk|postgres|postgres-bridge|postgres-staff|postponed-files|premises|previous|provenance|query-client|read-markers|readers-hold|relations|relied-writes|repeated-events|replacements|resent-attempt|resent-call|resent-count|restores|reused-at-once|reused-keys|reviewed|room-index|room-state|room-topics|rooms|rooms-client|rooms-in-page|rooms-server|running-notes|searched-rows|servers|shown-proof|sieves|sqlite-blocks|spare-copy|stored-answers|streams|succession|takeover|taking-back|token-claims|token-strict|totals|unadopted|undone-lanes|unfinished|unseen-premises|unsent-defaults|unsigned|users|versions|watches|withdrawn-span|word-blocks|words|write-only CHECKOUT FILE
//
// CHECKOUT must already be built. A maker uses the modules of its own commit, which later ones may lack.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { makeAnswerSource } from './answer-source/make.mjs';
import { clientDataMakers } from './client-data/make.mjs';
import {
  makeBorrowedDrafts,
  makeFileOrphans,
  makeFileReserve,
  makeTakeover,
  makeWithheldFile,
} from './device-files/make-tables.mjs';
import { makeDeviceFiles } from './device-files/make.mjs';
import { bundled, commandOf, fillBrowser, startBroker, takeFiles } from './earlier-version.mjs';
import { makeHighTime } from './high-time/make.mjs';
import { makeReusedKeys } from './reused-keys/make.mjs';
import { makeIndexes } from './indexes/make.mjs';
import { issueMakers } from './issues/make.mjs';
import { makeLongTexts, makeQueryClient } from './long-texts/make.mjs';
import { makeMissedWrites } from './missed-writes/make.mjs';
import { makeOperatorEdits } from './operator-edits/make.mjs';
import { makeLongLists, makePaths } from './paths/make.mjs';
import { makeFileClaims } from './postponed-files/make-claims.mjs';
import { makePostponedFiles } from './postponed-files/make.mjs';
import { makeHold } from './restores/make-hold.mjs';
import { makeLosses } from './restores/make-losses.mjs';
import { makeShownProof } from './restores/make-shown.mjs';
import { makeRestores } from './restores/make.mjs';
import { makeRoomState } from './room-state/make.mjs';
import { makePeerTalk } from './servers/make-talk.mjs';
import { makeFileChecksums } from './file-checksums/make.mjs';
import { makeFileIndex } from './file-index/make.mjs';
import { makeLostFiles } from './file-index/make-lost.mjs';
import { makeFileRemovals } from './file-index/make-removals.mjs';
import { makeServers } from './servers/make.mjs';
import { makeSearchedRows } from './searched-rows/make.mjs';
import { makeSqliteBlocks } from './sqlite-blocks/make.mjs';
import { makeStoredAnswers } from './stored-answers/make.mjs';
import { makeUnfinished } from './unfinished/make.mjs';
import { unnotedRestoreMakers } from './unnoted-restores/make.mjs';
import { makeWords } from './words/make.mjs';

const [kind, ...paths] = process.argv.slice(2);
const [checkout, file] = paths.map((it) => resolve(it));

async function writeProgram(contents) {
  // As deep as the tests' helpers, which find the checkout from their own place.
  const program = join(checkout, '.cache/programs', `${kind}.mjs`);
  await mkdir(dirname(program), { recursive: true });
  const banner = {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
  };
  const external = ['@node-rs/crc32', 'bufferutil', '@bokuweb/zstd-wasm', 'esbuild'];
  await writeFile(
    program,
    await bundled(checkout, {
      stdin: { contents, resolveDir: checkout },
      platform: 'node',
      external,
      banner,
    }),
  );
  return program;
}

const runProgram = async (contents) =>
  execFileSync(process.execPath, [await writeProgram(contents)], { stdio: 'inherit' });

async function until(isTrue) {
  while (!(await isTrue())) await pause(50);
}

/** Only psql understands the lines that begin with a backslash. */
const dumpIn = async (folder) =>
  (await readFile(join(folder, 'dump.sql'), 'utf8')).replaceAll(/^\\.*$/gm, '');

/** Runs a function of a file of this folder that fills a folder with `data` and `dump.sql`. */
async function fillWithPostgres(source, name) {
  const folder = await mkdtemp(join(tmpdir(), 'postgres-'));
  for (const it of ['postgres-shop.ts', source])
    await cp(new URL(it, import.meta.url), join(checkout, '.cache/maker', it));
  await runProgram(`
    import { ${name} } from './.cache/maker/${source}';
    await ${name}('${folder}');
    process.exit();
  `);
  return { database: await dumpIn(folder), server: await takeFiles(join(folder, 'data')) };
}

/** Runs a function of write-only/sender.ts. */
async function fillOutbox(name) {
  const folder = await mkdtemp(join(tmpdir(), 'write-only-'));
  const copy = join(checkout, '.cache/maker/write-only/sender.ts');
  await cp(new URL('write-only/sender.ts', import.meta.url), copy);
  await runProgram(`
    import { ${name} } from './.cache/maker/write-only/sender.ts';
    await ${name}('${folder}');
    process.exit();
  `);
  return takeFiles(folder);
}

const sent = async (write) => (await write).settled();

/** The app of identities.test.ts on a broker that has been backed up while it was empty. Its handlers note their calls. */
async function startChat() {
  const product = await import(
    await writeProgram(`
      export { Cluster } from '@odradek/client';
      export { Transactions } from '@odradek/client/transactions';
      export { Move } from './packages/client/src/move/move.ts';
      export { createClientHost } from './packages/node/src/client-host.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { connect } from './packages/node/src/entries/index.ts';
      export { defineApp, topic } from './packages/rooms/src/entry.ts';
    `)
  );
  const calls = [];
  const handle = (write) => {
    calls.push(write);
    if (write.value === 'failed') throw new Error('no mail');
  };
  const notes = () => true;
  const app = product.defineApp({
    topics: [
      product.topic('notes', { keep: 'forever', partitions: 1 }),
      product.topic('tasks', { keep: 'latest', partitions: 1 }),
    ],
    authenticate: (_, { token }) => ({ id: token ?? 'ada' }),
    origins: ['http://127.0.0.1:*'],
    rooms: {
      chat: {
        read: () => true,
        write: { notes, tasks: () => true },
        edit: { notes },
        remove: { notes },
      },
    },
    handlers: { notes: { topic: 'notes', attempts: 1, handle }, tasks: { topic: 'tasks', handle } },
  });
  const site = createServer();
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const folder = await mkdtemp(join(tmpdir(), 'chat-'));
  const [dataDir, backup] = [join(folder, 'data'), join(folder, 'backup')];
  const clients = new Map();
  let detach;
  const start = async () => {
    chat.broker = await product.startBroker({ app, port: 0, dataDir });
    chat.room = chat.broker.room('chat');
    detach = chat.broker.attach(site);
    // The handlers take their places.
    await pause(1000);
  };
  const stop = () => (detach(), chat.broker.stop());
  const chat = {
    ...{ product, url, calls, clients },
    async open(user) {
      clients.set(user, await product.connect({ rooms: url, credentials: async () => user }));
      return clients.get(user).room('chat');
    },
    async handled(write) {
      const count = calls.length;
      await write;
      await until(() => calls.length > count);
    },
    async event(room, value) {
      const timeline = room.timeline('notes');
      timeline.subscribe(() => {});
      const find = () =>
        timeline.getSnapshot().messages.find((it) => it.value === value && !it.isPending);
      await until(find);
      return find();
    },
    async restore() {
      await stop();
      await rm(dataDir, { recursive: true });
      await cp(backup, dataDir, { recursive: true });
      const alone = await product.startBroker({ app, port: 0, dataDir });
      await alone.room('chat').publish('notes', { value: 'new' });
      await alone.stop();
      await start();
    },
    async finish() {
      for (const client of clients.values()) await client.close();
      await stop();
      site.close();
      const server = await takeFiles(dataDir);
      await rm(folder, { recursive: true });
      return { server, calls };
    },
  };
  await start();
  await stop();
  await cp(dataDir, backup, { recursive: true });
  await start();
  return chat;
}

/** Runs `code` in Ada's browser, and returns its storage. */
const fillChat = (url, code) =>
  fillBrowser(
    checkout,
    `
      import { BusNetwork, openBus } from '@odradek/web/bus';
      const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
      globalThis.fill = async (rooms) => {
        const network = new BusNetwork();
        const bus = await openBus({ name: 'chat', user: 'ada', rooms, network });
        const room = bus.room('chat');
        ${code}
        // Copies are stored after a delay.
        await pause(3000);
      };
    `,
    [[url]],
  );

/** Bob's page writes an event with a key, edits it, removes another, and writes a row. The handler fails on his last event. */
async function writeEachKind(chat) {
  const bob = await chat.open('bob');
  await chat.handled(bob.publish('notes', { key: 'k', value: 'first' }));
  await chat.handled(bob.edit('notes', await chat.event(bob, 'first'), 'edited'));
  await chat.handled(bob.publish('notes', { key: 'k', value: 'removed' }));
  await chat.handled(bob.remove('notes', await chat.event(bob, 'removed')));
  await chat.handled(chat.room.publish('notes', { value: 'of the server' }));
  await chat.handled(bob.publish('tasks', { key: 'a', value: 'of bob' }));
  await chat.handled(bob.publish('notes', { value: 'failed' }));
  await until(async () => (await chat.broker.failures('notes').list()).length > 0);
  return bob;
}

const MAKERS = {
  'postponed-files': () => makePostponedFiles(runProgram),
  'listed-files': () => makePostponedFiles(runProgram, ['ann', 'cy', 'dan']),
  'operator-edits': () => makeOperatorEdits(runProgram),
  'file-claims': () => makeFileClaims(runProgram),
  'file-checksums': () => makeFileChecksums(runProgram),

  /** The order 1 has a timer, a running promise, a child and tagged values, and is in a checkpoint. The order 2 is newer. */
  async actors() {
    const broker = await startBroker(checkout, 'transaction.state.log.num.partitions=1');
    await runProgram(`
      import { durable, host, idempotencyKey } from '@odradek/actors';
      import { connect } from '@odradek/client';
      import { assign, createMachine, fromPromise, setup } from 'xstate';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const bus = await connect({ host: createClientHost(), brokers: '${broker.kafka}' });
      await bus.admin.createTopic({ name: 'keys', partitions: 1 });
      const charge = fromPromise(({ self }) =>
        bus.send('keys', { value: idempotencyKey(self) }).then(() => new Promise(() => {})));
      const parcel = createMachine({ initial: 'packed', states: { packed: {} } });
      const orders = durable('order', setup({ actors: { charge, parcel } }).createMachine({
        id: 'order',
        context: {},
        initial: 'new',
        on: { keep: { actions: assign(({ event }) => ({ kept: event.kept })) } },
        states: {
          new: { on: { place: 'open' } },
          open: { invoke: [{ id: 'charge', src: 'charge' }, { id: 'parcel', src: 'parcel' }], after: { 1e13: 'new' } },
        },
      }), { partitions: 1 });
      const running = await host(bus, [orders], { isAlone: true });
      const send = (id, value) => orders.get(bus, id).send(value).then(() => running.settled());
      await send('1', { type: 'keep', kept: new Map([[new Date(5), 7n]]) });
      await send('1', { type: 'place' });
      for (let i = 0; i < 9; i++) await send('large', { type: 'keep', kept: 'x'.repeat(500_000) });
      for await (const { key } of bus.consume('odradek.actors.order.index', { from: 'earliest' }))
        if (key === 'trailer') break;
      await send('2', { type: 'keep', kept: 'newer' });
      await bus.close();
    `);
    return broker.kill();
  },

  /**
   * The order 1 has a key, shared objects, references to itself and to a stopped child, and a promise that waits for its
   * second attempt. The order 2 waits with an event of version 2.
   */
  async 'actor-calls'() {
    const broker = await startBroker(checkout, 'transaction.state.log.num.partitions=1');
    await runProgram(`
      import { durable, host } from '@odradek/actors';
      import { connect } from '@odradek/client';
      import { assign, createMachine, fromPromise, setup, stopChild } from 'xstate';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const bus = await connect({ host: createClientHost(), brokers: '${broker.kafka}' });
      const charge = fromPromise(() => Promise.reject(new Error('busy')));
      const machine = setup({ actors: { charge, parcel: createMachine({}) } }).createMachine({
        context: ({ self, spawn, input }) => ({ self, parcel: spawn('parcel'), pair: [input, input], none: undefined, paid: 0 }),
        initial: 'open',
        states: { open: {}, paying: { entry: stopChild(({ context }) => context.parcel), invoke: { id: 'charge', src: 'charge' } } },
        on: { pay: { target: '.paying', actions: assign({ paid: ({ context }) => context.paid + 1 }) } },
      });
      const options = { partitions: 1, keepKeysMs: 1e14, promises: { charge: { attempts: 2, backoffMs: 1e13, backoffMaxMs: 1e13 } } };
      const orders = durable('order', machine, options);
      const running = await host(bus, [orders], { isAlone: true, onError() {} });
      await bus.admin.alterConfig({ topic: orders.topics.events.name }, { 'retention.ms': '-1' });
      await orders.get(bus, '1').ask({ type: 'pay' }, { idempotencyKey: 'first' });
      await durable('order', machine, { ...options, version: 2 }).get(bus, '2').send({ type: 'pay' });
      await running.settled();
      await running.close();
      await bus.close();
    `);
    return broker.kill();
  },

  /** The order 1 is in a state whose `after` has fired, and whose child was stopped. */
  async 'actor-starts'() {
    const broker = await startBroker(checkout, 'transaction.state.log.num.partitions=1');
    await runProgram(`
      import { durable, host } from '@odradek/actors';
      import { connect } from '@odradek/client';
      import { createMachine, setup, stopChild } from 'xstate';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const bus = await connect({ host: createClientHost(), brokers: '${broker.kafka}' });
      const orders = durable('order', setup({ actors: { parcel: createMachine({}) } }).createMachine({
        id: 'order',
        invoke: { id: 'parcel', src: 'parcel' },
        after: { 1000: { actions: stopChild('parcel') } },
      }), { partitions: 1 });
      const running = await host(bus, [orders], { isAlone: true });
      await orders.get(bus, '1').ask({ type: 'place' });
      await running.advanceTime(1000);
      await running.close();
      await bus.close();
    `);
    return broker.kill();
  },

  /** The queue `work` has the messages 0 to 5. A consumer has 0 to 3, and has acknowledged 0 and 2. */
  async amqp() {
    const partitions = [
      'offsets.topic.num.partitions=1',
      'share.coordinator.state.topic.num.partitions=1',
    ];
    const broker = await startBroker(checkout, 'amqp.port=0', ...partitions);
    const connection = await (await import('amqplib')).connect(`amqp://${broker.amqp}`);
    const channel = await connection.on('error', () => {}).createConfirmChannel();
    await channel.assertQueue('work');
    for (let n = 0; n < 6; n++) channel.sendToQueue('work', Buffer.from(String(n)));
    await channel.waitForConfirms();
    const held = [];
    for (let n = 0; n < 4; n++) held.push(await channel.get('work'));
    await pause(1000);
    for (const n of [0, 2]) channel.ack(held[n]);
    await pause(1000);
    return broker.kill();
  },

  /** In a virtual host: a queue on an older topic, whose retention is held, and an exclusive queue. */
  async 'amqp-hosts'() {
    const broker = await startBroker(checkout, 'amqp.port=0');
    const create = ['topic', 'create', 'amq.vhost.shop.work', '--brokers', broker.kafka];
    execFileSync(process.execPath, [commandOf(checkout), ...create]);
    const connection = await (await import('amqplib')).connect(`amqp://${broker.amqp}/shop`);
    const channel = await connection.on('error', () => {}).createConfirmChannel();
    await channel.assertQueue('work');
    await channel.bindQueue('work', 'amq.fanout', '');
    await channel.assertQueue('mine', { exclusive: true });
    channel.sendToQueue('work', Buffer.from('old'));
    await channel.waitForConfirms();
    await pause(1000);
    return broker.kill();
  },

  /** Queues with each of the `terms`, and the quorum queue `sorted`, whose second message has a high priority. */
  async 'amqp-terms'() {
    const broker = await startBroker(checkout, 'amqp.port=0');
    const connection = await (await import('amqplib')).connect(`amqp://${broker.amqp}`);
    const channel = await connection.on('error', () => {}).createConfirmChannel();
    const quorum = { 'x-queue-type': 'quorum' };
    const queues = {
      sorted: quorum,
      limited: quorum,
      endless: { ...quorum, 'x-delivery-limit': -1 },
      hurried: { 'x-consumer-timeout': 200 },
      careful: {
        ...quorum,
        'x-dead-letter-exchange': '',
        'x-dead-letter-routing-key': 'later',
        'x-dead-letter-strategy': 'at-least-once',
        'x-overflow': 'reject-publish',
      },
    };
    for (const [name, args] of Object.entries(queues)) {
      await channel.assertQueue(name, { arguments: args });
      channel.sendToQueue(name, Buffer.from('normal'));
    }
    channel.sendToQueue('sorted', Buffer.from('high'), { priority: 9 });
    await channel.waitForConfirms();
    await pause(1000);
    return broker.kill();
  },

  async backup() {
    const broker = await startBroker(checkout);
    const odradek = (input, ...args) =>
      execFileSync(process.execPath, [commandOf(checkout), ...args], { input });
    odradek('one\ntwo\n', 'produce', 'words', '--brokers', broker.kafka);
    const backup = await mkdtemp(join(tmpdir(), 'odradek-backup-'));
    odradek('', 'backup', backup, '--data-dir', broker.folder);
    await broker.kill();
    return takeFiles(backup);
  },

  /**
   * The topic `news` came before the queue `news`, which has one message. The subscription `audit` to `news.>` has failed
   * once with the message 0, has accepted 1, and has not settled 2.
   */
  async jms() {
    const partitions = [
      'offsets.topic.num.partitions=1',
      'share.coordinator.state.topic.num.partitions=1',
    ];
    const broker = await startBroker(checkout, 'amqp.port=0', ...partitions);
    const [host, port] = broker.amqp.split(':');
    const { default: rhea } = await import('rhea');
    const connection = rhea.connect({
      host,
      port,
      container_id: 'app',
      reconnect: false,
      properties: { product: 'QpidJMS' },
    });
    const send = async (kind, bodies) => {
      const sender = connection.open_sender({ target: { address: 'news', capabilities: [kind] } });
      await once(sender, 'sendable');
      for (const body of bodies) await (sender.send({ body }), once(sender, 'accepted'));
    };
    await send('topic', []);
    await send('queue', ['queued']);
    const source = { address: 'news.>', capabilities: ['topic'], durable: 2 };
    const receiver = connection.open_receiver({ name: 'audit', source, autoaccept: false });
    const held = [];
    await once(
      receiver.on('message', ({ delivery }) => held.push(delivery)),
      'receiver_open',
    );
    await send('topic', ['0', '1', '2']);
    await pause(1000);
    held[0].modified({ delivery_failed: true });
    await pause(100);
    held[1].accept();
    await pause(100);
    receiver.detach();
    await once(receiver, 'receiver_close');
    return broker.kill();
  },

  /** As after a power loss, the files of the topic `words` are only in the journal. */
  async journal() {
    const broker = await startBroker(checkout);
    await runProgram(`
      import { connect, topic } from '@odradek/client';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const bus = await connect({ host: createClientHost(), brokers: '${broker.kafka}' });
      const send = (name, value) => bus.send(topic(name, { value: 'string' }), { value });
      for (const name of ['busy', 'words']) await bus.admin.createTopic({ name, partitions: 1 });
      for (let i = 0; i < 300; i++) await send('busy', 'x');
      for (const word of ['one', 'two']) await send('words', word);
      await bus.close();
    `);
    const files = Object.entries(await broker.kill());
    return Object.fromEntries(files.filter(([name]) => !name.startsWith('words-0/')));
  },

  /** Of three jobs, one is done, one waits for a dead-letter topic that does not exist, and one was never delivered. */
  async 'dead-letters'() {
    const broker = await startBroker(
      checkout,
      'share.coordinator.state.topic.num.partitions=1',
      'offsets.topic.num.partitions=1',
    );
    const contents = `
      import { connect } from '@odradek/client';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const bus = await connect({ host: createClientHost(), brokers: '${broker.kafka}' });
      await bus.admin.createTopic({ name: 'jobs', partitions: 1 });
      await bus.admin.alterConfig({ group: 'workers' }, {
        'errors.deadletterqueue.topic.name': 'dlq.jobs',
        'errors.deadletterqueue.copy.record.enable': 'true',
      });
      for (const value of ['done', 'rejected']) await bus.send('jobs', { value });
      for await (const job of bus.queue('jobs', { group: 'workers', from: 'earliest' }))
        if (job.value === 'rejected') {
          job.reject();
          break;
        }
      while ((await bus.admin.listGivenUp('workers')).partitions[0]?.waiting !== 1);
      await bus.send('jobs', { value: 'new' });
      await bus.close();
    `;
    await runProgram(contents);
    return broker.kill();
  },

  /** The records of the owner `a` are erased. Those of `b` and `c` are not. */
  async erasure() {
    const broker = await startBroker(checkout);
    await runProgram(`
      import { connect, topic } from '@odradek/client';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const bus = await connect({ host: createClientHost(), brokers: '${broker.kafka}' });
      const configs = { 'odradek.erase.request': '1', 'retention.ms': '-1' };
      await bus.admin.createTopic({ name: 'notes', partitions: 1, configs });
      const notes = topic('notes', { key: 'string', value: 'string', tombstones: true });
      for (const key of ['a', 'b', 'c']) await bus.send(notes, { key, value: 'of ' + key });
      await bus.send(notes, { key: 'a|', value: null, headers: { 'odradek.mark': 'deleted' } });
      for (let first; first !== 'b'; )
        for await (const { key } of bus.consume(notes, { from: 'earliest' })) {
          first = key;
          break;
        }
      await new Promise((resolve) => setTimeout(resolve, 2000));
      await bus.close();
    `);
    return broker.kill();
  },

  /** An index of events, and one of rows. Each has a deleted room. */
  async 'room-index'() {
    const directory = await mkdtemp(join(tmpdir(), 'odradek-index-'));
    await runProgram(`
      import { silentLogger as logger } from '@odradek/ports';
      import { openIndexStore } from '@odradek/rooms/index-store';
      import { openNodeVolume } from '@odradek/storage/node';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const volume = await openNodeVolume({ directory: ${JSON.stringify(directory)} });
      const store = openIndexStore({ ...createClientHost(), volume, logger });
      const [events, rows] = [await store.open('events'), await store.open('rows')];
      for (let offset = 0; offset < 200; offset++)
        events.addEvent(offset < 10 ? 'gone' : 'team/1', offset, 1000 + offset, offset % 2 ? 'ada' : 'bob');
      events.addWrite('team/1', 'tab', 7, 199, false);
      rows.addRow('team/1', 'kept', 0, 1000, false);
      rows.addRow('team/1', 'removed', 1, 1001, true);
      for (const index of [events, rows]) {
        index.deleteRoom('gone', 200);
        await index.advance({ next: 201 }, 0);
      }
      await store.close();
      await volume.close();
    `);
    return takeFiles(directory);
  },

  /** Two runs of 1,100 writes, of which every tenth is refused. The second replaces a write and the marks. */
  async 'long-index'() {
    const directory = await mkdtemp(join(tmpdir(), 'odradek-index-'));
    await runProgram(`
      import { silentLogger as logger } from '@odradek/ports';
      import { openIndexStore } from '@odradek/rooms/index-store';
      import { openNodeVolume } from '@odradek/storage/node';
      import { createClientHost } from './packages/node/src/client-host.ts';
      const volume = await openNodeVolume({ directory: ${JSON.stringify(directory)} });
      for (const first of [0, 1100]) {
        const store = openIndexStore({ ...createClientHost(), volume, logger });
        const index = await store.open('events');
        for (let at = first; at < first + 1100; at++)
          index.addWrite('team', 'tab' + (at % 3), at, 2 ** 33 + at, at % 10 === 0);
        index.addWrite('team', 'stream', 0, first, false);
        index.deleteRoom('team', first + 1);
        index.addChange('team', first + 2, 0, { type: 'erased', author: 'user' + first });
        index.addChange('team', first + 3, 0, { type: 'removed', offset: 0, timestampMs: 0 });
        await index.advance({ nextOffset: 2 ** 34 }, 0);
        await store.close();
      }
      await volume.close();
    `);
    return takeFiles(directory);
  },

  /** A room was erased in place, and an event too if the commit can do that. The store is left out. */
  async 'erased-in-place'() {
    const dataDir = await mkdtemp(join(tmpdir(), 'odradek-erased-'));
    await runProgram(`
      import { readdirSync } from 'node:fs';
      import { setTimeout as pause } from 'node:timers/promises';
      import { startBroker } from './packages/node/src/entries/broker.ts';
      import { defineApp, topic } from './packages/rooms/src/entry.ts';
      const topics = [topic('notes', { keep: 'forever', partitions: 1 })];
      const app = defineApp({ topics, authenticate: () => undefined, rooms: { ':name': { read: () => true } } });
      const dataDir = ${JSON.stringify(dataDir)};
      const broker = await startBroker({ app, dataDir });
      const write = (room, value, idempotencyKey) => broker.room(room).publish('notes', { value, idempotencyKey });
      await Promise.all(['gone', 'kept', 'later'].map((room) => write(room, ('text of ' + room).padEnd(500))));
      const event = await write('single', 'x'.repeat(500), 'once');
      for (let count = 0; count < 50; count++) await write('large', '.'.repeat(50_000));
      await broker.room('single').erase?.('notes', event);
      await broker.room('gone').delete();
      while (!readdirSync(dataDir + '/notes-0').join().includes('.patched')) await pause(50);
      await pause(3000);
      await broker.stop();
    `);
    await rm(join(dataDir, '~derived'), { recursive: true });
    return takeFiles(dataDir);
  },

  'device-files': () => makeDeviceFiles(writeProgram),
  'file-orphans': () => makeFileOrphans(writeProgram),
  'file-withheld': () => makeWithheldFile(writeProgram),
  'file-reserve': () => makeFileReserve(writeProgram),
  'room-state': () => makeRoomState(writeProgram),
  'high-time': () => makeHighTime(writeProgram),
  'reused-keys': () => makeReusedKeys(writeProgram),
  'reused-at-once': () => makeReusedKeys(writeProgram, true),
  'answer-source': () => makeAnswerSource(writeProgram),
  paths: () => makePaths(writeProgram),
  'long-lists': () => makeLongLists(writeProgram),
  'long-texts': () => makeLongTexts(writeProgram),
  'query-client': () => makeQueryClient(checkout),
  'word-blocks': () => makeWords(writeProgram),
  ...issueMakers(writeProgram),
  indexes: () => makeIndexes(writeProgram),

  'peer-talk': () => makePeerTalk(writeProgram),
  servers: () => makeServers(writeProgram),
  'stored-answers': () => makeStoredAnswers(writeProgram),
  'file-index': () => makeFileIndex(writeProgram),
  'lost-files': () => makeLostFiles(writeProgram),
  'file-removals': () => makeFileRemovals(writeProgram),
  unfinished: () => makeUnfinished(writeProgram),
  'searched-rows': () => makeSearchedRows(writeProgram),
  'sqlite-blocks': () => makeSqliteBlocks(writeProgram),

  ...clientDataMakers(writeProgram),

  /** Events of the server and of a page, a read marker behind the first, a row, and a deleted room. */
  async 'room-topics'() {
    const broker = await startBroker(checkout);
    await runProgram(`
      import { Cluster, parseBrokers, topic } from '@odradek/client';
      import { silentLogger as logger } from '@odradek/ports';
      import { defineApp } from '@odradek/rooms/app';
      import { openIndexStore, startRoomServer } from '@odradek/rooms/server';
      import { encodeContent, frameHead } from '@odradek/rooms/wire';
      import { createMemoryVolume } from '@odradek/storage/memory';
      import { createClientHost } from './packages/node/src/client-host.ts';
      import { localConnection } from './packages/node/src/local-connection.ts';
      const host = createClientHost();
      const app = defineApp({
        topics: [topic('messages', { keep: 'forever', partitions: 3 }), topic('tasks', { keep: 'latest' })],
        authenticate() {},
        rooms: { team: { read: () => true, write: { messages: () => true } } },
      });
      const cluster = new Cluster(host, { bootstrap: parseBrokers('${broker.kafka}') });
      const indexes = openIndexStore({ ...host, logger, volume: createMemoryVolume(host) });
      const server = startRoomServer({ app, cluster, indexes, logger });
      const { offset } = await server.room('team').publish('messages', { value: 'read', author: 'bob' });
      await server.room('team').publish('messages', { value: 'unread', author: 'bob' });
      await server.room('team').publish('tasks', { key: 'a', value: { x: 1 } });
      await server.room('gone').publish('tasks', { key: 'a', value: { x: 2 } });
      await server.room('gone').delete();
      const [page, connection] = localConnection('127.0.0.1');
      page.start({ onBytes() {}, onDrain() {}, onClose() {} });
      server.accept(connection, async () => ({ user: { id: 'ada' } }));
      const send = (message, body = new Uint8Array(0)) => {
        page.send([frameHead(message, body.length), body]);
        return new Promise((resolve) => setTimeout(resolve, 500));
      };
      const where = { room: 'team', topic: 'messages' };
      await send({ type: 'hello', version: 1, writer: 'tab' });
      await send({ type: 'join', room: 'team' });
      await send({ type: 'count', id: 1, ...where });
      await send({ type: 'read', id: 1, offset });
      await send({ type: 'write', sequence: 1, ...where }, encodeContent({ key: null, value: Buffer.from('"own"'), headers: [] }));
      await server.close();
    `);
    return broker.kill();
  },

  /** A browser has copies of a room's events, rows and unread count, and a refused write, a pending one and a patch. */
  /**
   * Bob and then Ada have changed a row, and a restore has lost both changes. Only Bob's was sent again. Ada's browser
   * keeps hers, and has left one more write in localStorage.
   */
  async 'kept-writes'() {
    const product = await import(
      await writeProgram(`
        export { startBroker } from './packages/node/src/entries/broker.ts';
        export { connect } from './packages/node/src/entries/index.ts';
        export { defineApp, topic } from './packages/rooms/src/entry.ts';
      `)
    );
    const app = product.defineApp({
      topics: [
        product.topic('messages', { keep: 'forever', partitions: 1 }),
        product.topic('tasks', { keep: 'latest', partitions: 1 }),
      ],
      authenticate: (_, { token }) => ({ id: token ?? 'ada' }),
      origins: ['http://127.0.0.1:*'],
      rooms: { team: { read: () => true, write: { messages: () => true, tasks: () => true } } },
    });
    let left;
    const site = createServer(({ url }, response) => {
      if (url.startsWith('/left/')) left = JSON.parse(decodeURIComponent(url.slice(6)));
      response.end();
    });
    await once(site.listen(0, '127.0.0.1'), 'listening');
    const host = `127.0.0.1:${site.address().port}`;
    const folder = await mkdtemp(join(tmpdir(), 'kept-writes-'));
    const [dataDir, backup] = [join(folder, 'data'), join(folder, 'backup')];
    await (await product.startBroker({ app, port: 0, dataDir })).stop();
    await cp(dataDir, backup, { recursive: true });
    let broker = await product.startBroker({ app, port: 0, dataDir });
    const detach = broker.attach(site);
    const rooms = `ws://${host}/bus`;
    const bob = await product.connect({ rooms, credentials: async () => 'bob' });
    await (await bob.room('team').publish('tasks', { key: 'a', value: 'of bob' })).settled();
    const page = `
      import { openBus } from '@odradek/web/bus';
      globalThis.fill = async (rooms) => {
        const bus = await openBus({ name: 'chat', user: 'ada', rooms });
        const room = bus.room('team');
        await room.publish('tasks', { key: 'a', value: 'of ada' });
        await room.publish('messages', { value: 'lost' });
        await bus.flush();
        IDBDatabase.prototype.transaction = () => { throw new Error('the page has ended'); };
        room.publish('messages', { value: 'last' }).catch(() => {});
        dispatchEvent(new Event('pagehide'));
        while (!Object.keys(localStorage).some((key) => key.includes('|'))) await null;
        await fetch('http://${host}/left/' + encodeURIComponent(JSON.stringify(localStorage)), { mode: 'no-cors' });
      };
    `;
    const storage = await fillBrowser(checkout, page, [[rooms]]);
    detach();
    await broker.stop();
    broker = await product.startBroker({ app, port: 0, dataDir: backup });
    broker.attach(site);
    while ((await broker.room('team').read('tasks')).length === 0) await pause(100);
    await bob.close();
    await broker.stop();
    site.close();
    const server = await takeFiles(backup);
    await rm(folder, { recursive: true });
    return { storage, left, server };
  },

  /** `odradek/app` for browsers, as the files of an installed package. two-builds.test.ts runs it. */
  async 'page-build'() {
    const stdin = { contents: "export * from 'odradek/app';", resolveDir: checkout };
    const code = await bundled(checkout, { stdin, minify: true });
    const licence = new URL('../../node_modules/idb/LICENSE', import.meta.url);
    return {
      'node_modules/odradek/app.js': Buffer.from(code).toString('base64'),
      'node_modules/odradek/LICENSE-idb': await readFile(licence, 'base64'),
    };
  },

  /** The client of rooms without a host, for the simulator. */
  async 'rooms-client'() {
    const contents = `export { RoomFront, RoomSession } from '@odradek/rooms/client';
      export { topic } from '@odradek/client/topic';`;
    const code = await bundled(checkout, {
      stdin: { contents, resolveDir: checkout },
      minify: true,
    });
    return { 'client.mjs': Buffer.from(code).toString('base64') };
  },

  /** A server of rooms as one module. It needs a broker. */
  async 'rooms-server'() {
    const contents = `export { Cluster, topic } from '@odradek/client';
      export { defineApp } from '@odradek/rooms/app';
      export { openStores } from '@odradek/rooms/store';
      export { startRoomServer } from '@odradek/rooms/server';`;
    const code = await bundled(checkout, {
      stdin: { contents, resolveDir: checkout },
      minify: true,
    });
    return { 'server.mjs': Buffer.from(code).toString('base64') };
  },

  /** A page that went offline: a copy of a room, two unsent messages, an unsent row, and a topic of its own broker. */
  async 'rooms-in-page'() {
    const product = await import(
      await writeProgram(`
        export { startBroker } from './packages/node/src/entries/broker.ts';
        export { defineApp, topic } from './packages/rooms/src/entry.ts';
      `)
    );
    const app = product.defineApp({
      topics: [
        product.topic('messages', { partitions: 1, keep: 'forever' }),
        product.topic('tasks', { keep: 'latest', partitions: 1 }),
      ],
      authenticate: () => ({ id: 'ann' }),
      origins: ['http://127.0.0.1:*'],
      rooms: { earlier: { read: () => true, write: { messages: () => true, tasks: () => true } } },
    });
    const dataDir = await mkdtemp(join(tmpdir(), 'rooms-in-page-'));
    const broker = await product.startBroker({ app, port: 0, dataDir });
    const site = createServer();
    await once(site.listen(0, '127.0.0.1'), 'listening');
    broker.attach(site);
    const page = `
      import { BusNetwork, openBus, topic } from '@odradek/web/bus';
      globalThis.fill = async (rooms) => {
        const network = new BusNetwork();
        const bus = await openBus({ name: 'chat', user: 'ann', rooms, network });
        await bus.send(topic('drafts', { keep: 'forever' }), { value: 'a draft' });
        const room = bus.room('earlier');
        room.timeline('messages').subscribe(() => {});
        await (await room.publish('messages', { value: 'sent' })).settled();
        // The copy is stored after a delay.
        await new Promise((resolve) => setTimeout(resolve, 3000));
        network.cut('server');
        for (const value of ['unsent 1', 'unsent 2']) await room.publish('messages', { value });
        await room.publish('tasks', { key: 'a', value: 1 });
      };
    `;
    const storage = await fillBrowser(checkout, page, [
      [`ws://127.0.0.1:${site.address().port}/bus`],
    ]);
    await broker.stop();
    site.close();
    return { storage, server: await takeFiles(dataDir) };
  },

  async rooms() {
    const program = await writeProgram(`
      import { createServer } from 'node:http';
      import { startBroker } from './packages/node/src/entries/broker.ts';
      import { defineApp, topic } from './packages/rooms/src/entry.ts';
      const broker = await startBroker({ port: 0, app: defineApp({
        topics: [topic('messages'), topic('tasks', { keep: 'latest', merge: 'fields' })],
        authenticate: () => ({ id: 'ada' }),
        origins: ['http://127.0.0.1:*'],
        rooms: { team: { read: () => true, write: { messages: (_, { value }) => value !== 'refused', tasks: () => true } } },
      }) });
      await broker.room('team').publish('messages', { value: 'unread', author: 'bob' });
      const server = createServer().listen(0, '127.0.0.1', () => console.log(server.address().port));
      broker.attach(server);
    `);
    const server = spawn(process.execPath, [program], { stdio: ['ignore', 'pipe', 'inherit'] });
    const port = Number(await once(server.stdout, 'data'));
    const page = `
      import { BusNetwork, openBus } from '@odradek/web/bus';
      globalThis.fill = async (rooms) => {
        const network = new BusNetwork();
        const bus = await openBus({ name: 'chat', user: 'ada', rooms, network });
        const room = bus.room('team');
        for (const store of [room.timeline('messages'), room.rows('tasks'), room.unread('messages')])
          store.subscribe(() => {});
        for (const value of ['sent', 'refused']) await room.publish('messages', { value });
        await room.publish('tasks', { key: 'a', value: { x: 1, y: 1 } });
        await bus.flush();
        await new Promise((resolve) => setTimeout(resolve, 2000));
        network.cut('server');
        await room.publish('messages', { value: 'pending' });
        await room.update('tasks', 'a', { x: 2, y: undefined });
        await bus.close();
      };
    `;
    return fillBrowser(checkout, page, [[`ws://127.0.0.1:${port}/bus`]]).finally(() =>
      server.kill(),
    );
  },

  /** An open stream with a producer, a closed one, and a fork whose source is deleted. */
  async streams() {
    const dataDir = await mkdtemp(join(tmpdir(), 'odradek-data-'));
    await runProgram(`
      import { startBroker } from './packages/node/src/entries/broker.ts';
      import { defineApp, topic } from './packages/rooms/src/entry.ts';
      const yes = () => true;
      const app = defineApp({
        topics: [topic('logs', { value: 'bytes', keep: 'forever', partitions: 2 })],
        authenticate: () => ({ id: 'ada' }),
        rooms: { ':name': { read: yes, write: { logs: yes }, streams: { create: yes, close: yes, delete: yes, fork: yes } } },
      });
      const broker = await startBroker({ app, dataDir: '${dataDir}' });
      const send = (method, name, headers, body) => broker.fetch(
        new Request('http://localhost/bus/streams/logs/' + name, { method, headers: { 'content-type': 'text/plain', ...headers }, body }));
      console.log((await send('PUT', 'open', { 'stream-ttl': '4000000000' }, 'a')).headers.get('stream-next-offset'));
      await send('POST', 'open', { 'producer-id': 'p', 'producer-epoch': '2', 'producer-seq': '0', 'stream-seq': '5' }, 'b');
      await send('PUT', 'closed', { 'stream-expires-at': '2200-01-01T00:00:00Z' });
      await send('POST', 'closed', { 'stream-closed': 'true' }, 'end');
      await send('PUT', 'source', {}, 'in');
      await send('PUT', 'fork', { 'stream-forked-from': '/source' }, 'herited');
      await send('DELETE', 'source');
      await broker.stop();
    `);
    return takeFiles(dataDir);
  },

  /** Two users share a browser. Each has a draft and an unsent record. */
  users() {
    const page = `
      import { openBus } from '@odradek/web/bus';
      globalThis.fill = async (storage, user) => {
        const bus = await openBus({ name: storage, storage, user, upstream: '127.0.0.1:2' });
        await bus.send('drafts', { value: 'a draft of ' + user });
        await bus.publish('orders-' + storage + '-' + user, { value: 'an order of ' + user });
      };
    `;
    const calls = ['opfs', 'indexeddb'].flatMap((storage) =>
      ['ada', 'bob'].map((user) => [storage, user]),
    );
    return fillBrowser(checkout, page, calls);
  },

  /**
   * The log has a call with a key, and an event from Postgres. The database still has that event, a table with a trigger,
   * and a row that no bridge has taken. A browser has an unsent call.
   */
  async mutations() {
    const folder = await mkdtemp(join(tmpdir(), 'mutations-'));
    const shared = `
      const counts = topic('counts', { keep: 'latest', partitions: 1 });
      const add = mutation('add', { topic: counts, args: 'json', run: async (tx, n) => {
        for (const key of ['one', 'two']) await tx.set(key, { n });
        return n;
      } });`;
    await runProgram(`
      import { execFileSync } from 'node:child_process';
      import { startBroker } from './packages/node/src/entries/broker.ts';
      import { postgres } from './packages/postgres/src/entry.ts';
      import { defineApp, mutation, topic } from './packages/rooms/src/entry.ts';
      import { freePort } from './test/support/free-port.ts';
      import { poolOf, startPostgres } from './test/support/postgres-server.ts';
      ${shared}
      const server = await startPostgres(await freePort());
      const pool = poolOf(server.urlOf());
      const db = postgres(pool);
      const topics = [counts, topic('news', { keep: 'forever', partitions: 1 })];
      const app = defineApp({ topics, authenticate() {}, rooms: { shop: { read: () => true, mutations: [add] } } });
      const broker = await startBroker({ app, port: 0, dataDir: '${folder}/data' });
      await broker.room('shop').mutate(add, 1, { idempotencyKey: 'first' });
      await db.install();
      await pool.query("select odradek.publish('shop', 'news', null, '1')");
      await pool.query('create table saved as table odradek.changes');
      const bridge = db.bridge(broker);
      while ((await pool.query('table odradek.changes')).rowCount > 0);
      await bridge.stop();
      await pool.query('insert into odradek.changes overriding system value table saved; drop table saved');
      await pool.query("create table counts as select 'sql' as id, 5 as n");
      await db.syncTable('counts', { topic: counts, room: "'shop'" });
      execFileSync('pg_dump', ['--inserts', '--file', '${folder}/dump.sql', server.urlOf()]);
      await Promise.all([broker.stop(), pool.end()]);
      await server[Symbol.asyncDispose]();
    `);
    const page = `
      import { mutation, openRooms, topic } from '@odradek/web/app';
      ${shared}
      globalThis.fill = async () => {
        const rooms = await openRooms({ name: 'shop', user: 'ada', url: 'ws://127.0.0.1:2/bus' });
        await rooms.room('shop').mutate(add, 10);
      };
    `;
    return {
      database: await dumpIn(folder),
      server: await takeFiles(join(folder, 'data')),
      storage: await fillBrowser(checkout, page, [[]]),
    };
  },

  /** The server has a row of each of two versions. A browser has an unsent update of the second. */
  async versions() {
    const dataDir = await mkdtemp(join(tmpdir(), 'versions-'));
    const second = `topic('prices', { keep: 'latest', partitions: 1, version: 2, migrate: { 2: {} } })`;
    await runProgram(`
      import { startBroker } from './packages/node/src/entries/broker.ts';
      import { defineApp, topic } from './packages/rooms/src/entry.ts';
      for (const [key, prices] of [['first', topic('prices', { keep: 'latest', partitions: 1 })], ['second', ${second}]]) {
        const app = defineApp({ topics: [prices], authenticate() {}, rooms: { shop: { read: () => true } } });
        const broker = await startBroker({ app, port: 0, dataDir: '${dataDir}' });
        await broker.room('shop').publish(prices, { key, value: { price: 1, tax: 1 } });
        await broker.stop();
      }
    `);
    const page = `
      import { openRooms, topic } from '@odradek/web/app';
      globalThis.fill = async () => {
        const rooms = await openRooms({ name: 'shop', user: 'ada', url: 'ws://127.0.0.1:2/bus' });
        await rooms.room('shop').update(${second}, 'first', { tax: 5 });
      };
    `;
    return { server: await takeFiles(dataDir), storage: await fillBrowser(checkout, page, [[]]) };
  },

  /** The server has changed events, an erased author, and a handler with a failure and an unfinished write. A browser has an unsent edit. */
  async 'taking-back'() {
    const dataDir = await mkdtemp(join(tmpdir(), 'taking-back-'));
    await runProgram(`
      import { startBroker } from './packages/node/src/entries/broker.ts';
      import { defineApp, topic } from './packages/rooms/src/entry.ts';
      let resolve;
      const isReached = new Promise((it) => (resolve = it));
      const handle = ({ value }) => {
        if (value === 'failed') throw new Error('no mail');
        if (value === 'open') return resolve(), new Promise(() => {});
      };
      const app = defineApp({
        topics: [topic('notes', { keep: 'forever', partitions: 1 })],
        authenticate() {},
        rooms: { chat: { read: () => true } },
        handlers: { mail: { topic: 'notes', attempts: 1, handle } },
      });
      const broker = await startBroker({ app, port: 0, dataDir: '${dataDir}' });
      const room = broker.room('chat');
      const write = (value, author) => room.publish('notes', { value, author });
      await room.edit('notes', await write('first', 'ada'), 'edited');
      await room.remove('notes', await write('removed', 'ada'));
      await write('erased', 'bob');
      await broker.eraseAuthor('bob');
      await write('failed', 'ada');
      await write('open', 'ada');
      await isReached;
      await broker.stop();
    `);
    const page = `
      import { openRooms } from '@odradek/web/app';
      globalThis.fill = async () => {
        const rooms = await openRooms({ name: 'chat', user: 'ada', url: 'ws://127.0.0.1:2/bus' });
        const { id } = await rooms.room('chat').publish('notes', { value: 'draft' });
        await rooms.room('chat').edit('notes', { id, offset: -1, timestampMs: 0 }, 'final');
      };
    `;
    return { server: await takeFiles(dataDir), storage: await fillBrowser(checkout, page, [[]]) };
  },

  /** postgres-shop.ts says what it holds. */
  async postgres() {
    const folder = await mkdtemp(join(tmpdir(), 'postgres-'));
    // There its imports are those of the checkout.
    await cp(new URL('postgres-shop.ts', import.meta.url), join(checkout, '.cache/maker/shop.ts'));
    await runProgram(`
      import { fillShop } from './.cache/maker/shop.ts';
      await fillShop('${folder}');
      process.exit();
    `);
    return { database: await dumpIn(folder), server: await takeFiles(join(folder, 'data')) };
  },

  /** It goes on from the shop of format 1. postgres-staff.ts says what it adds. */
  async 'postgres-staff'() {
    const folder = await mkdtemp(join(tmpdir(), 'postgres-'));
    const first = await readFile(new URL('postgres-c8019ccf.json.br', import.meta.url));
    const { database, server } = JSON.parse(brotliDecompressSync(first));
    await writeFile(join(folder, 'dump.sql'), database);
    for (const [name, bytes] of Object.entries(server)) {
      const path = join(folder, 'data', name);
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, bytes, 'base64');
    }
    for (const name of ['postgres-shop.ts', 'postgres-staff.ts'])
      await cp(new URL(name, import.meta.url), join(checkout, '.cache/maker', name));
    await runProgram(`
      import { addStaff } from './.cache/maker/postgres-staff.ts';
      await addStaff('${folder}');
      process.exit();
    `);
    return { database: await dumpIn(folder), server: await takeFiles(join(folder, 'data')) };
  },

  'write-only': () => fillOutbox('loseRecord'),
  leaps: () => fillOutbox('loseRecordToReplay'),
  'call-order': () => fillWithPostgres('postgres-call-order.ts', 'fillWithEarlyCalls'),
  'aborted-deploy': () => fillWithPostgres('postgres-setbacks.ts', 'abortDeploy'),
  'dropped-change': () => fillWithPostgres('postgres-setbacks.ts', 'dropChange'),
  replacements: () => fillWithPostgres('postgres-replacements.ts', 'leaveReplacements'),
  unadopted: () => fillWithPostgres('postgres-setbacks.ts', 'leaveUnadopted'),
  'lost-published': () => fillWithPostgres('postgres-setbacks.ts', 'losePublished'),

  async losses() {
    const appPath = './.cache/maker/restores/app.ts';
    await cp(new URL('restores/app.ts', import.meta.url), join(checkout, appPath));
    return makeLosses(writeProgram, appPath);
  },

  async 'shown-proof'() {
    const appPath = './.cache/maker/restores/app.ts';
    await cp(new URL('restores/app.ts', import.meta.url), join(checkout, appPath));
    return makeShownProof(writeProgram, appPath);
  },

  /** `odradek/postgres` alone. It imports the rooms of whoever runs it. */
  async 'postgres-bridge'() {
    const code = await bundled(checkout, {
      entryPoints: ['packages/postgres/src/entry.ts'],
      packages: 'external',
      minify: true,
    });
    return { 'postgres.mjs': Buffer.from(code).toString('base64') };
  },

  async 'handler-ids'() {
    const chat = await startChat();
    await writeEachKind(chat);
    return chat.finish();
  },

  /** As `handler-ids`. Then Cy has written three of Bob's rows, and was erased. Bob wrote one of them last. */
  async 'erased-rows'() {
    const chat = await startChat();
    const [bob, cy] = [await writeEachKind(chat), await chat.open('cy')];
    for (const key of ['erase', 'keep', 'replace']) {
      await chat.handled(bob.publish('tasks', { key, value: `${key} of bob` }));
      await chat.handled(cy.publish('tasks', { key, value: `${key} of cy` }));
    }
    await chat.handled(bob.publish('tasks', { key: 'erase', value: 'quotes cy' }));
    const tasks = ({ key }) => (key === 'replace' ? { value: 'replaced' } : key);
    await chat.broker.eraseAuthor('cy', { rows: { tasks } });
    await pause(1000);
    return chat.finish();
  },

  /**
   * A restore has lost an event each of Bob, Cy and Ada, Ada's edit of Cy's, Bob's edit of Ada's, and the read markers of
   * both. Only Bob has returned. Ada's browser keeps her part.
   */
  async identities() {
    const chat = await startChat();
    const [bob, cy] = [await chat.open('bob'), await chat.open('cy')];
    await sent(bob.publish('notes', { value: 'of bob' }));
    await sent(cy.publish('notes', { value: 'of cy' }));
    await chat.clients.get('cy').close();
    const storage = await fillChat(
      chat.url,
      `
        const [timeline, unread] = [room.timeline('notes'), room.unread('notes')];
        for (const store of [timeline, unread]) store.subscribe(() => {});
        while (timeline.getSnapshot().messages.length < 2 || unread.getSnapshot() < 2) await pause(50);
        unread.markRead();
        await room.edit('notes', timeline.getSnapshot().messages[1], 'edited by ada');
        await room.publish('notes', { value: 'of ada' });
        await bus.flush();
      `,
    );
    await chat.handled(bob.edit('notes', await chat.event(bob, 'of ada'), 'edited by bob'));
    bob.unread('notes').subscribe(() => {});
    await until(() => bob.unread('notes').getSnapshot() === 2);
    bob.unread('notes').markRead();
    await pause(1000);
    await chat.restore();
    await until(async () => (await chat.room.read('notes')).length === 2);
    await pause(3000);
    return { storage, ...(await chat.finish()) };
  },

  restores: () => makeRestores(writeProgram),
  ...unnotedRestoreMakers(writeProgram),
  'borrowed-drafts': () => makeBorrowedDrafts(writeProgram),
  takeover: () => makeTakeover(writeProgram),
  hold: () => makeHold(writeProgram),
  'parents-hold': () => makeHold(writeProgram, { topics: ['tasks'], cause: 'parents' }),
  'readers-hold': () => makeHold(writeProgram, { topics: ['tasks'], isForReaders: true }),
  'missed-writes': () => makeMissedWrites(writeProgram),

  /** Bob has read two of three events. */
  async 'read-markers'() {
    const chat = await startChat();
    for (const value of ['first', 'second']) await chat.room.publish('notes', { value });
    const unread = (await chat.open('bob')).unread('notes');
    unread.subscribe(() => {});
    await until(() => unread.getSnapshot() === 2);
    unread.markRead();
    await pause(3000);
    await chat.room.publish('notes', { value: 'third' });
    return chat.finish();
  },

  /** A restore has lost Ada's event, and then she was erased. Her browser keeps the event. */
  async 'erasure-times'() {
    const chat = await startChat();
    const storage = await fillChat(
      chat.url,
      `await (await room.publish('notes', { value: 'private' })).settled();`,
    );
    await chat.restore();
    await chat.broker.eraseAuthor('ada');
    return { storage, ...(await chat.finish()) };
  },

  /** Ada has cancelled a write in time. Another may have been sent, so its cancellation waits in front of a third write. */
  async cancelled() {
    const chat = await startChat();
    const storage = await fillChat(
      chat.url,
      `
        await (await room.publish('notes', { value: 'sent' })).settled();
        WebSocket.prototype.send = () => {};
        const doubtful = await room.publish('notes', { value: 'doubtful' });
        await pause(500);
        network.cut('server');
        await pause(500);
        void doubtful.cancel();
        await (await room.publish('notes', { value: 'in time' })).cancel();
        await room.publish('notes', { value: 'wanted' });
        if ((await room.pendingWrites()).length !== 2) throw new Error('no cancellation waits');
      `,
    );
    return { storage, ...(await chat.finish()) };
  },

  /** Ada's page has ended during the `cancel` of the first of two unsent writes. The file `left` has its localStorage. */
  async 'last-cancel'() {
    const chat = await startChat();
    const storage = await fillChat(
      chat.url,
      `
        network.cut('server');
        const write = await room.publish('notes', { value: 'cancelled' });
        await room.publish('notes', { value: 'wanted' });
        IDBDatabase.prototype.transaction = () => { throw new Error('the page has ended'); };
        write.cancel().catch(() => {});
        dispatchEvent(new Event('pagehide'));
        const folder = await navigator.storage.getDirectory();
        const file = await (await folder.getFileHandle('left', { create: true })).createWritable();
        await file.write(JSON.stringify(localStorage));
        await file.close();
      `,
    );
    await chat.finish();
    return { storage };
  },

  /** A page has ended without an event, with two writes that IndexedDB does not have. */
  async 'running-notes'() {
    const chat = await startChat();
    const storage = await fillChat(
      chat.url,
      `
        network.cut('server');
        IDBDatabase.prototype.transaction = () => { throw new Error('the page has ended'); };
        for (const value of ['first', 'second']) room.publish('notes', { value }).catch(() => {});
        const left = JSON.stringify(localStorage);
        const folder = await navigator.storage.getDirectory();
        const file = await (await folder.getFileHandle('left', { create: true })).createWritable();
        await file.write(left);
        await file.close();
      `,
    );
    await chat.finish();
    return { storage };
  },

  /** The target of a move. In both topics an aborted transaction has left a gap in front of the writes of `handler-ids`. */
  async gaps() {
    const chat = await startChat();
    const { Cluster, Move, Transactions, createClientHost } = chat.product;
    const dataDir = await mkdtemp(join(tmpdir(), 'gaps-'));
    const target = await chat.product.startBroker({
      port: 0,
      dataDir,
      config: { 'transaction.state.log.num.partitions': 1, 'offsets.topic.num.partitions': 1 },
    });
    const [from, to] = [chat.broker, target].map(({ brokers }) => {
      const [host, port] = String(brokers).split(':');
      return new Cluster(createClientHost(), { bootstrap: [{ host, port: Number(port) }] });
    });
    const topics = ['notes', 'tasks'];
    const transaction = await new Transactions(from, { id: 'job' }).begin();
    for (const topic of topics)
      await transaction.sendRecord(topic, {
        key: Buffer.from('chat|aborted'),
        value: Buffer.from('1'),
      });
    await transaction.abort();
    await writeEachKind(chat);
    const { signal } = new AbortController();
    const move = await Move.start(from, to, { topics, isWanted: () => false, notify() {}, signal });
    await move.follow(() => move.lag === 0);
    for (const each of [move, from, to]) await each.close();
    await target.stop();
    return { ...(await chat.finish()), server: await takeFiles(dataDir) };
  },
};

await writeFile(file, brotliCompressSync(JSON.stringify(await MAKERS[kind]())));
