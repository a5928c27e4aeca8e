/**
 * Creates a `Leadership` (leadership.ts) when this member of the metadata quorum is elected, and stops it when the
 * member no longer leads. The `Leadership` does the leader's actual work and reports events, such as a new high
 * watermark. `LeaderRole` forwards these events to the member's other components.
 */
import type { LeaderEpoch, NodeId, Offset } from '@odradek/protocol';
import { asError, QuorumError } from '../errors.ts';
import { CHECK_QUORUM_FACTOR, QUORUM_LIMITS } from '../limits.ts';
import type { SessionId } from '../tree/node.ts';
import type { ElectionRequests } from './election-requests.ts';
import { Leadership, type LeadershipEvents } from './leadership.ts';
import type { MemberCore } from './member-core.ts';
import type { QuorumDescription } from './quorum-member.types.ts';
import { LeadershipConfirmation } from './leadership-confirmation.ts';
import type { ReplicaDescription } from './replica-progress.ts';
import type { SnapshotFiles } from './snapshot-files.ts';

export interface LeaderRoleParts {
  readonly elections: ElectionRequests;
  readonly snapshots: SnapshotFiles;
  /** Called after proposals were applied to the tree. */
  readonly applied: () => void;
  readonly sessionExpired: (id: SessionId) => void;
}

export class LeaderRole {
  readonly #core: MemberCore;
  readonly #parts: LeaderRoleParts;
  #leadership: Leadership | undefined;
  #confirmation: LeadershipConfirmation | undefined;

  constructor(core: MemberCore, parts: LeaderRoleParts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** Undefined if this member does not lead. */
  get leadership(): Leadership | undefined {
    return this.#leadership;
  }

  /** Asks a majority of the voters whether this member still leads. */
  confirm(): Promise<boolean> {
    return this.#confirmation?.confirm() ?? Promise.resolve(false);
  }

  /** Appends the record that opens the epoch, and announces the epoch to the other voters. */
  openEpoch(epoch: LeaderEpoch, granted: readonly NodeId[]): void {
    const core = this.#core;
    core.observation.leaderBecame(epoch, core.log.logEndOffset);
    try {
      this.#leadership = new Leadership({
        ...core.options,
        self: core.self,
        epoch,
        granted,
        highWatermark: core.highWatermark,
        committed: core.committed,
        voters: core.voters,
        configuredVoters: core.options.voters,
        autoJoin: core.options.autoJoin ?? true,
        checkQuorumTimeoutMs: core.timeouts.fetchMs * CHECK_QUORUM_FACTOR,
        limits: core.options.limits ?? QUORUM_LIMITS,
        events: this.#eventsOf(epoch),
      });
    } catch (thrown) {
      core.fail(asError(thrown));
      return;
    }
    this.#confirmation = new LeadershipConfirmation({
      self: core.self,
      epoch,
      clusterId: core.clusterId,
      voters: () => core.voters.latest,
      peers: core.peers,
      clock: core.clock,
      requestTimeoutMs: core.timeouts.requestMs,
      epochSeen: core.epochSeen,
    });
    const others = core.voters.latest.filter((voter) => voter.id !== core.self.id);
    this.#parts.elections.beginEpoch(epoch, others);
  }

  /** Starts to accept proposals. The whole log must be applied to the tree. */
  start(epoch: LeaderEpoch): void {
    const { logger, highWatermark } = this.#core;
    this.#leadership!.activate();
    logger.info('this member leads the metadata quorum', { epoch, highWatermark });
  }

  stop(): void {
    const { failure } = this.#core;
    const error = new QuorumError(
      failure === null ? 'interrupted' : 'storage',
      'this member no longer leads, so it is unknown whether the change was committed: read the state before you try again',
      { cause: failure ?? undefined },
    );
    const leadership = this.#leadership;
    this.#leadership = undefined;
    this.#confirmation = undefined;
    this.#parts.snapshots.forgetServed();
    leadership?.stop(error);
    // The voter with the most complete log is the best successor.
    if (leadership !== undefined)
      this.#parts.elections.rankSuccessors((voter) => leadership.progress.endOffsetOf(voter));
  }

  /** Returns undefined if this member does not lead. */
  describe(): QuorumDescription | undefined {
    const leadership = this.#leadership;
    if (leadership === undefined) return undefined;
    const { self, log, clock, voters, highWatermark } = this.#core;
    const nowMs = clock.wallTimeMs();
    const own: ReplicaDescription = {
      ...self,
      logEndOffset: log.logEndOffset,
      lastFetchTimestampMs: nowMs,
      lastCaughtUpTimestampMs: nowMs,
    };
    const { latest } = voters;
    return {
      leaderId: self.id,
      epoch: leadership.epoch,
      highWatermark,
      voters: latest.map((it) => (it.id === own.id ? own : leadership.progress.describe(it))),
      observers: leadership.progress.observers(latest),
    };
  }

  #eventsOf(epoch: LeaderEpoch): LeadershipEvents {
    const core = this.#core;
    const { applied, elections, sessionExpired } = this.#parts;
    return {
      epochStartCommitted: () => core.send({ type: 'epochStart.committed', epoch }),
      advanced: (highWatermark: Offset) => {
        core.highWatermark = highWatermark;
        core.observation.highWatermarkMoved(epoch, highWatermark, true);
      },
      applied,
      majorityLost: () => {
        core.logger.warn('no majority of the voters fetches from this leader: it resigns', {
          epoch,
        });
        core.send({ type: 'majority.lost', epoch });
      },
      notFetching: (voters) => elections.beginEpoch(epoch, voters),
      votersChanged: () => core.votersChanged(),
      removed: () => core.send({ type: 'resignation.requested' }),
      sessionExpired,
      failed: (error) => core.fail(error),
    };
  }
}
