// Maps each entry point of the `odradek` package to its source file, once for Node (`NODE_ENTRIES`) and once for web
// pages (`PAGE_ENTRIES`). The conditional exports in package.json decide which variant a program gets.
// `import` of `odradek/yjs` gets the variant for pages also in Node: CommonJS would load a second copy of Yjs.
export const NODE_ENTRIES = {
  index: 'packages/node/src/entries/index.ts',
  app: 'packages/node/src/entries/app.ts',
  assignors: 'packages/client/src/consumer/assignors/index.ts',
  broker: 'packages/node/src/entries/broker.ts',
  bus: 'packages/node/src/entries/bus.ts',
  console: 'packages/node/src/entries/console.ts',
  kafkajs: 'packages/node/src/kafkajs.ts',
  'kafkajs-page-bundle': 'packages/web/src/kafkajs/page-bundle.ts',
  'kafkajs-socket': 'packages/node/src/kafkajs-socket.ts',
  outbox: 'packages/client/src/outbox/index.ts',
  postgres: 'packages/postgres/src/entry.ts',
  react: 'packages/react/src/entry.ts',
  rooms: 'packages/rooms/src/entry.ts',
  state: 'packages/state/src/index.ts',
  'tanstack-db': 'packages/state/src/tanstack/index.ts',
  testing: 'packages/node/src/entries/testing.ts',
  transactions: 'packages/client/src/transactions/index.ts',
  vite: 'packages/node/src/entries/vite.ts',
  xstate: 'packages/actors/src/entry.ts',
  yjs: 'packages/yjs/src/entry.ts',
};
export const PAGE_ENTRIES = {
  index: 'packages/web/src/entries/index.ts',
  app: 'packages/web/src/entries/app.ts',
  assignors: 'packages/client/src/consumer/assignors/index.ts',
  broker: 'packages/web/src/entries/broker.ts',
  'broker-host': 'packages/web/src/worker/host-broker.ts',
  'broker-worker': 'packages/web/src/worker/broker.worker.ts',
  bus: 'packages/web/src/bus/index.ts',
  cluster: 'packages/web/src/entries/cluster.ts',
  console: 'packages/console/src/entry.ts',
  edge: 'packages/edge/src/entry.ts',
  kafkajs: 'packages/web/src/kafkajs/kafka.ts',
  'kafkajs-socket': 'packages/web/src/kafkajs/socket-factory.ts',
  outbox: 'packages/client/src/outbox/index.ts',
  react: 'packages/react/src/entry.ts',
  rooms: 'packages/rooms/src/entry.ts',
  'shared-broker': 'packages/web/src/entries/shared-broker.ts',
  state: 'packages/state/src/index.ts',
  'tab-worker': 'packages/web/src/worker/tab.worker.ts',
  'tanstack-db': 'packages/state/src/tanstack/index.ts',
  transactions: 'packages/client/src/transactions/index.ts',
  workerd: 'packages/edge/src/index.ts',
  xstate: 'packages/actors/src/entry.ts',
  yjs: 'packages/yjs/src/entry.ts',
};

/** Packages that the application installs, if it uses the entries that need them. */
export const PEER_DEPENDENCIES = ['@tanstack/db', 'react', 'y-protocols/awareness', 'yjs'];
