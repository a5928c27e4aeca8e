/**
 * Lets a member of the metadata quorum fetch the log from the leader. Both followers and observers do this. If the
 * member does not know the leader, it first asks the other members which of them leads.
 */
import type { LeaderEpoch, NodeId } from '@odradek/protocol';
import { asError } from '../errors.ts';
import { ELECTION_DELAY_FACTOR } from '../limits.ts';
import { truncationOffset } from './alignment.ts';
import { Fetcher, type FetcherEvents } from './fetcher.ts';
import type { FollowerLog } from './follower-log.ts';
import type { MemberCore } from './member-core.ts';
import { idsOf } from './voters.ts';

export class FollowerRole {
  readonly #core: MemberCore;
  readonly #log: FollowerLog;
  #fetcher: Fetcher | undefined;
  /** When fetching began or the leader last answered. */
  #lastResponseMs = -Infinity;

  constructor(core: MemberCore, log: FollowerLog) {
    this.#core = core;
    this.#log = log;
  }

  /** Whether the last fetch has failed. */
  get isFailing(): boolean {
    return this.#fetcher?.isFailing === true;
  }

  /** Time until the fetch timeout. 0 or less if the leader has been silent for longer. */
  get msUntilTimeout(): number {
    const { clock, timeouts } = this.#core;
    return this.#lastResponseMs + timeouts.fetchMs - clock.monotonicMs();
  }

  /** Fetches from the leader. Without a leader, asks all members in turn for one. */
  start(epoch: LeaderEpoch, leaderId: NodeId | null): void {
    const core = this.#core;
    const { nodeId, voters, random } = core.options;
    const fetcher = new Fetcher(
      {
        clusterId: core.clusterId,
        nodeId,
        directoryId: core.self.directoryId,
        peers: core.peers,
        clock: core.clock,
        random,
        logger: core.logger,
        requestTimeoutMs: core.timeouts.requestMs,
        logEnd: core.logEnd,
        flushed: () => this.#log.unflushed(),
        highWatermark: () => core.highWatermark,
        candidates: () =>
          [...new Set([...voters, ...idsOf(core.voters.latest)])].filter((id) => id !== nodeId),
        voters: () => idsOf(core.voters.latest),
        electionDelayMsMax: Math.ceil(core.timeouts.electionMs * ELECTION_DELAY_FACTOR),
        append: (records) => this.#log.append(records),
        events: this.#eventsIn(epoch),
      },
      epoch,
    );
    this.#fetcher = fetcher;
    this.#lastResponseMs = core.clock.monotonicMs();
    const fetching = leaderId === null ? fetcher.search() : this.#follow(fetcher, leaderId);
    fetching.catch((error: unknown) => core.fail(asError(error)));
  }

  stop(): void {
    this.#fetcher?.stop();
  }

  #eventsIn(epoch: LeaderEpoch): FetcherEvents {
    const core = this.#core;
    return {
      answered: () => {
        this.#lastResponseMs = core.clock.monotonicMs();
        // The state machine needs only the first response as an event. It checks for later ones when its timer fires.
        if (!core.actor.getSnapshot().context.hasHeardLeader)
          core.send({ type: 'fetch.succeeded', epoch });
      },
      committed: (highWatermark) => this.#log.committedTo(highWatermark),
      diverged: (end) =>
        core.send({ type: 'divergence.found', epoch, end: truncationOffset(core.log, end) }),
      snapshotRequired: (id) => core.send({ type: 'snapshot.required', epoch, id }),
      epochSeen: core.epochSeen,
      leaderResigned: () => core.leaderResigned(epoch),
      unreachable: () => core.send({ type: 'leader.lost', epoch }),
      leaderMissing: () => core.send({ type: 'leader.missing' }),
    };
  }

  async #follow(fetcher: Fetcher, leaderId: NodeId): Promise<void> {
    await this.#log.lastChange.catch(() => {});
    await fetcher.follow(leaderId);
  }
}
