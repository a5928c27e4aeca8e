/** The parts of a member that only other members give work to: it follows their log and answers their requests. */
import type { Applier } from './applier.ts';
import { QuorumBootstrap } from './bootstrap.ts';
import { ElectionHandler } from './election-handler.ts';
import { FetchHandler } from './fetch-handler.ts';
import { FollowerLog } from './follower-log.ts';
import { FollowerRole } from './follower-role.ts';
import type { LeaderRole } from './leader-role.ts';
import type { MemberCore } from './member-core.ts';
import type { QuorumStateWriter } from './quorum-state-writer.ts';
import type { SnapshotFiles } from './snapshot-files.ts';
import type { Snapshotter } from './snapshotter.ts';

/** The parts that every member has. */
export interface OwnParts {
  readonly applier: Applier;
  readonly snapshotter: Snapshotter;
  readonly leaderRole: LeaderRole;
  readonly quorumState: QuorumStateWriter;
}

export class PeerParts {
  readonly followerLog: FollowerLog;
  readonly followerRole: FollowerRole;
  readonly electionHandler: ElectionHandler;
  readonly fetchHandler: FetchHandler;
  readonly #core: MemberCore;
  readonly #own: OwnParts;

  constructor(core: MemberCore, own: OwnParts, snapshots: SnapshotFiles) {
    const { applier, snapshotter, leaderRole, quorumState } = own;
    this.#core = core;
    this.#own = own;
    this.followerLog = new FollowerLog(core, {
      applier,
      snapshots,
      snapshotter,
      isLeading: () => leaderRole.leadership !== undefined,
    });
    this.followerRole = new FollowerRole(core, this.followerLog);
    this.electionHandler = new ElectionHandler(core, {
      persisted: () => quorumState.written,
      hasActiveLeader: () => this.#hasActiveLeader(),
    });
    this.fetchHandler = new FetchHandler(core, {
      leaderRole,
      snapshots,
      replicaFetched: new QuorumBootstrap(core).replicaFetched,
    });
  }

  /** Whether this member leads, or its leader answers its fetches. */
  #hasActiveLeader(): boolean {
    if (this.#own.leaderRole.leadership !== undefined) return true;
    const state = this.#core.actor.getSnapshot();
    const hasHeard = state.hasTag('follows') && state.context.hasHeardLeader;
    return hasHeard && !this.followerRole.isFailing;
  }
}
