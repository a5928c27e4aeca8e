/** Decides whether a store still fits its log, or has to be built again. */
import { BrokerError } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol/core';
import type { PartitionStore } from '../../store/partition-store.ts';
import { NOTHING_READ, isInLog, type Checkpoint } from './checkpoint.ts';
import { secondOf, type Landmarks } from './landmarks.ts';
import type { PartitionClient } from './partition-client.ts';

/** A broker that has just started may not know a topic yet. */
const MISSING_MS_MAX = 60_000;

export const LOST_RECORDS = 'the cluster has lost records';

export interface CheckOptions {
  readonly client: PartitionClient;
  readonly store: PartitionStore;
  readonly hasRows: boolean;
  /** How long the topic keeps the records that delete rows. */
  readonly tombstonesMs: number;
  readonly landmarks?: Landmarks | undefined;
}

export class StoreCheck {
  readonly #options: CheckOptions;
  /** Set while records are read that have waited for longer than tombstones stay. A gap among them may have been one. */
  #overdue: { readonly since: Checkpoint; readonly end: number } | undefined;

  #missingSinceMs: number | undefined;

  constructor(options: CheckOptions) {
    this.#options = options;
  }

  /** How far the index of an earlier version had come. */
  get inherited(): Checkpoint | undefined {
    return this.#options.store.inheritance?.checkpoint as Checkpoint | undefined;
  }

  hasInheritedWriteAt(offset: number): boolean {
    const writesTo = this.#options.store.inheritance?.writesTo ?? 0;
    return offset < writesTo && offset >= (this.inherited!.wholeFrom ?? writesTo);
  }

  async whyOutdated(
    checkpoint: Checkpoint,
    topicId: string,
    isCurrent: boolean,
  ): Promise<string | undefined> {
    const { client, hasRows, tombstonesMs } = this.#options;
    const inherited = this.inherited ?? NOTHING_READ;
    const furthest = inherited.nextOffset > checkpoint.nextOffset ? inherited : checkpoint;
    const cause = await this.whyNotInLog(furthest, topicId);
    if (cause !== undefined || checkpoint.wallTimeMs === NOTHING_READ.wallTimeMs) return cause;
    if (!isCurrent && (await this.#isBehindLandmark(checkpoint))) return LOST_RECORDS;
    if (this.mayMissDeletions(checkpoint)) return 'it may have missed deleted rows';
    const awayMs = client.cluster.host.clock.wallTimeMs() - checkpoint.wallTimeMs;
    if (hasRows && !isCurrent && awayMs > tombstonesMs) {
      const end = await client.offsetAt('end');
      if (end > checkpoint.nextOffset) this.#overdue = { since: checkpoint, end };
    }
    return undefined;
  }

  async whyNotInLog(checkpoint: Checkpoint, topicId: string): Promise<string | undefined> {
    if (checkpoint.nextOffset === 0) return undefined;
    if (checkpoint.topicId !== topicId) return 'the topic was created again';
    return (await isInLog(this.#options.client, checkpoint)) ? undefined : LOST_RECORDS;
  }

  /** Whether a restore has lost the store's last record. The log cannot tell if compaction has removed the one in its place. */
  async #isBehindLandmark({ nextOffset, wallTimeMs, highMs = 0 }: Checkpoint): Promise<boolean> {
    const { client, landmarks } = this.#options;
    const [, second = 0] = (await landmarks?.at(nextOffset - 1)) ?? [];
    // A landmark from a wrong clock must not reject each new store.
    if (second > secondOf(client.cluster.host.clock.wallTimeMs())) return false;
    return second > secondOf(Math.max(wallTimeMs, highMs));
  }

  noteTopic(): void {
    this.#missingSinceMs = undefined;
  }

  /** Takes the error of a request for the topic. Only rows must not outlive their topic. */
  isTopicGone(error: unknown): boolean {
    const { client, hasRows } = this.#options;
    const nowMs = client.cluster.host.clock.monotonicMs();
    const isMissing =
      error instanceof BrokerError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    this.#missingSinceMs = isMissing ? (this.#missingSinceMs ?? nowMs) : undefined;
    return hasRows && nowMs - (this.#missingSinceMs ?? nowMs) >= MISSING_MS_MAX;
  }

  mayMissDeletions({ wholeFrom, nextOffset }: Checkpoint): boolean {
    return (
      this.#overdue !== undefined && (wholeFrom ?? nextOffset) > this.#overdue.since.nextOffset
    );
  }

  /** Among overdue records the checkpoint keeps its old time, so that a restart goes on looking for gaps. */
  toStore(checkpoint: Checkpoint): Checkpoint {
    if (this.#overdue === undefined) return checkpoint;
    if (checkpoint.nextOffset < this.#overdue.end)
      return { ...checkpoint, wallTimeMs: this.#overdue.since.wallTimeMs };
    this.reset();
    return checkpoint;
  }

  reset(): void {
    this.#overdue = undefined;
  }
}
