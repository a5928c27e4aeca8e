/**
 * Confirms that this member still leads the metadata quorum, which it must do before answering a linearizable read
 * (Raft, section 6.4). After the read has begun, the leader sends BeginQuorumEpoch to the other voters. Any voter that
 * knows a newer epoch refuses the request. So if a majority accepts it, this member was still the leader when the read
 * began.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode, leaderEpoch, type LeaderEpoch, type NodeId } from '@odradek/protocol';
import { holdsMajority, isOutvoted } from './election.ts';
import { beginQuorumEpochRequestOf, leaderOrNull, partitionOf } from './messages.ts';
import type { QuorumPeers } from './peers.ts';
import type { ReplicaKey } from './replica-progress.ts';
import { idsOf, isVoterIn, type VoterSet } from './voters.ts';
import { withTimeout } from './waiting.ts';

export interface LeadershipConfirmationOptions {
  readonly self: ReplicaKey;
  readonly epoch: LeaderEpoch;
  readonly clusterId: () => string | null;
  readonly voters: () => VoterSet;
  readonly peers: QuorumPeers;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly epochSeen: (epoch: LeaderEpoch, leaderId: NodeId | null) => void;
}

export class LeadershipConfirmation {
  readonly #options: LeadershipConfirmationOptions;
  #round: Promise<boolean> | undefined;
  #next: Promise<boolean> | undefined;

  constructor(options: LeadershipConfirmationOptions) {
    this.#options = options;
  }

  /**
   * Resolves to true if a round that begins now or later confirms the leadership, and to false if it cannot be
   * confirmed.
   *
   * One round of requests can confirm several reads. Reads that begin during a round wait for the next round.
   */
  confirm(): Promise<boolean> {
    if (this.#round === undefined) {
      this.#round = this.#runRound().finally(() => (this.#round = undefined));
      return this.#round;
    }
    this.#next ??= this.#round.then(() => {
      this.#next = undefined;
      return this.confirm();
    });
    return this.#next;
  }

  #runRound(): Promise<boolean> {
    const { self, voters } = this.#options;
    const set = voters();
    const ids = idsOf(set);
    const granted = isVoterIn(set, self.id, self.directoryId) ? [self.id] : [];
    const refused: NodeId[] = [];
    return new Promise((resolve) => {
      const count = (): void => {
        if (holdsMajority(granted, ids)) resolve(true);
        else if (isOutvoted(refused, ids)) resolve(false);
      };
      count();
      for (const voter of set) {
        if (voter.id === self.id) continue;
        this.#acknowledged(voter).then(
          (isAcknowledged) => {
            (isAcknowledged ? granted : refused).push(voter.id);
            count();
          },
          () => {
            refused.push(voter.id);
            count();
          },
        );
      }
    });
  }

  async #acknowledged(voter: VoterSet[number]): Promise<boolean> {
    const { self, epoch, clusterId, peers, clock, requestTimeoutMs, epochSeen } = this.#options;
    const request = beginQuorumEpochRequestOf(clusterId(), voter, { id: self.id, epoch });
    const answer = await withTimeout(
      clock,
      peers.beginQuorumEpoch(voter.id, request),
      requestTimeoutMs,
    );
    const partition = partitionOf(answer);
    if (partition === undefined) return false;
    epochSeen(leaderEpoch(partition.leaderEpoch), leaderOrNull(partition.leaderId));
    return partition.errorCode === ErrorCode.NONE;
  }
}
