import type { KnownBug } from './known-bug.ts';

export const BROKER_BUGS: readonly KnownBug[] = [
  {
    name: 'broker.uncleanElection',
    origin: 'KIP-106',
    what: 'the controller elects any running replica, whatever its log lacks',
    shape: 'one',
    edits: [
      {
        file: 'packages/broker/src/parts/cluster/create-cluster-controller.ts',
        find: 'isUncleanElectionEnabled: (topic) => settings.topic(topic)',
        replace: 'isUncleanElectionEnabled: (topic) => true || settings.topic(topic)',
      },
    ],
  },
];
