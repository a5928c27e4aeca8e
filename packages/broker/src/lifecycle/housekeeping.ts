/**
 * Runs the periodic tasks of a broker: enforcing retention, compacting logs, writing checkpoints, and closing idle
 * connections.
 */
import type { PartitionLog } from '@odradek/log';
import type { Clock, Logger } from '@odradek/ports';
import type { PartitionReplica } from '@odradek/replication';
import type { Connections } from '../connection/connections.ts';
import { periodically } from '../scheduling/periodically.ts';
import type { ReplicaManager } from '../replicas/replica-manager.ts';
import type { Settings } from '../config/settings.ts';

export interface Housekeeping {
  /** Starts no new run of any task. Resolves when the current runs have finished. */
  stop(): Promise<void>;
}

/** Bounds of the interval between two checks for idle connections. */
const IDLE_CHECK_MS_MAX = 30_000;
const IDLE_CHECK_MS_MIN = 1_000;
/** Fewer expired tombstones are not worth copying a mirror again. */
const EXPIRED_BYTES_MIN = 1024 * 1024;

interface Parts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly settings: Settings;
  readonly replicas: ReplicaManager;
  readonly connections: Connections;
}

export const housekeeping = (core: Parts): Housekeeping => {
  const { clock, logger, settings, replicas, connections } = core;
  const repeat = (name: string, intervalMs: () => number, task: () => Promise<void>) =>
    periodically(name, intervalMs, clock, logger, task);
  const tasks = [
    repeat(
      'retention',
      () => settings.broker['log.retention.check.interval.ms'],
      () => forEachLog(core, 'retention', enforceRetention),
    ),
    repeat(
      'compaction',
      () => settings.broker['log.cleaner.backoff.ms'],
      () => compactDirtiest(core),
    ),
    repeat(
      'recovery points',
      () => settings.broker['log.flush.offset.checkpoint.interval.ms'],
      () => replicas.checkpointRecoveryPoints(),
    ),
    repeat(
      'high watermarks',
      () => settings.broker['replica.high.watermark.checkpoint.interval.ms'],
      () => replicas.checkpointHighWatermarks(),
    ),
    repeat(
      'log start checkpoint',
      () => settings.broker['log.flush.offset.checkpoint.interval.ms'],
      () => replicas.checkpointLogStarts(),
    ),
    repeat(
      'idle connections',
      () => idleCheckIntervalMs(settings.broker['connections.max.idle.ms']),
      async () => connections.closeIdle(),
    ),
  ];
  return {
    async stop() {
      await Promise.all(tasks.map((it) => it.stop()));
    },
  };
};

const idleCheckIntervalMs = (idleMs: number): number =>
  Math.min(IDLE_CHECK_MS_MAX, Math.max(IDLE_CHECK_MS_MIN, idleMs / 2));

/** One round of compaction: cleans every log that needs it, the dirtiest first, as Kafka's LogCleanerManager does. */
const compactDirtiest = async (core: Parts): Promise<void> => {
  const { settings } = core;
  if (!settings.broker['log.cleaner.enable']) return;
  const ratios = new Map<PartitionLog, number>();
  await forEachLog(core, 'compaction', async (log) => {
    if (!log.config.cleanupPolicy.includes('compact')) return;
    const need = await log.compactionNeed();
    if (need.isNeeded) ratios.set(log, need.cleanableRatio);
  });
  const dirtiest = [...ratios].sort(([, a], [, b]) => b - a).map(([log]) => log);
  await forEachLog(
    core,
    'compaction',
    (log, replica) => compact(log, replica, settings.broker['log.cleaner.dedupe.buffer.size']),
    dirtiest,
  );
};

/** No record of a mirror is too old while the time of its source is unknown. */
const enforceRetention = (log: PartitionLog, replica: PartitionReplica): Promise<unknown> =>
  log.enforceRetention(replica.isMirror ? (replica.cleaning?.nowMs() ?? -Infinity) : undefined);

const compact = async (
  log: PartitionLog,
  { isMirror, cleaning }: PartitionReplica,
  mapBytesMax: number,
): Promise<void> => {
  const keepsTombstones = isMirror && cleaning?.keepsTombstones !== false;
  // In the first round, expired tombstones come from the source. A new copy would have them, too.
  const isFirstRound = log.firstDirtyOffset <= log.logStartOffset;
  const { bytesAfter, expiredBytes = 0 } = await log.compact({ mapBytesMax, keepsTombstones });
  if (!isFirstRound && expiredBytes > Math.max(EXPIRED_BYTES_MIN, bytesAfter / 2))
    cleaning?.onBloated?.();
};

/**
 * Runs `task` for each log whose replica leads or follows, one after the other. A failure in one log does not affect
 * the others. It is reported, unless the replica has gone offline or was removed meanwhile.
 */
const forEachLog = async (
  { replicas, logger }: Parts,
  name: string,
  task: (log: PartitionLog, replica: PartitionReplica) => Promise<unknown>,
  logs: Iterable<PartitionLog> = [...replicas.all()].flatMap(({ log }) => log ?? []),
): Promise<void> => {
  for (const log of logs) {
    const { topic, partition } = log.topicPartition;
    const serves = (): boolean => {
      const replica = replicas.get(topic, partition);
      return replica?.log === log && (replica.role === 'leader' || replica.role === 'follower');
    };
    if (!serves()) continue;
    try {
      await task(log, replicas.get(topic, partition)!);
    } catch (error) {
      if (serves()) {
        logger.error(`${name} of ${topic}-${partition} failed and will be tried again`, { error });
      }
    }
  }
};
