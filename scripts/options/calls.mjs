// Calls each public function that takes options. The names are those of parameters.mjs, and `o` stands for the options.
// A function checks its options before it does anything else, so most of them need neither a server nor a browser.
import { join } from 'node:path';
import { createActor, createMachine } from 'xstate';
import { NODE_ENTRIES, PAGE_ENTRIES } from '../package/entries.mjs';
import { root } from '../tree.mjs';

const load = (path) => import(join(root, path));

/** Returns one object with the exports of several entry points. */
async function exportsOf(entries, names) {
  return Object.assign({}, ...(await Promise.all(names.split(' ').map((it) => load(entries[it])))));
}

/** Resolves to `{ calls, close }`. `calls` has a function for each parameter, by its name. */
export async function startCalls() {
  const node = await exportsOf(
    NODE_ENTRIES,
    'index broker debug files kafkajs-socket outbox postgres react state tanstack-db testing transactions vite xstate yjs',
  );
  const { openRooms, ...rooms } = await load(NODE_ENTRIES.app);
  const notes = rooms.topic('notes', { keep: 'latest' });
  // Runs the function in `probe.use` with a transaction, and keeps its error, which the caller would not see whole.
  const probe = { use() {}, outcome: undefined };
  const inTransaction = rooms.mutation('probe', {
    topic: notes,
    async run(tx) {
      probe.outcome = Promise.resolve(tx).then(probe.use);
      await probe.outcome.catch(() => {});
    },
  });
  const app = rooms.defineApp({
    topics: { notes },
    authenticate: () => undefined,
    rooms: { a: { read: () => true, write: { notes: () => true }, mutations: [inTransaction] } },
  });
  const broker = await node.startTestBroker({
    app,
    logger: node.createNodeLogger({ level: 'silent' }),
  });
  const bus = await broker.connect();
  const client = await broker.connectAs({ id: 'ann' });
  const outbox = await node.Outbox.open(bus.cluster);
  const world = { node, rooms, app, notes, broker, bus, client, outbox, inTransaction, probe };
  const calls = {
    ...prefixed('client', {
      ...ofClient(world),
      ...(await ofCoordination(world)),
      ...ofAdmin(world),
    }),
    ...prefixed('node', { ...ofNode(world), 'openRooms 0': openRooms }),
    ...prefixed('rooms', await ofRooms(world)),
    ...prefixed('actors', ofActors(world)),
    ...prefixed('web', await ofPages(world)),
    ...prefixed('edge', await ofEdge(world)),
    ...(await ofLibraries(world)),
  };
  async function close() {
    await Promise.all([outbox.close(), client.close()]);
    await bus.close();
    await broker.stop();
  }
  return { calls, close };
}

const prefixed = (name, calls) =>
  Object.fromEntries(Object.entries(calls).map(([key, call]) => [`${name}: ${key}`, call]));

/** Returns calls of methods that take the options last. `methods` has the earlier arguments of each. */
const methodsOf = (owner, object, methods) =>
  Object.fromEntries(
    Object.entries(methods).map(([method, before]) => [
      `${owner}${owner && '.'}${method} ${before.length}`,
      (o) => object[method](...before, o),
    ]),
  );

const functionsOf = (entry, functions) => methodsOf('', entry, functions);

function ofClient({ node, bus, outbox }) {
  const { cluster, producer } = bus;
  const record = { value: null };
  const transactions = new node.Transactions(cluster, { id: 'a' });
  const inTransaction = (use) => transactions.run(use);
  return {
    ...functionsOf(node, {
      topic: ['a'],
      toRecord: ['a'],
      readTopic: [cluster],
      readRanges: [cluster],
    }),
    ...methodsOf('Bus', bus, {
      send: ['a', record],
      consume: ['a'],
      queue: ['a'],
      newConsumer: [],
      coordination: [],
      close: [],
    }),
    ...methodsOf('Cluster', cluster, { metadata: [], topic: ['a'], ask: [0, {}, {}] }),
    ...methodsOf('Producer', producer, { send: ['a', record] }),
    ...methodsOf('Consumer', bus.newConsumer(), {
      subscribe: [[]],
      assign: [[]],
      poll: [undefined],
      commit: [[]],
      committed: [[]],
      close: [],
    }),
    ...methodsOf('Outbox', outbox, {
      append: ['a', record],
      settled: [{}],
      flush: [],
      refused: [],
    }),
    ...methodsOf('OutboxSender', node.OutboxSender.prototype, { resume: [] }),
    ...methodsOf('Transactions', transactions, { each: ['a'] }),
    'Bus.send 1': (o) => bus.send('a', o),
    'Producer.send 1': (o) => producer.send('a', [record, o]),
    'Outbox.append 1': (o) => outbox.append('a', o),
    'Outbox.open 1': (o) => node.Outbox.open(cluster, o),
    'BrokerConnection.open 2': (o) => node.BrokerConnection.open(cluster.host, {}, o),
    'Transaction.send 1': (o) => inTransaction((tx) => tx.send('a', o)),
    'Transaction.sendRecord 1': (o) => inTransaction((tx) => tx.sendRecord('a', o)),
    'new Cluster 1': (o) => new node.Cluster(cluster.host, o),
    'new OutboxSender 2': (o) => new node.OutboxSender(cluster, cluster, o),
    ...Object.fromEntries(
      ['Admin', 'Bus', 'Consumer', 'Producer', 'Transactions'].map((name) => [
        `new ${name} 1`,
        (o) => new node[name](cluster, o),
      ]),
    ),
  };
}

const ofAdmin = ({ bus: { admin } }) => ({
  ...methodsOf('Admin', admin, {
    with: [],
    createTopic: [],
    createTopics: [[]],
    ensureTopic: [],
    topicDifferences: [],
    createPartitions: ['a', 2],
    alterConfig: [{}, {}],
    listGroups: [],
    listAcls: [],
    setPassword: ['a', 'b'],
    listQuotas: [],
    alterQuotas: [],
  }),
  'Admin.createTopic 1': (o) => admin.createTopic({ name: 'a' }, o),
  'Admin.createTopics 0': (o) => admin.createTopics([o]),
  'Admin.deleteAcls 0': (o) => admin.deleteAcls([o]),
});

async function ofCoordination({ bus }) {
  const tree = await bus.coordination();
  const withPath =
    'get exists stat children create delete watch observe lock elect leaders join members'.split(
      ' ',
    );
  return {
    ...methodsOf('Coordination', tree, Object.fromEntries(withPath.map((name) => [name, ['/a']]))),
    ...methodsOf('Coordination', tree, {
      connect: [],
      getAll: [[]],
      set: ['/a', ''],
      multi: [[]],
      sync: [],
    }),
    ...methodsOf('Counter', tree.counter('/a'), { read: [] }),
    'Coordination.multi 0': (o) => tree.multi([o]),
  };
}

/** `connect` has other options for a room server than for brokers. */
const connecting = (connect) => (o, name) =>
  connect(/^(transport|debug|headers)$/.test(name) ? { brokers: '/bus', ...o } : o);

const ofNode = ({ node, broker }) => ({
  ...functionsOf(node, {
    createClientHost: [],
    createWebSocketClientHost: [],
    createNodeLogger: [],
    odradek: [],
    startBroker: [],
    startGateway: [],
    startTestBroker: [],
    webSocketSocketFactory: [],
  }),
  ...methodsOf('HostedRooms', broker, {
    attach: [{}],
    fetch: [{}],
    recheck: [],
    eraseAuthor: ['ann'],
    listRooms: ['notes'],
  }),
  ...methodsOf('EmbeddedBroker', broker, { connect: [] }),
  'connect 0': connecting(node.connect),
});

async function ofRooms({ node, rooms, notes, broker, client, inTransaction, probe }) {
  const room = client.room('a');
  const serverRoom = broker.room('a');
  const write = await room.publish(notes, { key: 'a', value: 1 });
  const call = await room.mutate(inTransaction);
  await call.settled();
  async function withTransaction(use) {
    probe.use = use;
    await serverRoom.mutate(inTransaction, undefined, { user: { id: 'ann' } }).catch(() => {});
    return probe.outcome;
  }
  return {
    ...methodsOf('Uploads', node.uploads(room), { flush: [] }),
    ...functionsOf(rooms, {
      defineApp: [],
      topic: ['a'],
      table: [notes, 'a'],
      mutation: ['a'],
      query: [room, notes],
      count: [room, notes],
      totals: [room, notes],
      parent: [notes, 'a'],
      children: [notes],
      childCount: [notes],
      hasChild: [notes],
      hasParent: [notes, 'a'],
      keepOffline: [room, notes],
      preloadedQuery: [room, notes, {}],
      preloadedTimeline: [room, notes, {}],
    }),
    ...functionsOf(node, { debugLog: [] }),
    ...methodsOf('Room', room, { publish: [notes], follow: [notes], timeline: [notes] }),
    ...methodsOf('RoomClient', client, { flush: [] }),
    ...methodsOf('RoomWrite', write, { settled: [], cancel: [] }),
    ...methodsOf('RoomCall', call, { settled: [], predicted: [] }),
    ...methodsOf('ServerRoom', serverRoom, {
      publish: [notes],
      update: [notes, 'a', {}],
      mutate: [inTransaction, undefined],
      get: [notes, 'a'],
      members: [],
      read: [notes],
      query: [notes],
      count: [notes],
      totals: [notes],
      preload: [notes],
      attach: [new Uint8Array()],
      readFile: [{}],
    }),
    'RowTransaction.query 0': (o) => withTransaction((tx) => tx.query(o)),
    'RowTransaction.count 0': (o) => withTransaction((tx) => tx.count(o)),
  };
}

function ofActors({ node, bus }) {
  const machine = createMachine({});
  const kind = node.durable('kind', machine);
  const event = { type: 'a' };
  return {
    ...functionsOf(node, {
      durable: ['a', machine],
      durableRef: ['kind', 'a'],
      fromRoom: ['a'],
      fromTopic: ['a'],
      publish: ['a', {}],
      host: [bus, []],
      listActors: [bus, kind],
      retryActors: [bus, kind],
    }),
    ...methodsOf('Durable', kind, { ref: ['a'] }),
    ...methodsOf('DurableActor', kind.get(bus, 'a'), {
      send: [event],
      ask: [event],
      create: [undefined],
      load: [],
      remove: [],
      retry: [],
    }),
    'publish 1': (o) => node.publish('a', o)({ self: createActor(machine), context: { bus } }),
  };
}

async function ofPages({ bus }) {
  const page = await exportsOf(
    PAGE_ENTRIES,
    'index app broker broker-host bus cluster files kafkajs-socket shared-broker',
  );
  const { TabBus } = await load('packages/web/src/bus/tab-bus.ts');
  const { UserData } = await load('packages/web/src/users/user-data.ts');
  return {
    ...functionsOf(page, {
      attach: [undefined, undefined],
      createClientHost: [],
      createWebSocketClientHost: [],
      file: [undefined, undefined],
      hostBroker: [],
      keepFile: [undefined, undefined],
      openBus: [],
      openChannel: [bus, 'a'],
      openRooms: [],
      playFile: [undefined, undefined, undefined],
      readFile: [undefined, undefined],
      setFileCache: [undefined],
      shareBroker: [],
      startBroker: [],
      startCluster: [],
      webSocketSocketFactory: [],
    }),
    ...methodsOf('TabBus', TabBus.prototype, {
      close: [],
      flush: [],
      mirror: [],
      publish: ['a', {}],
      resume: [],
    }),
    ...methodsOf('Rooms', UserData.prototype, { signOut: [] }),
    'new DurableChannel 2': (o) => new page.DurableChannel(bus, 'a', o),
    'connect 0': connecting(page.connect),
  };
}

async function ofEdge() {
  const { startBroker } = await load(PAGE_ENTRIES.workerd);
  // The entry point `odradek/edge` imports a module that only workerd has.
  const { route } = await load('packages/edge/src/route.ts');
  const { EdgeServer } = await load('packages/edge/src/edge-server.ts');
  const { kafkaEntranceOf } = await load('packages/edge/src/kafka-entrance.ts');
  const entrance = kafkaEntranceOf({ parsed: { layers: { given: new Set() } } });
  return {
    ...functionsOf({ startBroker, route }, { startBroker: [], route: [{}, {}] }),
    ...methodsOf('EdgeRooms', entrance, { connect: [] }),
    'defineObject 0': (o) => new EdgeServer({}, 'a', o),
  };
}

async function ofLibraries({ node, notes, broker, inTransaction }) {
  const { openConsole } = await load(PAGE_ENTRIES.console);
  const database = node.postgres({
    totalCount: 0,
    options: {},
    connect: () => Promise.reject(new Error('there is no database')),
  });
  const reconcile = async (o) => {
    const bridge = database.bridge(broker);
    return bridge.reconcile(o).finally(bridge.stop);
  };
  return {
    ...prefixed('console', functionsOf({ openConsole }, { openConsole: [] })),
    ...prefixed('state', functionsOf(node, { view: [], topicCollection: [] })),
    ...prefixed('yjs', functionsOf(node, { yjsTopic: ['a'] })),
    ...prefixed(
      'react',
      functionsOf(
        node,
        Object.fromEntries(
          ['useCount', 'useFile', 'useQuery', 'useRows', 'useTimeline', 'useTotals'].map((name) => [
            name,
            [undefined, notes],
          ]),
        ),
      ),
    ),
    ...prefixed('postgres', {
      ...methodsOf('Postgres', database, {
        bridge: [broker],
        mutation: [inTransaction, () => {}],
        syncTable: ['a'],
        unsyncTable: ['a'],
        uninstall: [],
      }),
      ...methodsOf('Postgres.sql', database.sql, { syncTable: ['a'], uninstall: [] }),
      'Bridge.reconcile 0': reconcile,
    }),
  };
}
