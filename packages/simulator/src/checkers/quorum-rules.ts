/**
 * Checks these rules about the metadata quorum:
 *
 * - A voter votes at most once in an epoch, and still has this vote on disk after a restart.
 * - A majority of the voters have each committed record on disk.
 * - A leader commits records of an older epoch only together with a record of its own epoch. It is not enough that a
 *   majority has the older records (Raft, section 5.4.2).
 * - A member of the quorum receives each metadata change once and in order.
 */
import type { RoleFacts } from '@odradek/ports';
import type { WatchedPartitions } from './watched-partitions.ts';

export class QuorumRules {
  readonly #watched: WatchedPartitions;
  readonly #voters: readonly number[];
  /** The candidate, by voter and epoch. */
  readonly #votes = new Map<string, number>();
  /** The last vote, by the voter's node id and directory id. */
  readonly #lastVotes = new Map<string, { readonly epoch: number; readonly candidateId: number }>();
  /** The offset of the last metadata change, by node. */
  readonly #applied = new Map<number, number>();

  constructor(watched: WatchedPartitions, voters: readonly number[]) {
    this.#watched = watched;
    this.#voters = voters;
  }

  nodeStarted(nodeId: number): void {
    this.#applied.delete(nodeId);
  }

  metadataApplied(nodeId: number, offset: number): void {
    const before = this.#applied.get(nodeId);
    if (before !== undefined && offset <= before)
      this.#watched.violateCluster(
        'metadata-went-back',
        `${nodeId} receives the metadata change at ${offset} after the one at ${before}`,
      );
    this.#applied.set(nodeId, offset);
  }

  voteGranted(nodeId: number, directoryId: string, epoch: number, candidateId: number): void {
    const key = `${nodeId}/${epoch}`;
    const before = this.#votes.get(key);
    if (before !== undefined && before !== candidateId)
      this.#watched.violateCluster(
        'two-votes',
        `${nodeId} votes both for ${before} and for ${candidateId} in epoch ${epoch}`,
      );
    this.#votes.set(key, candidateId);
    this.#lastVotes.set(`${nodeId}/${directoryId}`, { epoch, candidateId });
  }

  /** A voter has started. If its disk had lost its last vote, it could vote again in the same epoch. */
  voteRecovered(nodeId: number, directoryId: string, epoch: number, candidateId: number): void {
    const last = this.#lastVotes.get(`${nodeId}/${directoryId}`);
    if (last === undefined || last.epoch < epoch) return;
    if (last.epoch > epoch || last.candidateId !== candidateId)
      this.#watched.violateCluster(
        'forgotten-vote',
        `${nodeId} voted for ${last.candidateId} in epoch ${last.epoch}, but starts again in epoch ${epoch} with ${candidateId < 0 ? 'no vote' : `a vote for ${candidateId}`}`,
      );
  }

  /** The client would not see changes that were committed before its read. */
  staleReadAnswered(facts: RoleFacts, readIndex: number, committed: number): void {
    this.#watched.violate(
      'stale-read-index',
      facts,
      `${facts.nodeId}, leader in epoch ${facts.leaderEpoch}, answers a read with ${readIndex}, but ${committed} was committed when it was asked`,
    );
  }

  checkMajority(facts: RoleFacts): void {
    const { committed, replicas } = this.#watched.of(facts);
    const holders = this.#voters.filter(
      (it) => (replicas.get(it)?.flushedOffset ?? 0) >= committed,
    );
    if (holders.length <= this.#voters.length / 2)
      this.#watched.violate(
        'committed-by-too-few',
        facts,
        `${facts.nodeId} commits up to ${committed}, which only ${holders.join(', ') || 'no voter'} has on its disk`,
      );
    const epoch = replicas.get(facts.nodeId)?.epochBefore(committed);
    if (epoch !== undefined && epoch !== facts.leaderEpoch)
      this.#watched.violate(
        'committed-by-too-few',
        facts,
        `${facts.nodeId} commits records of epoch ${epoch} in epoch ${facts.leaderEpoch}, without a record of its own epoch`,
      );
  }
}
