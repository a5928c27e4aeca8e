/**
 * Defines bugs that tests insert into Odradek on purpose, to check that the simulator finds each of them. The bugs in
 * this file affect share groups (Kafka's queues, KIP-932). known-bug.ts explains how they were chosen.
 */
import type { KnownBug } from './known-bug.ts';

const QUEUE = { shape: 'each', queues: true, origin: 'KIP-932' } as const;

export const SHARE_GROUP_BUGS: readonly KnownBug[] = [
  {
    ...QUEUE,
    name: 'share.answeredBeforeStored',
    what: 'the leader confirms that a message is finished before this is stored',
    edits: [
      {
        file: 'packages/coordinator/src/share-groups/partitions/share-partition.ts',
        find: 'if (deliveries.availableAt(0) !== undefined) this.#options.onChanged(); return stored.then(errorForMembers);',
        replace:
          'if (deliveries.availableAt(0) !== undefined) this.#options.onChanged(); void stored; return ErrorCode.NONE;',
      },
    ],
  },
  {
    ...QUEUE,
    name: 'share.finishedMessagesForgotten',
    what: 'after a restart the leader knows the first unfinished message, and forgets which later ones are finished',
    edits: [
      {
        file: 'packages/coordinator/src/share-groups/partitions/share-partition.ts',
        find: 'restore(active.deliveries, state.batches, ',
        replace: 'restore(active.deliveries, [], ',
      },
    ],
  },
  {
    ...QUEUE,
    name: 'share.startOffsetTooHigh',
    what: 'the stored start offset of a queue moves past messages that members are still processing',
    edits: [
      {
        file: 'packages/coordinator/src/share-groups/partitions/stored-state.ts',
        find: 'if (!isFinal(range.state) ||',
        replace: "if (range.state === 'available' ||",
      },
    ],
  },
  {
    ...QUEUE,
    name: 'share.lockTooShort',
    what: 'a lock ends earlier than its member was told, and another member gets the messages',
    edits: [
      {
        file: 'packages/coordinator/src/share-groups/partitions/share-partition.ts',
        find: 'locks.create(request.memberId, first, settings.lockDurationMs)',
        replace: 'locks.create(request.memberId, first, settings.lockDurationMs / 4)',
      },
    ],
  },
  {
    ...QUEUE,
    name: 'share.rejectedWhenReleased',
    what: 'a message that a member gives back is never delivered again',
    edits: [
      {
        file: 'packages/coordinator/src/share-groups/partitions/deliveries.ts',
        find: 'if (range.deliveryCount >= deliveriesMax) {',
        replace: 'if (range.deliveryCount >= 1) {',
      },
    ],
  },
];
