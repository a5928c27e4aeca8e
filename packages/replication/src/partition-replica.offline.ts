/**
 * The states of a partition replica whose log has failed or is damaged. partition-replica.machine.ts contains the whole
 * state machine.
 */
import { messageOf } from '@odradek/ports/errors';
import { newAssignment, replica } from './partition-replica.setup.ts';

/**
 * The log has failed or is damaged, and the replica answers requests with `KAFKA_STORAGE_ERROR`. If the disk was
 * full or file descriptors ran out, the replica can reopen its log once the shortage is over. Until then, a broker
 * without peers still serves the committed records to readers. If the log is
 * damaged, the replica can set it aside and copy the records again from a leader on another broker. After any other
 * failure the replica stays offline until the broker restarts, because after a failed flush the content of the disk
 * is unknown.
 *
 * Before a leader reopens its log, it also waits for a new leader epoch. Consumers may have read records that are
 * lost now, and new records will get the offsets of the lost ones.
 *
 * A damaged log is set aside only when the controller has recorded the loss and another replica leads. The log of a
 * mirror is set aside at once.
 */
export const offline = replica.createStateConfig({
  tags: ['settled'],
  entry: {
    type: 'goOffline',
    params: ({ context }) => ({
      key: context.key,
      reason: context.failure,
      isShortage: context.shortSince !== null,
    }),
  },
  always: { guard: 'mayBeRebuilt', target: 'settingAside' },
  on: {
    'space.freed': { guard: 'mayReopen', target: 'loading', actions: 'forgetFailure' },
    'leadership.assigned': [
      {
        guard: { type: 'mayBeRebuiltIn', params: ({ event }) => ({ next: event.assignment }) },
        target: 'settingAside',
        actions: {
          type: 'takeAssignment',
          params: ({ event }) => newAssignment(event),
        },
      },
      {
        guard: { type: 'isNewer', params: ({ event }) => ({ next: event.assignment }) },
        actions: {
          type: 'takeAssignment',
          params: ({ event }) => newAssignment(event),
        },
      },
    ],
    'deletion.requested': 'deleting',
    'close.requested': {
      target: 'closing',
      actions: { type: 'rememberClose', params: ({ event }) => ({ clean: event.clean }) },
    },
  },
});

/**
 * The replica moves the files of its damaged log to another folder for inspection. It then opens an empty log and
 * copies all records from the leader again.
 *
 * A deletion or a close waits until the files have been moved. The `on` of the whole state machine stores the
 * newest assignment.
 */
export const settingAside = replica.createStateConfig({
  invoke: {
    src: 'setLogAside',
    input: ({ context }) => ({ key: context.key, reason: context.failure }),
    onDone: { target: 'loading', actions: 'forgetFailure' },
    onError: {
      target: 'offline',
      actions: {
        type: 'recordFailure',
        params: ({ event }) => ({ reason: messageOf(event.error) }),
      },
    },
  },
  on: {
    'deletion.requested': 'settingAsideThenDeleting',
    'close.requested': 'settingAsideThenClosing',
  },
});

/**
 * The replica's deletion was requested while its damaged log was being set aside. The replica waits for the move to
 * end, and then deletes its files, including the moved ones.
 */
export const settingAsideThenDeleting = replica.createStateConfig({
  invoke: {
    src: 'setLogAside',
    input: ({ context }) => ({ key: context.key, reason: context.failure }),
    onDone: 'deleting',
    onError: 'deleting',
  },
});

/**
 * The replica was asked to close while its damaged log was being set aside. It waits for the move to end, and then
 * closes without opening a new log.
 *
 * The replica keeps its `failure`, so that the next start recovers the log.
 */
export const settingAsideThenClosing = replica.createStateConfig({
  invoke: {
    src: 'setLogAside',
    input: ({ context }) => ({ key: context.key, reason: context.failure }),
    onDone: 'closed',
    onError: 'closed',
  },
});
