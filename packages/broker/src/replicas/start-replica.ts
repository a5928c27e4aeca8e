/**
 * Creates a replica of a partition on this broker and starts the state machine that manages it.
 */
import { VolumeError, type Clock, type Logger } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import {
  PartitionReplica,
  isDamage,
  type PartitionAssignment,
  type ReplicaKey,
  type partitionReplicaMachine,
} from '@odradek/replication';
import { createActor } from 'xstate';
import type { TopicImage } from '../metadata/image.ts';
import type { Settings } from '../config/settings.ts';
import { HostedReplica } from './hosted-replica.ts';
import type { HostedReplicas } from './hosted-replicas.ts';
import type { ReplicaCheckpoints } from './replica-checkpoints.ts';
import type { ReplicaFiles } from './replica-files.ts';
import type { Replication } from '../membership/replication.ts';

export interface ReplicaStartOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly settings: Settings;
  readonly logger: Logger;
  readonly hosted: HostedReplicas;
  readonly files: ReplicaFiles;
  readonly checkpoints: ReplicaCheckpoints;
  readonly machine: typeof partitionReplicaMachine;
  readonly replication?: (() => Replication | undefined) | undefined;
}

export const startReplica = (
  options: ReplicaStartOptions,
  topic: TopicImage,
  partition: number,
  assignment: PartitionAssignment,
): void => {
  const { nodeId, clock, settings, logger, hosted, machine } = options;
  const replication = options.replication?.();
  const key: ReplicaKey = { topic: topic.name, topicId: topic.topicId, partition };
  const mirror = topic.mirrorOf === undefined ? {} : { isMirror: true };
  const logReadFailure = loggingChangedErrors(logger, key);
  const replica = new PartitionReplica({
    topic: topic.name,
    partition,
    nodeId,
    settings: settings.replicaSettings(topic.name),
    onReadFailed: (error) => {
      logReadFailure(error);
      reportReadFailure(hosted, key, error);
    },
    storeLogStart: (onFailed) =>
      options.checkpoints.writeLogStarts().catch((error: unknown) => {
        const message = 'the start of a log is not stored, so a deletion of records has to wait';
        logger.error(message, { ...key, error });
        onFailed();
        return options.checkpoints.whenLogStartsWritten(topic.name, partition);
      }),
    ...(replication === undefined ? {} : { cluster: replication.cluster }),
    ...mirror,
  });
  // Each replica is a root actor. Spawning replicas one by one under a parent takes quadratic time (measured).
  const added = new HostedReplica(key, replica, (isLogOpen) =>
    createActor(machine, { input: { key, nodeId, assignment, isLogOpen, ...mirror }, clock }),
  );
  hosted.add(added);
  // The state machine handles a failure: it waits for the same promise in the state `loading`.
  const start = (): void => void added.actor;
  options.files.open(added).then(start, start);
};

/**
 * Reports damaged or unreadable records to the replica's state machine, which can then replace the log with a copy from
 * another replica.
 */
const reportReadFailure = (replicas: HostedReplicas, key: ReplicaKey, error: unknown): void => {
  const hosted = replicas.find(key);
  if (hosted === undefined) return;
  const { log, isMirror } = hosted.replica;
  // Data that the disk does not return counts as damaged, because other replicas may have it. This does not hold for a
  // mirror: its source may be unreachable for a long time.
  if (!isDamage(error) && (isMirror || !isRefusedByDevice(error))) return;
  if (log !== undefined) hosted.damagedEnd = { epoch: log.latestEpoch, offset: log.logEndOffset };
  // The transition must not run inside the read that failed.
  void Promise.resolve().then(() =>
    hosted.actor.send({ type: 'damage.found', reason: (error as Error).message }),
  );
};

const isRefusedByDevice = (error: unknown): boolean =>
  error instanceof VolumeError && error.kind === 'failed';

/** Clients repeat a failed read again and again. So an error is logged only if it differs from the previous one. */
const loggingChangedErrors = (logger: Logger, key: ReplicaKey): ((error: unknown) => void) => {
  let last: string | undefined;
  return (error) => {
    const message = String(error);
    if (message === last) return;
    last = message;
    logger.error(`partition ${key.topic}-${key.partition} cannot be read`, { error });
  };
};
