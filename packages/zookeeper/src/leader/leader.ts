/**
 * Odradek's brokers can act as ZooKeeper servers. This file implements the ZooKeeper leader, which runs on the broker
 * that leads the metadata quorum. Brokers forward operations such as writes and session renewals to the leader, which
 * executes them. A forwarded operation is a "call" (calls.ts).
 */
import { MalformedFrame, utf8Decode } from '@odradek/protocol';
import { QuorumError, type Proposal, type SessionId, type TreeChange } from '@odradek/quorum';
import type { ZooKeeperOptions } from '../options.ts';
import type { Quotas } from '../quotas.ts';
import { Code, OpCode } from '../wire/codes.ts';
import { juteReader } from '../wire/jute.ts';
import { answerOf, CallKind, REJECTED, type Call, type LeaderResponse } from './calls.ts';
import { createSystemNodes, registerServer } from './system-nodes.ts';
import { Writes, type Executed } from './writes.ts';

interface Owner {
  readonly connectionId: number;
  nextSequence: number;
}

const uncommitted = (code: number, bytes?: Uint8Array): Executed => ({
  answer: answerOf(code, bytes),
  isCommitted: false,
});

export class Leader {
  readonly #options: ZooKeeperOptions;
  readonly #writes: Writes;
  /**
   * The connection that owns each session, by session id. Writes from any other connection are rejected, so a delayed
   * write from a client's old connection cannot take effect after the writes from its new one.
   */
  readonly #owners = new Map<number, Owner>();

  constructor(options: ZooKeeperOptions, quotas: Quotas) {
    this.#options = options;
    this.#writes = new Writes(options, quotas);
  }

  /**
   * A new leader does not know which connections own the sessions, so all clients have to reconnect, as with Apache
   * ZooKeeper.
   */
  leaderChanged(): void {
    this.#owners.clear();
  }

  apply(changes: readonly TreeChange[]): void {
    for (const change of changes)
      if (change.kind === 'sessionClosed') this.#owners.delete(change.session.id);
  }

  /** Rejects if this node does not lead, or loses the leadership before all calls are answered. */
  async execute(calls: readonly Call[]): Promise<LeaderResponse> {
    const { quorum } = this.#options;
    if (!quorum.acceptsProposals) throw notLeading();
    const { epoch } = quorum.snapshot;
    const executed = await Promise.all(this.#begin(calls));
    // An answer such as "the node exists" or "the session is alive" could be outdated if another node leads by now.
    if (executed.some((it) => !it.isCommitted)) {
      await quorum.sync();
      if (!quorum.acceptsProposals || quorum.snapshot.epoch !== epoch) throw notLeading();
    }
    return { nextOffset: quorum.appliedOffset, answers: executed.map((it) => it.answer) };
  }

  /** If the quorum drops a write because of its load, no later write of the same connection may take effect. */
  #begin(calls: readonly Call[]): readonly Promise<Executed>[] {
    const { quorum } = this.#options;
    const { overloadCount } = quorum;
    const executing: Promise<Executed>[] = [];
    const isOverloaded = (): boolean => quorum.overloadCount !== overloadCount;
    quorum.shareBatches(() => {
      for (const call of calls)
        executing.push(
          isOverloaded() ? Promise.resolve(uncommitted(REJECTED)) : this.#execute(call),
        );
    });
    if (isOverloaded())
      for (const { sessionId, connectionId } of calls)
        if (this.#owners.get(sessionId)?.connectionId === connectionId)
          this.#owners.delete(sessionId);
    return executing;
  }

  async #execute(call: Call): Promise<Executed> {
    const { quorum } = this.#options;
    if (call.kind === CallKind.connect) return this.#connect(call);
    if (call.kind === CallKind.register) {
      await registerServer(utf8Decode(call.bytes), this.#options);
      return uncommitted(Code.ok);
    }
    const owner = this.#owners.get(call.sessionId);
    if (owner?.connectionId !== call.connectionId) return uncommitted(REJECTED);
    if (call.kind === CallKind.renew)
      return uncommitted(quorum.touchSession(call.sessionId as SessionId) ? Code.ok : REJECTED);
    if (call.sequence !== owner.nextSequence) return uncommitted(REJECTED);
    owner.nextSequence += 1;
    try {
      return await this.#request(call);
    } catch (error) {
      if (error instanceof MalformedFrame) return uncommitted(Code.marshallingError);
      throw error;
    }
  }

  #request({ bytes, caller, sessionId }: Call): Executed | Promise<Executed> {
    const reader = juteReader(bytes);
    const opCode = reader.int32();
    // The response to a sync repeats the path of the request. `execute` confirms the leadership.
    if (opCode === OpCode.sync) return uncommitted(Code.ok, reader.raw(reader.bytesLeft));
    if (opCode !== OpCode.closeSession)
      return this.#writes.execute(opCode, reader, sessionId as SessionId, caller);
    return this.#options.quorum.closeSession(sessionId as SessionId).then((it) => outcomeOf(it, 0));
  }

  async #connect({ sessionId, connectionId, timeoutMs, bytes }: Call): Promise<Executed> {
    const { quorum, logger } = this.#options;
    if (sessionId === 0) {
      await createSystemNodes(quorum);
      const opened = await quorum.openSession({ timeoutMs, password: bytes.slice() });
      if (opened.status === 'refused')
        logger.warn(`a session was refused: ${opened.error.message}`);
      if (opened.status !== 'committed') return uncommitted(REJECTED);
      this.#owners.set(opened.session.id, { connectionId, nextSequence: 0 });
      return { answer: { ...answerOf(Code.ok), sessionId: opened.session.id }, isCommitted: true };
    }
    const id = sessionId as SessionId;
    if (!isSamePassword(quorum.tree.session(id)?.password, bytes))
      return uncommitted(Code.sessionExpired);
    this.#owners.set(id, { connectionId, nextSequence: 0 });
    // This empty write renews the session. It is committed after all writes of the session's former connection.
    return outcomeOf(await quorum.propose([], { sessionId: id }), id);
  }
}

const notLeading = (): QuorumError =>
  new QuorumError('unconfirmed', 'this node does not lead the metadata quorum');

function outcomeOf(proposal: Proposal, sessionId: number): Executed {
  if (proposal.status === 'committed')
    return { answer: { ...answerOf(Code.ok), sessionId }, isCommitted: true };
  const hasEnded = proposal.status === 'refused' && proposal.error.code === 'sessionExpired';
  return uncommitted(hasEnded ? Code.sessionExpired : REJECTED);
}

/** The duration of the comparison does not depend on the position of the first wrong byte. */
const isSamePassword = (stored: Uint8Array | undefined, given: Uint8Array): boolean =>
  stored?.length === given.length &&
  stored.reduce((difference, byte, index) => difference | (byte ^ given[index]!), 0) === 0;
