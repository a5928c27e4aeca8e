/** The options with which the log of a partition is opened. */
import type { Offset, ProducerEpoch, ProducerId, Uuid } from '@odradek/protocol';
import type { FileEntry, LogObserver } from '@odradek/ports';
import type { LogConfig } from './log-config.ts';
import type { LogPorts } from './log-state.ts';
import type { LogResources } from './resources.ts';

export interface LogOptions extends Omit<LogPorts, 'resources'> {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly config: LogConfig;
  /** Limits that all logs on the volume share. Without this option, the log has limits of its own. */
  readonly resources?: LogResources;
  /** From recovery-point-offset-checkpoint; 0 if there is none. */
  readonly recoveryPoint?: Offset;
  /** From log-start-offset-checkpoint; 0 if there is none. */
  readonly logStartOffset?: Offset;
  /** From cleaner-offset-checkpoint. */
  readonly firstDirtyOffset?: Offset;
  /** The last owner closed every log with `close({ clean: true })` and recorded that. */
  readonly cleanShutdown?: boolean;
  /**
   * True: the machine stopped, so unflushed bytes at the end of the log may have holes. False: only the process
   * stopped, so the end of the log may be incomplete, but all bytes before it are as they were written. Anything else
   * is damage. Undefined: the cause is unknown. Then damage with valid batches behind it is reported and never cut.
   */
  readonly powerLoss?: boolean;
  /**
   * Leader epoch of the partition in the cluster metadata. A batch with a higher epoch is damaged. Its checksum does
   * not show this damage, because it does not cover the epoch.
   */
  readonly leaderEpochMax?: number;
  /** The files of the folder, if the owner has already listed them together with other folders. */
  readonly files?: readonly FileEntry[];
  /** If `files` is empty, the folder is created with the log's first file, and not when the log is opened. */
  readonly defersFolder?: boolean;
  /** producer.id.expiration.ms */
  readonly producerIdExpirationMs?: number;
  /** If the disk is full or no file can be opened, the log does not fail. Appends wait until the write succeeds. */
  readonly retriesWhenFull?: boolean;
  /** For simulations (ports/src/probe.ts). */
  readonly observer?: LogObserver;
}

export interface ProducerDescription {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  /** -1 if there is none. */
  readonly lastSequence: number;
  readonly lastTimestampMs: number;
  /** -1 if there is none. */
  readonly coordinatorEpoch: number;
  /** -1 if no transaction is open. */
  readonly currentTxnStartOffset: Offset;
}
