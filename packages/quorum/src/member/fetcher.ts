/**
 * A follower in the metadata quorum uses a `Fetcher` to keep fetching the metadata log from the leader. If the leader
 * is unknown, the fetcher asks the other quorum members who leads. Fetched records are flushed before the next fetch,
 * because the leader treats everything before the fetch offset as stored on the follower's disk.
 */
import type { Clock, Logger, Random } from '@odradek/ports';
import {
  ErrorCode,
  leaderEpoch,
  offset,
  type FetchResponse,
  type LeaderEpoch,
  type NodeId,
  type Offset,
  type Uuid,
} from '@odradek/protocol';
import {
  FETCH_BYTES_MAX,
  FETCH_WAIT_MS_MAX,
  RETRY_BACKOFF_MS,
  RETRY_JITTER_MS,
  SEARCH_INTERVAL_MS,
  UNREACHABLE_FAILURES,
} from '../limits.ts';
import type { SnapshotId } from '../tree/snapshot.ts';
import { holdsMajority, type LogEnd } from './election.ts';
import { fetchedPartitionOf, fetchRequestOf } from './fetch-messages.ts';
import { leaderOrNull } from './messages.ts';
import type { QuorumPeers } from './peers.ts';
import { sleep, withTimeout } from './waiting.ts';

export interface FetcherOptions {
  readonly clusterId: () => string | null;
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly peers: QuorumPeers;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly requestTimeoutMs: number;
  /** The end of this member's log. */
  readonly logEnd: () => LogEnd;
  /**
   * Returns a promise while part of the log is not on the disk yet. A fetch must wait for it, because its offset
   * confirms that all earlier records are on the disk.
   */
  readonly flushed: () => Promise<void> | undefined;
  readonly highWatermark: () => Offset;
  /** All other nodes that can be asked for the leader. */
  readonly candidates: () => readonly NodeId[];
  /** The ids of all voters; empty while they are unknown. */
  readonly voters: () => readonly NodeId[];
  /**
   * Maximum of the random delay before `leaderMissing`. Without the delay, members that notice the missing leader at
   * the same time would all start elections.
   */
  readonly electionDelayMsMax: number;
  /**
   * Appends records; the promise resolves when they are flushed. Returns undefined if the records do not fit the log,
   * which a further fetch has to resolve.
   */
  readonly append: (records: Uint8Array) => Promise<void> | undefined;
  readonly events: FetcherEvents;
}

/**
 * The fetcher only reports events, for example that no leader can be found. The member then decides about its own role,
 * and stops the fetcher when the role changes.
 */
export interface FetcherEvents {
  /** The leader has answered without an error. */
  answered(): void;
  /** This log matches the leader's, whose high watermark is `highWatermark`. */
  committed(highWatermark: Offset): void;
  diverged(end: { epoch: LeaderEpoch; endOffset: Offset }): void;
  snapshotRequired(id: SnapshotId): void;
  /** A response contains an epoch and, if known, its leader. */
  epochSeen(epoch: LeaderEpoch, leaderId: NodeId | null): void;
  /** The supposed leader answers that it does not lead (any more) in this epoch. */
  leaderResigned(): void;
  unreachable(): void;
  /** A majority of the voters, including this member, has no leader. */
  leaderMissing(): void;
}

export class Fetcher {
  readonly #options: FetcherOptions;
  readonly #epoch: LeaderEpoch;
  #isActive = true;
  #failures = 0;
  /** Members that have answered that they have no leader. */
  readonly #leaderless = new Set<NodeId>();
  /** Members that have not answered a search request yet. A second request would not be answered sooner. */
  readonly #pendingSearches = new Set<NodeId>();
  #isMissingReported = false;

  constructor(options: FetcherOptions, epoch: LeaderEpoch) {
    this.#options = options;
    this.#epoch = epoch;
  }

  /** Whether the last fetch has failed. */
  get isFailing(): boolean {
    return this.#failures > 0;
  }

  stop(): void {
    this.#isActive = false;
  }

  async follow(leaderId: NodeId): Promise<void> {
    while (this.#isActive) {
      const maxWaitMs = Math.min(FETCH_WAIT_MS_MAX, this.#options.requestTimeoutMs / 2);
      const response = await this.#request(leaderId, Math.floor(maxWaitMs));
      if (!this.#isActive) return;
      const hasSucceeded = response !== undefined && (await this.#take(response, leaderId));
      if (hasSucceeded) this.#failures = 0;
      else if (this.#isActive) await this.#backOff();
    }
  }

  /**
   * Each round asks the next member in turn, and all members that have not answered yet. The first turn is random, so
   * that not all members ask the same one.
   */
  async search(): Promise<void> {
    const { clock, random, candidates } = this.#options;
    for (let turn = random.uint32() % 1024; this.#isActive; turn++) {
      const peers = candidates();
      if (peers.length === 0) return;
      const next = peers[turn % peers.length]!;
      for (const peer of peers)
        if (!this.#pendingSearches.has(peer) && (peer === next || !this.#leaderless.has(peer)))
          void this.#lookUp(peer);
      await sleep(clock, SEARCH_INTERVAL_MS + (random.uint32() % SEARCH_INTERVAL_MS));
    }
  }

  async #lookUp(peer: NodeId): Promise<void> {
    this.#pendingSearches.add(peer);
    try {
      const response = await this.#request(peer, 0).finally(() =>
        this.#pendingSearches.delete(peer),
      );
      const partition = response === undefined ? undefined : fetchedPartitionOf(response);
      if (partition === undefined || !this.#isActive) return;
      this.#noteEpoch(partition.currentLeader);
      if (partition.currentLeader.leaderId < 0) await this.#noteLeaderless(peer);
    } catch {
      // The disk has failed. The log reports that itself.
    }
  }

  async #noteLeaderless(peer: NodeId): Promise<void> {
    const { clock, random, nodeId, voters, electionDelayMsMax, events } = this.#options;
    this.#leaderless.add(peer);
    if (this.#isMissingReported || !holdsMajority([nodeId, ...this.#leaderless], voters())) return;
    this.#isMissingReported = true;
    await sleep(clock, random.uint32() % electionDelayMsMax);
    if (this.#isActive) events.leaderMissing();
  }

  /** Resolves to undefined if there is no response. Rejects if the disk fails. */
  async #request(to: NodeId, maxWaitMs: number): Promise<FetchResponse | undefined> {
    const { peers, clock, requestTimeoutMs, flushed, logEnd } = this.#options;
    const flushing = flushed();
    if (flushing !== undefined) {
      await flushing;
      if (!this.#isActive) return undefined;
    }
    const { lastEpoch, endOffset } = logEnd();
    const request = fetchRequestOf({
      clusterId: this.#options.clusterId(),
      replicaId: this.#options.nodeId,
      directoryId: this.#options.directoryId,
      epoch: this.#epoch,
      fetchOffset: endOffset,
      lastEpoch,
      highWatermark: this.#options.highWatermark(),
      maxWaitMs,
      maxBytes: FETCH_BYTES_MAX,
    });
    try {
      return await withTimeout(clock, peers.fetch(to, request), requestTimeoutMs);
    } catch {
      return undefined;
    }
  }

  /** Processes a response. Returns true if the next fetch may follow at once. */
  async #take(response: FetchResponse, leaderId: NodeId): Promise<boolean> {
    const { events, logger } = this.#options;
    const partition = fetchedPartitionOf(response);
    if (partition === undefined) {
      logger.warn('the leader of the metadata quorum rejects the fetches of this node', {
        leaderId,
        errorCode: response.errorCode,
      });
      return false;
    }
    const { currentLeader, divergingEpoch, snapshotId } = partition;
    this.#noteEpoch(currentLeader);
    if (!this.#isActive || currentLeader.leaderEpoch !== this.#epoch) return false;
    if (partition.errorCode !== ErrorCode.NONE) {
      const isDenial =
        partition.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER && currentLeader.leaderId < 0;
      if (isDenial) events.leaderResigned();
      return false;
    }
    const highWatermark = offset(partition.highWatermark);
    events.answered();
    if (snapshotId.endOffset >= 0) {
      events.snapshotRequired({
        nextOffset: offset(snapshotId.endOffset),
        epoch: leaderEpoch(snapshotId.epoch),
      });
      return true;
    }
    if (divergingEpoch.endOffset >= 0) {
      const { epoch, endOffset } = divergingEpoch;
      events.diverged({ epoch: leaderEpoch(epoch), endOffset: offset(endOffset) });
      return true;
    }
    const { records } = partition;
    if (records !== null && records.length > 0) {
      const flushed = this.#options.append(records);
      if (flushed === undefined) return false;
      await flushed;
      if (!this.#isActive) return false;
    }
    events.committed(highWatermark);
    return true;
  }

  #noteEpoch(current: { readonly leaderId: number; readonly leaderEpoch: number }): void {
    if (current.leaderEpoch >= 0)
      this.#options.events.epochSeen(
        leaderEpoch(current.leaderEpoch),
        leaderOrNull(current.leaderId),
      );
  }

  async #backOff(): Promise<void> {
    this.#failures += 1;
    if (this.#failures === UNREACHABLE_FAILURES) this.#options.events.unreachable();
    const { clock, random } = this.#options;
    // All followers lose the leader at the same time. The jitter keeps them from starting elections at the same time.
    const jitterMs = random.uint32() % RETRY_JITTER_MS;
    if (this.#isActive) await sleep(clock, RETRY_BACKOFF_MS + jitterMs);
  }
}
