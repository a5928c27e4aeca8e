// Lists the bundles whose sizes are measured (docs/reference/bundle-size.md). Each bundle's size is saved under its `name` in
// recorded.jsonl, and growth.mjs compares new measurements with the saved sizes. Some bundles also have
// `promisedKiB`, the maximum gzipped size that the project promises.

const PRODUCER_AND_CONSUMER_KIB = 42;
const BUS_WITH_COLLECTION_KIB = 96;
const CONSOLE_FIRST_KIB = 150;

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
    what: 'the first load, plus the code that is loaded when a consumer uses a group',
    entry: 'client',
    take: 'group',
  },
  {
    name: 'client.js, all of it',
    what: 'the previous row, plus the code for SASL login and the compression codecs. The codecs are loaded with the first compressed batch',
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
    what: '`connect`, typed topics, admin, status, producer and consumer',
    entry: 'odradek',
    take: 'first',
  },
  {
    name: 'odradek.js, all of it',
    what: 'the first load, plus the code for consumer groups, compression and coordination (such as locks and elections). Each is loaded at its first use',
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
    what: '`connect`, `topic` and the host for a browser. This includes `send`, `consume`, `admin`, typed topics and status',
    source: `${host} export { connect, topic } from '@odradek/client';`,
  },
  {
    name: "a page's bus",
    what: 'only `openBus`, without the worker and the client code that it loads when it is called',
    source: "export { openBus } from '@odradek/web/bus';",
  },
  {
    name: 'the bus with a collection',
    what: "Odradek's `openBus` and `topicCollection`, and TanStack DB's `createCollection`",
    source: collection,
    promisedKiB: BUS_WITH_COLLECTION_KIB,
  },
  {
    name: 'the bus with a collection, and the client',
    what: 'the previous row, plus the client code that is loaded when the page calls `openBus`. The worker is not counted',
    source: `${collection} export { TabBus } from './src/bus/tab-bus.ts';
      export { LocalBroker } from './src/bus/local-bus.ts';`,
  },
  {
    name: 'handles of durable actors',
    what: '`durable` of `odradek/xstate`, with the parts of XState and of the client that it uses',
    source: "export { durable } from '@odradek/actors';",
  },
  {
    name: 'durable actors with a host',
    what: 'the previous row, plus `host`, its producer, consumer and transactions',
    source: "export { durable, host } from '@odradek/actors';",
  },
];

export const brokers = [
  {
    name: 'broker, log and client',
    what: "a broker's core that stores its log in OPFS, plus the client's `Cluster`, `Producer` and `Consumer`",
    source: `${host} export { Cluster, Consumer, Producer } from '@odradek/client';
      export { Broker } from '@odradek/broker'; export { openOpfsVolume } from '@odradek/storage/opfs';`,
  },
];

/** The pieces of the worker in the package `odradek`. */
export const workerLoads = [
  {
    name: "the package's worker, first piece",
    what: "the broker's core and the election among tabs, without the storage",
    take: 'first',
  },
  {
    name: "the package's worker, all pieces",
    what: 'also both kinds of storage, all optional parts, mirrors and the codecs',
    take: 'all',
  },
];

export const consoleLoads = [
  {
    name: 'the console, first load',
    what: 'the HTML page and the code that it loads at its start, including the client and its connection to the broker',
    take: 'first',
    promisedKiB: CONSOLE_FIRST_KIB,
  },
  {
    name: 'the console, all of it',
    what: 'also all views, the codecs and the optional parts of the client',
    take: 'all',
  },
];
