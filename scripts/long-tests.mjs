// Lists the long tests: the test files that need the most processor time. Running all of them for every commit would
// take too long, so the list is divided into parts of about equal cost. `npm test` runs one part, and all tests that
// are not in the list. The hash of the current git commit determines the part. `npm test -- --part all` runs every
// part. In `npm run campaign`, the campaign `long-tests-N` runs part N.
export const LONG_TESTS = [
  [
    'test/browser/state.test.ts',
    'test/client/gateway.test.ts',
    'test/cluster/damage.test.ts',
    'test/cluster/refusals.test.ts',
    'test/cluster/voters.test.ts',
    'test/console/brokers.test.ts',
    'test/console/sign-in.test.ts',
    'test/faults/open-files.test.ts',
    'test/page/demo.test.ts',
    'test/security/kafkajs.test.ts',
    'test/share-groups/state-leader-killed.test.ts',
    'test/simulator/same-trace.test.ts',
  ],
  [
    'test/cluster/cuts.test.ts',
    'test/cluster/groups.test.ts',
    'test/command/administration.test.ts',
    'test/command/cluster.test.ts',
    'test/console/cluster.test.ts',
    'test/console/links.test.ts',
    'test/console/million.test.ts',
    'test/faults/greedy-clients.test.ts',
    'test/faults/large-requests.test.ts',
    'test/page/browser-failures.test.ts',
    'test/page/demo-command.test.ts',
    'test/security/pages.test.ts',
    'test/simulator/absence.test.ts',
  ],
  [
    'packages/web/src/cluster/shared-cluster.test.ts',
    'test/browser/client-suite.test.ts',
    'test/browser/transactions.test.ts',
    'test/cluster/moves.test.ts',
    'test/command/queues.test.ts',
    'test/console/messages.test.ts',
    'test/console/overview.test.ts',
    'test/coordination/command.test.ts',
    'test/move/kills.test.ts',
    'test/page/frozen-tab.test.ts',
    'test/page/shared-list.test.ts',
    'test/security/command.test.ts',
    'test/security/member-tab.test.ts',
  ],
  [
    'packages/web/src/cluster/start-cluster.test.ts',
    'packages/web/src/worker/share-broker.test.ts',
    'test/browser/bus-mirror.test.ts',
    'test/cluster/roles.test.ts',
    'test/cluster/scale.test.ts',
    'test/console/actors.test.ts',
    'test/console/all-controls.test.ts',
    'test/console/groups.test.ts',
    'test/console/queues.test.ts',
    'test/page/demo-server.test.ts',
    'test/page/member.test.ts',
    'test/page/mirror.test.ts',
  ],
];

/** Returns the files that a run of one part does not contain. `part` is a number from 1, "all" or undefined. */
export const leftOutOfPart = (part) =>
  part === undefined || part === 'all'
    ? []
    : LONG_TESTS.filter((_, at) => at + 1 !== Number(part)).flat();
