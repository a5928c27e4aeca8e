import type { KnownBug } from './known-bug.ts';

export const COORDINATOR_BUGS: readonly KnownBug[] = [
  {
    name: 'coordinator.fencedCommit',
    number: 30,
    origin: 'KIP-848',
    what: 'the coordinator accepts an offset commit of an earlier generation',
    shape: 'one',
    groupProtocol: 'classic',
    isRare: true,
    edits: [
      {
        file: 'packages/coordinator/src/offsets/offset-requests.ts',
        find: 'return group.acceptCommit(committer);',
        replace: 'return (group.acceptCommit(committer), ErrorCode.NONE);',
      },
    ],
  },
  {
    name: 'coordinator.transactionEndForgotten',
    number: 11,
    origin: 'Redpanda #3036',
    what: 'a new coordinator does not complete the transactions that the previous one had decided to end',
    shape: 'one',
    transactions: true,
    isRare: true,
    edits: [
      {
        file: 'packages/coordinator/src/transactions/transaction-shard.ts',
        find: 'for (const [transactionalId, metadata] of this.#known)',
        replace: 'for (const [transactionalId, metadata] of [])',
      },
    ],
  },
];
