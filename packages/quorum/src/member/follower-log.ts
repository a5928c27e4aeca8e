/**
 * Makes the metadata log of a follower match the leader's log. If the logs differ, the follower finds the first offset
 * with a difference, and deletes its own records from there on. Then the follower appends the leader's batches. If the
 * leader has already deleted batches that the follower needs, the follower replaces its whole log with a snapshot.
 */
import {
  batchesIn,
  ErrorCode,
  offset,
  type LeaderEpoch,
  type NodeId,
  type Offset,
} from '@odradek/protocol';
import { asError, QuorumError } from '../errors.ts';
import { RETRY_BACKOFF_MS } from '../limits.ts';
import type { SnapshotId } from '../tree/snapshot.ts';
import type { Applier } from './applier.ts';
import { votersIn } from './control-records.ts';
import type { MemberCore } from './member-core.ts';
import { fetchSnapshot } from './snapshot-fetch.ts';
import type { SnapshotFiles } from './snapshot-files.ts';
import type { Snapshotter } from './snapshotter.ts';
import { decodeVoters } from './voters-record.ts';
import { sleep } from './waiting.ts';

export interface FollowerLogParts {
  readonly applier: Applier;
  readonly snapshots: SnapshotFiles;
  readonly snapshotter: Snapshotter;
  readonly isLeading: () => boolean;
}

export class FollowerLog {
  readonly #core: MemberCore;
  readonly #parts: FollowerLogParts;
  #lastChange: Promise<void> = Promise.resolve();

  constructor(core: MemberCore, parts: FollowerLogParts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** Settles when the last truncation or replacement has ended. A new vote or epoch is written only after this. */
  get lastChange(): Promise<void> {
    return this.#lastChange;
  }

  /** Returns undefined if all records are on the disk, and otherwise a promise that resolves when they are. */
  unflushed(): Promise<void> | undefined {
    const { log } = this.#core;
    return log.flushedOffset < log.logEndOffset ? this.#flush() : undefined;
  }

  #flush(): Promise<void> {
    return this.#core.log.flush();
  }

  /**
   * Appends the leader's batches. The promise resolves when they are flushed. Returns undefined if the batches do not
   * fit the log. Throws if the disk has failed.
   */
  append(records: Uint8Array): Promise<void> | undefined {
    const { log, logger } = this.#core;
    const before = log.logEndOffset;
    const appended = log.appendAsFollower(records);
    if (appended.status === 'refused') {
      if (appended.errorCode === ErrorCode.KAFKA_STORAGE_ERROR)
        throw new QuorumError(
          'storage',
          `the metadata log does not accept a batch: ${appended.message}`,
        );
      logger.warn("the metadata log rejects the leader's batches", { reason: appended.message });
      return undefined;
    }
    const isChanged = this.#noteVoters(records, before);
    // The state machine gets the new voters only after the flush, because a member that becomes a voter may change its
    // state at once.
    const flushed = this.#flush();
    if (isChanged) void flushed.then(() => this.#core.votersChanged()).catch(() => {});
    return flushed;
  }

  #noteVoters(records: Uint8Array, from: Offset): boolean {
    let isChanged = false;
    for (const view of batchesIn(records)) {
      if (!view.isControl || view.baseOffset < from) continue;
      for (const { at, voters } of votersIn(view)) {
        this.#core.voters.add(at, voters);
        isChanged = true;
      }
    }
    return isChanged;
  }

  /** The leader's high watermark has arrived with a fetch response. */
  committedTo(leadersHighWatermark: Offset): void {
    const core = this.#core;
    const held = offset(Math.min(leadersHighWatermark, core.log.logEndOffset));
    if (held > core.highWatermark) {
      core.highWatermark = held;
      core.log.setHighWatermark?.(held);
      core.observation.highWatermarkMoved(core.election.epoch, held, false);
      this.#parts.applier.catchUp().catch((error: unknown) => core.fail(asError(error)));
    }
    core.waiters.changed();
  }

  truncate(epoch: LeaderEpoch, target: Offset): Promise<void> {
    return this.#change(() => this.#truncate(epoch, target));
  }

  async #truncate(epoch: LeaderEpoch, target: Offset): Promise<void> {
    const { log, highWatermark, clock, logger, voters } = this.#core;
    if (!this.#isFollowing(epoch)) return;
    if (target < highWatermark) {
      throw new QuorumError(
        'corrupt',
        `the leader's metadata log differs from offset ${target} on, but this log is committed up to offset ${highWatermark - 1}: one of them is damaged or was restored from an old backup`,
      );
    }
    // There is nothing to truncate: the leader's response was wrong. The next fetch follows after a pause.
    if (target >= log.logEndOffset) return await sleep(clock, RETRY_BACKOFF_MS);
    logger.info("the metadata log is truncated, because it differs from the leader's", {
      epoch,
      target,
    });
    await log.truncateTo(target);
    voters.truncateTo(target);
    this.#core.votersChanged();
  }

  async install(input: {
    readonly epoch: LeaderEpoch;
    readonly leaderId: NodeId | null;
    readonly id: SnapshotId;
  }): Promise<void> {
    const core = this.#core;
    const { epoch, leaderId, id } = input;
    const isWanted = (): boolean => this.#isFollowing(epoch);
    const bytes =
      leaderId === null || id.nextOffset <= core.highWatermark
        ? undefined
        : await fetchSnapshot({
            clusterId: core.clusterId(),
            nodeId: core.self.id,
            directoryId: core.self.directoryId,
            peers: core.peers,
            clock: core.clock,
            requestTimeoutMs: core.timeouts.requestMs,
            epoch,
            leaderId,
            id,
            isWanted,
          });
    if (bytes === undefined) return await sleep(core.clock, RETRY_BACKOFF_MS);
    await this.#change(async () => {
      if (!isWanted()) return;
      core.installing = id;
      try {
        await this.#replaceBySnapshot(bytes, id);
      } finally {
        core.installing = undefined;
      }
    });
  }

  /** The snapshot is saved before the log changes: after a crash in between, recovery completes the replacement. */
  async #replaceBySnapshot(bytes: Uint8Array, id: SnapshotId): Promise<void> {
    const core = this.#core;
    const { applier, snapshots, snapshotter } = this.#parts;
    await applier.idle();
    await snapshotter.idle();
    const snapshot = snapshots.decode(bytes, id);
    await snapshots.saveBytes(bytes, id);
    await core.log.truncateFullyAndStartAt(id.nextOffset);
    core.log.setHighWatermark?.(id.nextOffset);
    if (snapshot.voters.length > 0)
      core.voters.restart(decodeVoters(snapshot.voters, 'in the snapshot of the metadata'));
    else core.voters.truncateTo(offset(0));
    core.highWatermark = id.nextOffset;
    core.logger.info('a metadata snapshot of the leader was installed', { ...id });
    core.committed.install(snapshot);
    core.votersChanged();
    core.waiters.changed();
  }

  #isFollowing(epoch: LeaderEpoch): boolean {
    const { isRunning, election } = this.#core;
    return isRunning && !this.#parts.isLeading() && election.epoch === epoch;
  }

  /**
   * Runs truncations and replacements one after another. Each of them waits first until the applier has stopped reading
   * the log (applier.ts).
   */
  #change(change: () => Promise<void>): Promise<void> {
    const done = this.#lastChange
      .catch(() => {})
      .then(async () => {
        await this.#parts.applier.idle();
        await change();
      })
      .catch((error: unknown) => {
        throw this.#core.recordFailure(asError(error));
      });
    this.#lastChange = done;
    done.catch(() => {});
    return done;
  }
}
