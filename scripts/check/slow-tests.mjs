// Decides which unit tests `npm run check` skips to save time. With `--all`, the command skips no tests.
import { posix } from 'node:path';

/** Each of these files takes many seconds. */
export const SLOW_TESTS = [
  // These tests simulate whole clusters.
  'packages/broker/src/parts/cluster/controller/{damage,small-cluster}.test.ts',
  'packages/quorum/src/member/known-bugs.test.ts',
  'packages/simulator/src/{known-bugs,simulation}.test.ts',
  // These tests wait for other processes.
  'packages/storage/src/node/{killed-owner,lock-file}.test.ts',
  // These tests wait for a browser: for its storage, for workers that hang, or for closed tabs.
  'packages/storage/src/{indexeddb,opfs}/*.test.ts',
  'packages/web/src/bus/{bus-network,open-bus,queue,reopened-bus}.test.ts',
  'packages/web/src/cluster/{shared,start}-cluster.test.ts',
  'packages/web/src/tabs/tabs.test.ts',
  'packages/web/src/worker/{share,start}-broker.test.ts',
];

/** Each of these files takes a few seconds. It runs only if a file in the same folder has changed. */
export const NEARBY_TESTS = [
  'packages/broker/src/connection/connections.test.ts',
  'packages/broker/src/parts/cluster/{broken-link,offline-replicas}.test.ts',
  'packages/broker/src/controller/controller.test.ts',
  'packages/broker/src/parts/tree/coordination.test.ts',
  'packages/broker/src/fetch/fetch-sessions.test.ts',
  'packages/broker/src/handlers/{01-fetch,lookups}.test.ts',
  'packages/broker/src/parts/advertised.test.ts',
  'packages/broker/src/parts/share-groups/handlers/78-share-fetch.test.ts',
  'packages/broker/src/lifecycle/lifecycle.test.ts',
  'packages/broker/src/mirror/mirror.test.ts',
  'packages/broker/src/parts/quotas/throttling.test.ts',
  'packages/broker/src/replicas/shortages.test.ts',
  'packages/coordinator/src/consumer-groups/*.property.test.ts',
  'packages/coordinator/src/share-groups/partitions/*.property.test.ts',
  'packages/transport/src/message-port/*.test.ts',
  'packages/transport/src/websocket/websocket.test.ts',
];

/** Returns those of the test files that the command skips. */
export function slowAmong(tests, changedPaths) {
  const changedFolders = new Set(changedPaths.map(posix.dirname));
  const distant = NEARBY_TESTS.filter((pattern) => !changedFolders.has(posix.dirname(pattern)));
  const expressions = [...SLOW_TESTS, ...distant].map(expressionOf);
  return tests.filter((test) => expressions.some((expression) => expression.test(test)));
}

/** Converts a glob pattern, which may have `*` and `{a,b}`, to a regular expression. */
export function expressionOf(pattern) {
  const source = pattern
    .replaceAll('.', '\\.')
    .replaceAll('*', '[^/]*')
    .replace(/\{(.*?)\}/g, (_, choices) => `(${choices.replaceAll(',', '|')})`);
  return new RegExp(`^${source}$`);
}
