// Divides the test files between `npm test`, the suite `portable`, and `npm run test:system`, the suite `system`.
// A unit test in Node belongs to the first, and any other file to the second, unless a list here says otherwise.

/** One real journey for each part of the product, and the simulations. They need nothing but Node. */
export const JOURNEYS = [
  'test/actors/hosting.test.ts',
  'test/actors/simulation.test.ts',
  'test/amqp/restart.test.ts',
  'test/cluster/groups.test.ts',
  'test/edge/eviction.test.ts',
  'test/installations/rooms.test.ts',
  'test/rooms/model/firm/firm.test.ts',
  'test/rooms/model/known-bugs.test.ts',
  'test/rooms/model/model.test.ts',
  'test/rooms/simulation.test.ts',
  'test/simulator/absence.test.ts',
  'test/zookeeper/nodes.test.ts',
];

/** `npm test` runs these if it finds Chromium, Chrome or Edge. */
export const BROWSER_JOURNEYS = ['test/page/demo.test.ts', 'test/page/offline.test.ts'];

/** These unit tests need OpenSSL. */
const UNIT_TESTS_OF_SYSTEM = [
  'packages/node/src/tls/read-material.test.ts',
  'packages/transport/src/tls/tls.test.ts',
];

/** The files that have tests with the tag `alone` (test/support/alone.ts). */
export const WITH_LONE_TESTS = [
  'packages/web/src/cluster/shared-cluster.test.ts',
  'test/browser/client-suite.test.ts',
  'test/browser/codecs.test.ts',
  'test/browser/transactions.test.ts',
  'test/client/gateway.test.ts',
  'test/client/tcp.test.ts',
  'test/clients/kcat.test.ts',
  'test/faults/greedy-clients.test.ts',
  'test/kafkajs/api.test.ts',
  'test/security/sessions.test.ts',
  'test/security/users-in-cluster.test.ts',
  'test/share-groups/crashing-members.test.ts',
  'test/transactions/client.test.ts',
];

/** The projects of vitest.config.ts. Each list is one run of Vitest. */
export const PROJECTS = {
  portable: { journeys: ['system'], unit: ['unit'] },
  system: {
    node: ['system', 'parsers', 'timers'],
    // WebKitGTK exists only for Linux.
    browsers: ['unit', 'browser', 'firefox', ...(process.platform === 'linux' ? ['webkit'] : [])],
  },
};

const EXCEPTIONS = {
  unit: { suite: 'system', files: UNIT_TESTS_OF_SYSTEM },
  system: { suite: 'portable', files: [...JOURNEYS, ...BROWSER_JOURNEYS] },
};

/** @type {typeof import('./suites.mjs').filesInSuite} */
export function filesInSuite(suite, project, { include, exclude }) {
  const exception = EXCEPTIONS[project];
  if (suite === undefined || exception === undefined) return { include, exclude };
  return suite === exception.suite
    ? { include: exception.files, exclude }
    : { include, exclude: [...exclude, ...exception.files] };
}
