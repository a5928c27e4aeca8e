/**
 * Handles the proposals that a member of the metadata quorum receives. A proposal asks to change the cluster's
 * metadata, or to open or close a client session (as in ZooKeeper). Only the leader accepts proposals. Any other member
 * rejects them and returns the leader's id.
 */
import { asError, invariant } from '../errors.ts';
import type { SessionEnd, SessionId } from '../tree/node.ts';
import type { ProposalOptions, SessionOp, TreeOp } from '../tree/operation.ts';
import type { Leadership } from './leadership.ts';
import type { MemberCore } from './member-core.ts';
import type { NotLeader, Proposal, SessionOpened } from './quorum-member.types.ts';

export class MemberProposals {
  readonly #core: MemberCore;
  readonly #leadership: () => Leadership | undefined;
  #isClosed = false;

  constructor(core: MemberCore, leadership: () => Leadership | undefined) {
    this.#core = core;
    this.#leadership = leadership;
  }

  submit(ops: readonly (TreeOp | SessionOp)[], options: ProposalOptions = {}): Promise<Proposal> {
    if (this.#isClosed) return Promise.resolve(this.notLeader());
    try {
      return (
        this.#leadership()?.propose(ops, options) ?? Promise.resolve<Proposal>(this.notLeader())
      );
    } catch (thrown) {
      this.#core.fail(asError(thrown));
      return Promise.reject(asError(thrown));
    }
  }

  shareBatches(propose: () => void): void {
    const leadership = this.#leadership();
    if (leadership?.isActive !== true) return propose();
    try {
      leadership.shareBatches(propose);
    } catch (thrown) {
      this.#core.fail(asError(thrown));
    }
  }

  async openSession(options: { timeoutMs: number; password?: Uint8Array }): Promise<SessionOpened> {
    const proposal = await this.submit([{ op: 'openSession', ...options }]);
    if (proposal.status !== 'committed') return proposal;
    const [result] = proposal.results;
    invariant(result?.op === 'openSession', 'the result of opening a session contains the session');
    return { status: 'committed', offset: proposal.offset, session: result.session };
  }

  endSession(sessionId: SessionId, end: SessionEnd): Promise<Proposal> {
    return this.submit([{ op: 'closeSession', sessionId, end }]);
  }

  /** Ends a session whose owner has been silent for the timeout. */
  expireSession(sessionId: SessionId): void {
    const { logger } = this.#core;
    logger.info('a session has expired', { sessionId });
    this.endSession(sessionId, 'expired').catch((error: unknown) => {
      logger.warn('the end of an expired session could not be stored', { sessionId, error });
    });
  }

  /** Answers all later proposals as if this member did not lead. */
  close(): void {
    this.#isClosed = true;
  }

  notLeader(): NotLeader {
    const { leaderId } = this.#core.election;
    return { status: 'notLeader', leaderId: leaderId === this.#core.self.id ? null : leaderId };
  }
}
