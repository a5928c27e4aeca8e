/**
 * Sends the election requests of a member of the metadata quorum: Vote, BeginQuorumEpoch and EndQuorumEpoch. Each
 * request goes to all other voters at once. The responses become events of the member's state machine. This module does
 * not retry requests. If responses are missing, the state machine continues after a timeout.
 */
import { leaderEpoch, type LeaderEpoch, type Offset } from '@odradek/protocol';
import { END_EPOCH_TIMEOUT_MS } from '../limits.ts';
import type { MemberCore } from './member-core.ts';
import {
  beginQuorumEpochRequestOf,
  endQuorumEpochRequestOf,
  leaderOrNull,
  partitionOf,
  voteRequestOf,
} from './messages.ts';
import type { Voter, VoterSet } from './voters.ts';
import { withTimeout } from './waiting.ts';

/** The common part of all responses. */
interface ElectionResponse {
  readonly topics: readonly {
    readonly topicName: string;
    readonly partitions: readonly {
      readonly partitionIndex: number;
      readonly leaderId: number;
      readonly leaderEpoch: number;
    }[];
  }[];
}

export class ElectionRequests {
  readonly #core: MemberCore;
  #endOffsetOf: (voter: Voter) => Offset = () => 0 as Offset;
  #epochEnded: Promise<unknown> = Promise.resolve();

  constructor(core: MemberCore) {
    this.#core = core;
  }

  requestPreVotes(epoch: LeaderEpoch, voters: VoterSet): void {
    for (const voter of voters) {
      void this.#requestVote(voter, epoch, true).then((isGranted) => {
        if (isGranted === undefined) return;
        const type = isGranted ? 'preVote.granted' : 'preVote.refused';
        this.#core.send({ type, epoch, from: voter.id });
      });
    }
  }

  requestVotes(epoch: LeaderEpoch, voters: VoterSet): void {
    for (const voter of voters) {
      void this.#requestVote(voter, epoch, false).then((isGranted) => {
        const result = isGranted ? 'granted' : 'refused';
        const type = `vote.${isGranted === undefined ? 'unanswered' : result}` as const;
        this.#core.send({ type, epoch, from: voter.id });
      });
    }
  }

  /** Resolves to undefined if there is no response. */
  async #requestVote(
    voter: Voter,
    epoch: LeaderEpoch,
    isPreVote: boolean,
  ): Promise<boolean | undefined> {
    const { self, clusterId, peers, flushedEnd } = this.#core;
    const { lastEpoch, endOffset } = flushedEnd();
    const request = voteRequestOf({
      clusterId: clusterId(),
      voter,
      candidate: self,
      epoch,
      lastEpoch,
      endOffset,
      isPreVote,
    });
    const response = await this.#response(peers.vote(voter.id, request));
    if (response === undefined) return undefined;
    return partitionOf(response)?.voteGranted ?? false;
  }

  /** Sends BeginQuorumEpoch. A leader announces its epoch again until all voters fetch. */
  beginEpoch(epoch: LeaderEpoch, voters: VoterSet): void {
    const { self, clusterId, peers } = this.#core;
    for (const voter of voters) {
      const request = beginQuorumEpochRequestOf(clusterId(), voter, { id: self.id, epoch });
      void this.#response(peers.beginQuorumEpoch(voter.id, request));
    }
  }

  /** Sets the order of the successors in EndQuorumEpoch: the voter with the highest end offset is the first one. */
  rankSuccessors(endOffsetOf: (voter: Voter) => Offset): void {
    this.#endOffsetOf = endOffsetOf;
  }

  /** Sends EndQuorumEpoch. */
  endEpoch(epoch: LeaderEpoch, voters: VoterSet): void {
    const { self, clusterId, peers, clock } = this.#core;
    const successors = [...voters].sort((a, b) => this.#endOffsetOf(b) - this.#endOffsetOf(a));
    const request = endQuorumEpochRequestOf(clusterId(), { id: self.id, epoch }, successors);
    const sent = voters.map((voter) =>
      withTimeout(clock, peers.endQuorumEpoch(voter.id, request), END_EPOCH_TIMEOUT_MS).then(
        (response) => this.#noteEpoch(response),
        () => {},
      ),
    );
    this.#epochEnded = Promise.all(sent);
  }

  /** Resolves when all voters have answered EndQuorumEpoch or the time for that is up. */
  async epochEnded(): Promise<void> {
    await this.#epochEnded;
  }

  async #response<R extends ElectionResponse>(sent: Promise<R>): Promise<R | undefined> {
    const { clock, timeouts } = this.#core;
    try {
      const response = await withTimeout(clock, sent, timeouts.requestMs);
      this.#noteEpoch(response);
      return response;
    } catch {
      return undefined;
    }
  }

  #noteEpoch(response: ElectionResponse): void {
    const partition = partitionOf(response);
    if (partition === undefined) return;
    this.#core.epochSeen(leaderEpoch(partition.leaderEpoch), leaderOrNull(partition.leaderId));
  }
}
