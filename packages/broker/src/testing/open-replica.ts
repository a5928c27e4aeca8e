/**
 * Creates the leader replica of a partition, for tests that do not need a whole broker. The replica uses a real log on
 * a simulated in-memory disk.
 */
import { PartitionLog, defaultLogConfig } from '@odradek/log';
import { silentLogger, type Clock } from '@odradek/ports';
import { crc32cJs, leaderEpoch, nodeId, type Offset, type Uuid } from '@odradek/protocol';
import { PartitionReplica, type ReplicaCluster } from '@odradek/replication';
import { MemoryDisk } from '@odradek/storage/memory';
import { batchOf } from './records.ts';
import { seededRandom } from './test-broker.ts';

export interface OpenReplica {
  readonly replica: PartitionReplica;
  readonly log: PartitionLog;
  /** Appends one batch. Resolves when it is committed. */
  append(...values: string[]): Promise<void>;
}

export interface OpenReplicaOptions {
  /** Whether the log was closed cleanly. Then nothing is scanned. */
  readonly cleanShutdown?: boolean;
  readonly onReadFailed?: (error: unknown) => void;
  readonly cluster?: ReplicaCluster;
  /** The replica begins with this high watermark, and with a follower in sync that has not fetched yet. */
  readonly highWatermark?: Offset;
}

const ID = '0123456789abcdef0123456789abcdef' as Uuid;

export const openReplica = async (
  topic: string,
  clock: Clock,
  disk: MemoryDisk = new MemoryDisk({ random: seededRandom(1) }),
  {
    cleanShutdown = false,
    onReadFailed = () => {},
    cluster,
    highWatermark,
  }: OpenReplicaOptions = {},
): Promise<OpenReplica> => {
  const log = await PartitionLog.open({
    topic,
    partition: 0,
    topicId: ID,
    config: defaultLogConfig,
    cleanShutdown,
    volume: disk.mount(),
    clock,
    random: seededRandom(2),
    logger: silentLogger,
    crc32c: crc32cJs,
    compression: { compress: (_, bytes) => bytes, decompress: (_, bytes) => bytes },
  });
  const self = nodeId(1);
  const replica = new PartitionReplica({
    topic,
    partition: 0,
    nodeId: self,
    settings: { minInsyncReplicas: 1 },
    onReadFailed,
    ...(cluster && { cluster }),
  });
  const replicas = highWatermark === undefined ? [self] : [self, nodeId(2)];
  if (highWatermark !== undefined) log.setHighWatermark(highWatermark);
  replica.attach(log);
  replica.lead({
    replicas,
    isr: replicas,
    leader: self,
    leaderEpoch: leaderEpoch(0),
    partitionEpoch: 0,
  });
  return {
    replica,
    log,
    append: (...values) =>
      new Promise((resolve, reject) => {
        const request = { records: batchOf(values), acks: -1, origin: 'client' } as const;
        const outcome = replica.append(request, () => resolve());
        if (outcome.status === 'refused') reject(new Error(outcome.message));
      }),
  };
};
