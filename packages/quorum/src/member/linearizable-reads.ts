/**
 * Makes reads of the metadata linearizable: a read on any quorum member sees every change that was committed before the
 * read began. The member asks for the leader's high watermark (Raft's read index), and reads only after it has applied
 * the metadata log up to that offset. Before the leader answers, it confirms with a majority of the voters that it is
 * still the leader.
 */
import { ErrorCode, offset, type Offset } from '@odradek/protocol';
import { QuorumError } from '../errors.ts';
import { RETRY_BACKOFF_MS } from '../limits.ts';
import { fetchedPartitionOf, probeOf } from './fetch-messages.ts';
import type { LeaderRole } from './leader-role.ts';
import type { MemberCore } from './member-core.ts';
import { sleep, withTimeout } from './waiting.ts';

export class LinearizableReads {
  readonly #core: MemberCore;
  readonly #leaderRole: LeaderRole;

  constructor(core: MemberCore, leaderRole: LeaderRole) {
    this.#core = core;
    this.#leaderRole = leaderRole;
  }

  /** Resolves when there is a leader and this member has everything that was committed when the leader was found. */
  async ready(): Promise<void> {
    const { clock, waiters, stopReason } = this.#core;
    for (;;) {
      const error = stopReason();
      if (error !== undefined) throw error;
      await waiters.until(() => this.#canRead, stopReason);
      if (this.#leaderRole.leadership?.isActive === true) return;
      try {
        await this.sync();
        return;
      } catch {
        // The leader is not ready yet, or does not lead any more.
        await sleep(clock, RETRY_BACKOFF_MS);
      }
    }
  }

  /** Whether there is a leader that can be asked for the read index. If this member leads, it must be active. */
  get #canRead(): boolean {
    const { election, self } = this.#core;
    if (election.leaderId === self.id) return this.#leaderRole.leadership?.isActive === true;
    return election.leaderId !== null;
  }

  async sync(): Promise<Offset> {
    const readIndex = await this.#readIndex();
    await this.reach(readIndex);
    return readIndex;
  }

  async reach(readIndex: number): Promise<void> {
    const { clock, committed, waiters, stopReason, timeouts } = this.#core;
    if (committed.nextOffset >= readIndex) return;
    const timeoutMs = timeouts.requestMs;
    let hasTimedOut = false;
    const applied = waiters.until(
      () => hasTimedOut || committed.nextOffset >= readIndex,
      stopReason,
    );
    await withTimeout(clock, applied, timeoutMs).catch((cause: unknown) => {
      // Ends the wait. Otherwise waiters would accumulate while nothing is applied.
      hasTimedOut = true;
      waiters.changed();
      throw unconfirmed('this member has not received the committed changes in time', cause);
    });
  }

  /** Returns the high watermark of the leader, after a majority has confirmed that it still leads. */
  async #readIndex(): Promise<Offset> {
    const { clock, self, election, peers, timeouts, clusterId } = this.#core;
    const { leadership } = this.#leaderRole;
    if (leadership?.isActive === true) {
      const readIndex = this.#core.highWatermark;
      const answered = this.#core.observation.readIndexTaken(leadership.epoch, readIndex);
      const isConfirmed = await this.#leaderRole.confirm();
      if (isConfirmed && this.#leaderRole.leadership === leadership) {
        answered();
        return readIndex;
      }
      throw unconfirmed('this member does not lead any more');
    }
    const { leaderId } = election;
    if (leaderId === null || leaderId === self.id)
      throw unconfirmed('the metadata quorum has no known leader');
    const response = await withTimeout(
      clock,
      peers.fetch(leaderId, probeOf(clusterId())),
      timeouts.requestMs,
    ).catch((cause: unknown) => {
      throw unconfirmed(`the leader, node ${leaderId}, does not answer`, cause);
    });
    const partition = fetchedPartitionOf(response);
    if (partition?.errorCode !== ErrorCode.NONE)
      throw unconfirmed(`node ${leaderId} does not lead any more, or is not ready yet`);
    return offset(partition.highWatermark);
  }
}

const unconfirmed = (reason: string, cause?: unknown): QuorumError =>
  new QuorumError('unconfirmed', `${reason}: try again`, { cause });
