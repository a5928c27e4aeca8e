/**
 * Performs the file operations for a replica's state machine: opening, closing and removing the replica's log, and
 * moving a damaged log to another folder. `ReplicaFiles` also updates the log's checkpointed offsets, such as its
 * recovery point.
 */
import { folderOf, type LogCorruptError, type LogOptions, type PartitionLog } from '@odradek/log';
import type { Clock, FileEntry, Logger, Volume } from '@odradek/ports';
import type { Uuid } from '@odradek/protocol';
import { failureOf, isDamage, type ReplicaKey } from '@odradek/replication';
import type { MetadataImage } from '../metadata/image.ts';
import type { Settings } from '../config/settings.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';
import type { HostedReplica } from './hosted-replica.ts';
import { PartitionFolders } from './partition-folders.ts';
import type { ReplicaCheckpoints } from './replica-checkpoints.ts';
import {
  asideFolderOf,
  finishSettingAside,
  isSetAside,
  removeAside,
  setLogAside,
} from './set-aside.ts';

/** The options of one log that depend on its partition. */
export type LogToOpen = Pick<
  LogOptions,
  | 'topic'
  | 'partition'
  | 'topicId'
  | 'files'
  | 'recoveryPoint'
  | 'logStartOffset'
  | 'firstDirtyOffset'
  | 'leaderEpochMax'
  | 'cleanShutdown'
  | 'powerLoss'
>;

export interface ReplicaFilesOptions {
  readonly clock: Clock;
  readonly volume: Volume;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly logger: Logger;
  readonly openLog: (log: LogToOpen) => Promise<PartitionLog>;
  readonly checkpoints: ReplicaCheckpoints;
  /** Whether an earlier replica of the same partition is still removing its files. */
  readonly hasPredecessor: (hosted: HostedReplica) => boolean;
  /** Resolves when earlier replicas of the same partition have removed their files. */
  readonly untilGone: (hosted: HostedReplica) => Promise<void>;
}

export class ReplicaFiles {
  readonly folders: PartitionFolders;
  /** Set during recovery, which lists all folders at once. A log that is opened later lists its own folder. */
  filesByFolder: ReadonlyMap<string, FileEntry[]> | undefined;
  readonly #options: ReplicaFilesOptions;
  /** Limits how many logs are opened or removed at once. A replica that waits for earlier ones does not count. */
  readonly #limiter: ConcurrencyLimiter;

  constructor(options: ReplicaFilesOptions) {
    this.#options = options;
    this.folders = new PartitionFolders(options.volume);
    this.#limiter = new ConcurrencyLimiter(options.clock);
  }

  open(hosted: HostedReplica): Promise<void> {
    return (hosted.opening ??= this.#open(hosted));
  }

  async close({ key, replica }: HostedReplica, clean: boolean): Promise<void> {
    try {
      await replica.log?.close({ clean });
    } catch (error) {
      this.#options.logger.error('a log could not be closed cleanly; the next start repairs it', {
        ...key,
        error,
      });
      throw error;
    }
  }

  remove(hosted: HostedReplica): Promise<void> {
    return this.#limiter.run(() => this.#remove(hosted));
  }

  async #remove({ key, replica: { log } }: HostedReplica): Promise<void> {
    if (log === undefined) await this.#removeUnopened(key);
    else await log.delete();
    await removeAside(this.#options.volume, key);
    this.#options.checkpoints.removed(key.topic, key.partition);
  }

  setAside(hosted: HostedReplica, reason: string): Promise<void> {
    return (hosted.settingAside ??= this.#setAside(hosted, reason));
  }

  /** Moves the damaged log out of the partition's folder. The state machine then opens an empty log. */
  async #setAside(hosted: HostedReplica, reason: string): Promise<void> {
    const { key, replica } = hosted;
    const { volume, logger } = this.#options;
    await replica.log?.close({ clean: false });
    replica.detach();
    await setLogAside(volume, key, reason, () => this.#forgetLog(key));
    logger.warn('a damaged log was set aside; the replica copies all records from its leader', {
      ...key,
      folder: asideFolderOf(key),
    });
    hosted.hasStartedEmpty = true;
    hosted.wasOpen = false;
    hosted.opening = undefined;
    hosted.settingAside = undefined;
    hosted.damagedEnd = undefined;
  }

  async #forgetLog({ topic, partition }: ReplicaKey): Promise<void> {
    this.#options.checkpoints.forget(topic, partition);
    await this.#options.checkpoints.rewrite();
  }

  /** Thousands of logs may wait in the limiter. So this function is not async: its frame would cost memory. */
  #open(hosted: HostedReplica): Promise<void> {
    const { topic, partition } = hosted.key;
    const listed = hosted.hasStartedEmpty ? undefined : this.filesByFolder;
    const files = listed && (listed.get(folderOf(topic, partition)) ?? []);
    const open = (): Promise<void> => this.#limiter.run(() => this.#openNow(hosted, files));
    const { hasPredecessor, checkpoints } = this.#options;
    const isFree =
      hosted.replica.log === undefined &&
      !hasPredecessor(hosted) &&
      checkpoints.isCleared(topic, partition);
    return isFree ? open() : this.#makeRoom(hosted).then(open);
  }

  /** Waits until nothing of an earlier log of the partition is in use or in a checkpoint. */
  async #makeRoom(hosted: HostedReplica): Promise<void> {
    const { checkpoints, untilGone } = this.#options;
    await untilGone(hosted);
    if (!checkpoints.isCleared(hosted.key.topic, hosted.key.partition)) await checkpoints.rewrite();
    await this.#closeFailed(hosted);
  }

  async #openNow(hosted: HostedReplica, listed: readonly FileEntry[] | undefined): Promise<void> {
    const { key, replica } = hosted;
    const { settings, openLog, volume, checkpoints } = this.#options;
    const { topic, partition } = key;
    const folder = folderOf(topic, partition);
    let files = listed ?? (await this.folders.list(folder));
    if (isSetAside(folder, files)) {
      await finishSettingAside(volume, folder, files, () => this.#forgetLog(key));
      hosted.hasStartedEmpty = true;
      files = [];
    }
    const assignment = this.#options.image.partition(topic, partition);
    const log = await openLog({
      topic,
      partition,
      topicId: key.topicId as Uuid,
      files,
      ...(assignment !== undefined && { leaderEpochMax: assignment.leaderEpoch }),
      // This run of the broker may have written to the log, so it does not matter how the previous run ended.
      ...(hosted.wasOpen && { cleanShutdown: false, powerLoss: false }),
      ...checkpoints.of(topic, partition),
    }).catch((error: unknown) => {
      if (isDamage(error)) hosted.damagedEnd = (error as LogCorruptError).end;
      throw error;
    });
    log.onFailed = (error) => hosted.actor.send({ type: 'log.failed', ...failureOf(error) });
    log.onSealed = checkpoints.segmentSealed;
    // Background work may have failed before `onFailed` was set.
    if (log.failure !== undefined) log.onFailed(log.failure);
    // The configuration may have changed while the log was being opened.
    log.updateConfig(settings.logConfig(topic));
    replica.attach(log);
    hosted.wasOpen = true;
    checkpoints.forget(topic, partition);
  }

  /** Closes a failed log that is to be opened again. Its checkpoints are kept until then. */
  async #closeFailed({ key, replica }: HostedReplica): Promise<void> {
    const { log } = replica;
    if (log === undefined) return;
    this.#options.checkpoints.keep(key.topic, key.partition, log);
    replica.detach();
    await log.close({ clean: false });
  }

  /** Removes the files of a log that could not be opened. Keeps the files of another topic with the same name. */
  async #removeUnopened({ topic, topicId, partition }: ReplicaKey): Promise<void> {
    const folder = folderOf(topic, partition);
    const owner = await this.folders.ownerOf(folder);
    if (owner !== undefined && owner !== topicId) return;
    await this.folders.remove(folder, await this.folders.list(folder));
  }
}
