/**
 * Implements the side effects of a replica's state machine: what happens to logs, fetchers and coordinators when the
 * replica changes its role, for example from follower to leader.
 */
import { sharingStates, type Logger } from '@odradek/ports';
import {
  offlineOf,
  partitionReplicaMachine,
  type PartitionAssignment,
  type PartitionReplica,
  type ReplicaKey,
} from '@odradek/replication';
import { fromPromise } from 'xstate';
import type { HostedReplica } from './hosted-replica.ts';
import type { HostedReplicas } from './hosted-replicas.ts';
import { idOf, type ReplicaCheckpoints } from './replica-checkpoints.ts';
import type { ReplicaFiles } from './replica-files.ts';
import type { ReplicaRemovals } from './replica-removals.ts';
import type { Shortages } from './shortages.ts';
import type { Replication } from '../membership/replication.ts';

/** Copies the records of source topics into mirror partitions. Both methods are called inside a state transition. */
export interface MirrorFeed {
  startFetching(key: ReplicaKey, replica: PartitionReplica, assignment: PartitionAssignment): void;
  stopFetching(key: ReplicaKey): void;
}

export interface ReplicaEffectsOptions {
  readonly hosted: HostedReplicas;
  readonly removals: ReplicaRemovals;
  readonly files: ReplicaFiles;
  readonly checkpoints: ReplicaCheckpoints;
  readonly shortages: Shortages;
  readonly logger: Logger;
  readonly mirrorFeed: (topic: string) => MirrorFeed | undefined;
  readonly replication?: (() => Replication | undefined) | undefined;
  readonly onRoleChange: (topic: string, partition: number, replica: PartitionReplica) => void;
}

export const replicaMachineWithEffects = (
  options: ReplicaEffectsOptions,
): typeof partitionReplicaMachine => {
  const { hosted, removals, files, checkpoints, shortages, logger, onRoleChange } = options;
  const replication = (): Replication | undefined => options.replication?.();
  const hostedOf = (key: ReplicaKey): HostedReplica => {
    const found = hosted.find(key) ?? removals.find(key.topicId, key.partition);
    if (found !== undefined) return found;
    throw new Error(`no replica ${idOf(key.topic, key.partition)} of topic ${key.topicId}`);
  };
  return sharingStates(partitionReplicaMachine).provide({
    actors: {
      openLog: fromPromise(({ input }) => files.open(hostedOf(input))),
      truncateLog: fromPromise(async ({ input }) => {
        const { key, truncation } = input;
        const { replica } = hostedOf(key);
        // The rewrite must happen before the next append. Otherwise the next start would miss the truncated records
        // and refuse the log.
        const truncate = (): Promise<void> =>
          replica.truncate(truncation, () => checkpoints.rewrite());
        const end = truncation.kind === 'cut' ? truncation.endOffset : truncation.startOffset;
        if (end >= (replica.log?.logStartOffset ?? 0)) await truncate();
        else await checkpoints.whileLowered(key.topic, key.partition, end, truncate);
      }),
      closeLog: fromPromise(({ input }) => files.close(hostedOf(input.key), input.clean)),
      // A replica that is being deleted may already have a successor, which waits until the files are gone.
      deleteLog: fromPromise(({ input }) =>
        files.remove(removals.find(input.topicId, input.partition) ?? hostedOf(input)),
      ),
      setLogAside: fromPromise(({ input }) =>
        files.setAside(hostedOf(input.key), input.reason ?? 'unknown'),
      ),
    },
    actions: {
      lead: (_, { key, assignment }) => {
        const { replica } = hostedOf(key);
        replica.lead(assignment!);
        replication()?.keepInReach(assignment!);
        onRoleChange(key.topic, key.partition, replica);
      },
      follow: (_, { key, assignment }) => {
        const follower = hostedOf(key);
        const { replica } = follower;
        replica.follow(assignment!);
        onRoleChange(key.topic, key.partition, replica);
        // The report that the replica is offline can reach the metadata after the replica has recovered.
        if (offlineOf(assignment!).includes(replica.nodeId))
          replication()?.reportLogState(key, replica, () => follower.hasStartedEmpty);
      },
      startFetching: (_, { key, assignment }) => {
        if (assignment === null) return;
        const { replica } = hostedOf(key);
        if (replica.isMirror)
          options.mirrorFeed(key.topic)?.startFetching(key, replica, assignment);
        else replication()?.startFetching(key, replica, assignment);
      },
      stopFetching: (_, { key }) => {
        if (hostedOf(key).replica.isMirror) options.mirrorFeed(key.topic)?.stopFetching(key);
        else replication()?.stopFetching(key);
      },
      goOffline: (_, { key, reason, isShortage }) => {
        const offline = hostedOf(key);
        const { replica } = offline;
        offline.opening = undefined;
        replica.goOffline(reason ?? 'unknown', isShortage);
        if (isShortage) shortages.onShortage();
        logger.error(`partition ${key.topic}-${key.partition} is offline: ${reason}`);
        onRoleChange(key.topic, key.partition, replica);
        replication()?.reportLogState(key, replica, () => offline.hasStartedEmpty);
      },
    },
  });
};
