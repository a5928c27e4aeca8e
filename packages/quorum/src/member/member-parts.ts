/**
 * A member of the metadata quorum consists of several objects, such as the leader role, the follower role and the
 * request handlers. This class creates these objects and connects them to each other.
 */
import { fromPromise } from 'xstate';
import { sharingStates } from '@odradek/ports';
import { asError, invariant } from '../errors.ts';
import { ELECTION_BACKOFF_FACTOR, SNAPSHOT_INTERVAL_BYTES } from '../limits.ts';
import type { SessionId } from '../tree/node.ts';
import { Applier } from './applier.ts';
import { ElectionRequests } from './election-requests.ts';
import { LeaderRole } from './leader-role.ts';
import type { MemberCore } from './member-core.ts';
import type { PeerParts } from './peer-parts.ts';
import { quorumMemberMachine } from './quorum-member.machine.ts';
import { QuorumStateWriter } from './quorum-state-writer.ts';
import type { SnapshotFiles } from './snapshot-files.ts';
import { Snapshotter } from './snapshotter.ts';
import { encodeVoters } from './voters-record.ts';

export interface MemberPartsOptions {
  readonly folder: string;
  readonly snapshots: SnapshotFiles;
  readonly sessionExpired: (id: SessionId) => void;
  /** Undefined for a lone member in a browser. */
  readonly PartsForPeers: typeof PeerParts | undefined;
}

export class MemberParts {
  readonly snapshotter: Snapshotter;
  readonly applier: Applier;
  readonly electionRequests: ElectionRequests;
  readonly leaderRole: LeaderRole;
  readonly quorumState: QuorumStateWriter;
  readonly #core: MemberCore;
  readonly #ofPeers: PeerParts | undefined;

  constructor(
    core: MemberCore,
    { folder, snapshots, sessionExpired, PartsForPeers }: MemberPartsOptions,
  ) {
    const { options, log, committed, logger } = core;
    this.#core = core;
    this.snapshotter = new Snapshotter({
      files: snapshots,
      log,
      committed,
      intervalBytes: options.snapshotIntervalBytes ?? SNAPSHOT_INTERVAL_BYTES,
      votersBefore: (nextOffset) => {
        const set = core.voters.before(nextOffset);
        return core.voters.isProvisional || set.length === 0
          ? new Uint8Array(0)
          : encodeVoters(set);
      },
      logger,
    });
    const applied = (): void => {
      core.waiters.changed();
      if (core.installing === undefined) this.snapshotter.ifDue();
    };
    this.applier = new Applier({
      log,
      committed,
      crc32c: options.crc32c,
      end: () => core.highWatermark,
      isWanted: () => core.installing === undefined && core.failure === null && core.isRunning,
      applied,
    });
    this.electionRequests = new ElectionRequests(core);
    this.leaderRole = new LeaderRole(core, {
      elections: this.electionRequests,
      snapshots,
      applied,
      sessionExpired,
    });
    this.quorumState = new QuorumStateWriter(core, folder, () => this.lastChangeOfLog);
    this.#ofPeers = PartsForPeers && new PartsForPeers(core, this, snapshots);
  }

  /** Throws for a lone member that has not loaded these parts. No other member can reach it. */
  get ofPeers(): PeerParts {
    invariant(this.#ofPeers !== undefined, 'a member without peers has no work for them');
    return this.#ofPeers;
  }

  /** The last change that the member has made to its log as a follower. */
  get lastChangeOfLog(): Promise<void> {
    return this.#ofPeers?.followerLog.lastChange ?? Promise.resolve();
  }

  /** Returns the state machine of the member's role, with the parts as its effects. */
  machine(): typeof quorumMemberMachine {
    const { timeouts, options } = this.#core;
    const { random } = options;
    const { electionRequests, leaderRole } = this;
    const followerRole = this.#ofPeers?.followerRole;
    return sharingStates(quorumMemberMachine).provide({
      delays: {
        electionTimeout: () => {
          const { electionMs } = timeouts;
          return electionMs + (random.uint32() % Math.ceil(electionMs));
        },
        electionBackoff: () =>
          random.uint32() % Math.ceil(timeouts.electionMs * ELECTION_BACKOFF_FACTOR),
        fetchTimeout: () => {
          const leftMs = followerRole?.msUntilTimeout ?? 0;
          return leftMs > 0 ? leftMs : timeouts.fetchMs;
        },
      },
      guards: { hasAnsweredMeanwhile: () => (followerRole?.msUntilTimeout ?? 0) > 0 },
      actions: {
        sendPreVoteRequests: (_, { epoch, peers }) =>
          electionRequests.requestPreVotes(epoch, peers),
        sendVoteRequests: (_, { epoch, peers }) => electionRequests.requestVotes(epoch, peers),
        sendEndQuorumEpoch: (_, { epoch, peers }) => electionRequests.endEpoch(epoch, peers),
        appendLeaderChange: (_, { epoch, granted }) => leaderRole.openEpoch(epoch, granted),
        startLeading: (_, { epoch }) => leaderRole.start(epoch),
        stopLeading: () => leaderRole.stop(),
        startFetching: (_, { epoch, leaderId }) => followerRole?.start(epoch, leaderId),
        stopFetching: () => followerRole?.stop(),
      },
      actors: {
        persistElection: fromPromise(({ input }) => this.quorumState.write(input)),
        replayCommitted: fromPromise(() => this.#replay()),
        truncateLog: fromPromise(({ input }) =>
          this.ofPeers.followerLog.truncate(input.epoch, input.end),
        ),
        installSnapshot: fromPromise(({ input }) => this.ofPeers.followerLog.install(input)),
      },
    });
  }

  async #replay(): Promise<void> {
    try {
      await this.applier.catchUp();
    } catch (thrown) {
      throw this.#core.recordFailure(asError(thrown));
    }
  }
}
