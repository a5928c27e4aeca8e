/**
 * Summarizes the log of a replica: where it ends, and whether records may be missing. When the controller must elect a
 * leader but knows of no replica that has all committed records, it chooses by comparing these summaries (KIP-966).
 */
import type { LogEnd } from '@odradek/log';
import type { VolumeTraits } from '@odradek/ports';
import type { PartitionReplica } from '@odradek/replication';

export interface LogInfo {
  /** -1 for an empty log. */
  readonly lastEpoch: number;
  /** -1 if unknown. */
  readonly logEndOffset: number;
  readonly isDamaged: boolean;
  /** Each append is flushed before it is acknowledged. */
  readonly isFlushed: boolean;
  /** The log is certain to have every record that it acknowledged. */
  readonly isWhole: boolean;
}

export interface LogState {
  /** The replica is offline because its log is damaged. */
  readonly isDamaged: boolean;
  /** Where the damaged log ends, if that is known. */
  readonly damagedEnd: LogEnd | undefined;
  /** Durability of the log's volume. */
  readonly durability: VolumeTraits['durability'];
}

/**
 * The result is undefined while the log is not open. It is also undefined after a failure without damage, because the
 * log may open again after a restart.
 */
export const logInfoOf = (
  { role, log }: Pick<PartitionReplica, 'role' | 'log'>,
  { isDamaged, damagedEnd, durability }: LogState,
): LogInfo | undefined => {
  if (role === 'offline') {
    if (!isDamaged) return undefined;
    const { epoch, offset } = damagedEnd ?? { epoch: -1, offset: -1 };
    return { lastEpoch: epoch, logEndOffset: offset, isDamaged, isFlushed: false, isWhole: false };
  }
  if (role === 'loading' || log === undefined) return undefined;
  // With durability 'os', the end of the log may only be in the operating system's page cache, or in files of a
  // browser. If the computer stops, this end may be lost, and nothing shows the loss.
  const isFlushed = log.config.flushMessages <= 1 && durability !== 'os';
  return {
    lastEpoch: log.latestEpoch,
    logEndOffset: log.flushedOffset,
    isDamaged: false,
    isFlushed,
    isWhole: isFlushed && !log.isIncomplete,
  };
};
