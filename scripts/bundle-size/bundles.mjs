// Lists the bundles whose sizes are measured (docs/bundle-size.md). The size of each is recorded under its `name` in
// docs/bundle-size.jsonl, and growth.mjs compares new measurements with that record. Some bundles also have
// `promisedKiB`, the maximum gzipped size that the project promises.

const PRODUCER_AND_CONSUMER_KIB = 35;
const BUS_WITH_COLLECTION_KIB = 80;
const CONSOLE_FIRST_KIB = 150;
/** The goal for a broker, a log and a client together. docs/bundle-size.md mentions it. No check uses it. */
export const BROKER_GOAL_KIB = 90;

/** Bundles in packages/web/dist. `entry` is the name of the file without .js. `take` selects its chunks. */
export const builtAhead = [
  {
    name: 'client.js, first load',
    what: 'producer and consumer, without a group',
    entry: 'client',
    take: 'first',
    promisedKiB: PRODUCER_AND_CONSUMER_KIB,
  },
  {
    name: 'client.js with a group',
    what: 'the same, and the code that is loaded for a consumer with a group',
    entry: 'client',
    take: 'group',
  },
  {
    name: 'client.js, all of it',
    what: 'also the codecs, which are loaded with the first compressed batch',
    entry: 'client',
    take: 'all',
  },
  {
    name: 'producer.js, first load',
    what: 'the producer alone',
    entry: 'producer',
    take: 'first',
  },
  {
    name: 'odradek.js, first load',
    what: 'everything: `connect`, typed topics, admin, status, producer, consumer',
    entry: 'odradek',
    take: 'first',
  },
  {
    name: 'odradek.js, all of it',
    what: 'also groups, codecs and coordination, which are loaded at their first use',
    entry: 'odradek',
    take: 'all',
  },
];

const host = "export { createBrowserClientHost } from '@odradek/web';";
const collection = `export { openBus } from '@odradek/web/bus'; export { createCollection } from '@tanstack/db';
  export { topicCollection } from '@odradek/state/tanstack-db';`;

/** Bundles that an application's bundler makes from `source`. */
export const fromSources = [
  {
    name: 'Producer and Consumer',
    what: '`Cluster`, `Producer`, `Consumer` and the host for a browser',
    source: `${host} export { Cluster, Consumer, Producer } from '@odradek/client';`,
    promisedKiB: PRODUCER_AND_CONSUMER_KIB,
  },
  {
    name: 'Producer alone',
    what: '`Cluster`, `Producer` and the host for a browser',
    source: `${host} export { Cluster, Producer } from '@odradek/client';`,
  },
  {
    name: 'the bus',
    what: '`connect`, `topic` and the host for a browser: `send`, `consume`, `admin`, typed topics, status',
    source: `${host} export { connect, topic } from '@odradek/client';`,
  },
  {
    name: "a page's bus",
    what: '`openBus`, without the worker and the parts of the client that are loaded at the same time as the worker',
    source: "export { openBus } from '@odradek/web/bus';",
  },
  {
    name: 'the bus with a collection',
    what: '`openBus`, `topicCollection` and `createCollection` of TanStack DB',
    source: collection,
    promisedKiB: BUS_WITH_COLLECTION_KIB,
  },
  {
    name: 'the bus with a collection, and the client',
    what: 'the same, and the parts of the client that are loaded at the same time as the worker',
    source: `${collection} export { TabBus } from './src/bus/tab-bus.ts';`,
  },
];

export const brokers = [
  {
    name: 'broker, log and client',
    what: 'a whole broker over OPFS, `Cluster`, `Producer` and `Consumer`',
    source: `${host} export { Cluster, Consumer, Producer } from '@odradek/client';
      export { Broker } from '@odradek/broker'; export { openOpfsVolume } from '@odradek/storage/opfs';`,
  },
];

export const consoleLoads = [
  {
    name: 'the console, first load',
    what: 'the page, its program, client and connection',
    take: 'first',
    promisedKiB: CONSOLE_FIRST_KIB,
  },
  {
    name: 'the console, all of it',
    what: 'also all views, the codecs and the optional parts of the client',
    take: 'all',
  },
];
