/** What the recovery of a log needs to know: the checkpoints of the log, and how the broker stopped. */
import type { Offset, Uuid } from '@odradek/protocol';
import type { FileEntry } from '@odradek/ports';

export interface RecoveryOptions {
  readonly topicId: Uuid;
  /** The files of the folder, if the owner has already listed them. */
  readonly files?: readonly FileEntry[] | undefined;
  /** The volume of the log stores the topic id when it creates the folder (deferred-folder.ts). */
  readonly isFolderDeferred: boolean;
  /** The last stored value of `recoveryPoint`. Everything below was flushed and complete. */
  readonly recoveryPoint: Offset;
  /** The last stored value of `logStartOffset`. */
  readonly logStartOffset: Offset;
  /** The last owner closed this log with `close({ clean: true })`. */
  readonly cleanShutdown: boolean;
  /** True if the machine stopped, false if only the process did, undefined if the cause is unknown. */
  readonly powerLoss: boolean | undefined;
  /** No leader has had a higher epoch. */
  readonly leaderEpochMax: number;
}
