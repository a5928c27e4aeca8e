/**
 * Defines bugs that tests insert into the group coordinator on purpose, to check that the simulator finds them (see
 * known-bug.ts). The bugs in this file affect consumer groups with broker-side assignment (KIP-848).
 */
import type { KnownBug } from './known-bug.ts';

const GROUP = { shape: 'each', groupProtocol: 'consumer' } as const;

export const CONSUMER_GROUP_BUGS: readonly KnownBug[] = [
  {
    ...GROUP,
    name: 'coordinator.partitionNotReleased',
    origin: 'KIP-848',
    what: 'a member gets a partition before the previous owner has given it up',
    edits: [
      {
        file: 'packages/coordinator/src/consumer-groups/reconciliation.ts',
        find: 'if (owner === undefined || owner === memberId)',
        replace: 'if (true || owner === undefined || owner === memberId)',
      },
    ],
  },
  {
    ...GROUP,
    name: 'coordinator.silenceIsRevocation',
    origin: 'KIP-848',
    what: 'if a heartbeat does not name the partitions of its member, the coordinator assumes that the member has none',
    edits: [
      {
        file: 'packages/coordinator/src/consumer-groups/reconciliation.ts',
        find: 'revoking.size > 0 && (reported === null || includesAny(reported, revoking))',
        replace: 'revoking.size > 0 && includesAny(reported ?? [], revoking)',
      },
    ],
  },
  {
    ...GROUP,
    name: 'coordinator.removedMemberCommits',
    number: 30,
    origin: 'KIP-848',
    what: 'the coordinator accepts offset commits of members that it has removed from the group',
    isRare: true,
    edits: [
      {
        file: 'packages/coordinator/src/consumer-groups/offset-checks.ts',
        find: 'const member = state.members.get(memberId); if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID; const isClassic',
        replace:
          'const member = state.members.get(memberId); if (member === undefined) return ErrorCode.NONE; const isClassic',
      },
    ],
  },
  {
    ...GROUP,
    name: 'coordinator.revokedIsFree',
    origin: 'KIP-848',
    what: 'a partition counts as free as soon as its owner was told to give it up',
    edits: [
      {
        file: 'packages/coordinator/src/consumer-groups/group-state.ts',
        find: 'this.#own(memberId, next.assignment.revoking);',
        replace: '',
      },
    ],
  },
  {
    ...GROUP,
    name: 'coordinator.formerMemberOwns',
    origin: 'KIP-848',
    what: 'a member that has left or crashed keeps its partitions, because one of its records is not deleted',
    edits: [
      {
        file: 'packages/coordinator/src/consumer-groups/subscription-decision.ts',
        find: "{ type: 'consumerGroupAssignment', groupId, memberId, value: null },",
        replace: '',
      },
    ],
  },
];
