// Maps each entry point of the `odradek` package to its source file, once for Node (`NODE_ENTRIES`) and once for web
// pages (`PAGE_ENTRIES`). The conditional exports in package.json decide which variant a program gets.
export const NODE_ENTRIES = {
  index: 'packages/node/src/entries/index.ts',
  broker: 'packages/node/src/entries/broker.ts',
  bus: 'packages/node/src/entries/bus.ts',
  kafkajs: 'packages/node/src/kafkajs.ts',
  state: 'packages/state/src/index.ts',
  'tanstack-db': 'packages/state/src/tanstack/index.ts',
  testing: 'packages/node/src/entries/testing.ts',
  transactions: 'packages/client/src/transactions/index.ts',
};
export const PAGE_ENTRIES = {
  index: 'packages/web/src/entries/index.ts',
  broker: 'packages/web/src/entries/broker.ts',
  bus: 'packages/web/src/entries/bus.ts',
  kafkajs: 'packages/web/src/kafkajs/kafka.ts',
  state: 'packages/state/src/index.ts',
  'tanstack-db': 'packages/state/src/tanstack/index.ts',
  transactions: 'packages/client/src/transactions/index.ts',
  workerd: 'packages/web/src/edge/start-broker.ts',
};

/** Dependencies of the package, which npm installs. */
export const DEPENDENCIES = ['@node-rs/crc32', 'xstate'];
/** Packages that the application installs, if it uses the entries that need them. */
export const PEER_DEPENDENCIES = ['@tanstack/db'];
/** Optional dependencies of `ws` that are not installed. */
export const OPTIONAL_DEPENDENCIES = ['bufferutil', 'utf-8-validate'];
