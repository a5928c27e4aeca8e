/**
 * A `ClientSession` serves the requests that a ZooKeeper client sends over one connection. The ZooKeeper session itself
 * can outlive the connection: when the client reconnects and resumes the session, a new `ClientSession` takes over.
 */
import type { Reader } from '@odradek/protocol';
import type { Session } from '@odradek/quorum';
import { mayRead, type Caller } from '../access/caller.ts';
import { callOf, CallKind, REJECTED, type Answer } from '../leader/calls.ts';
import { PENDING_EVENTS_MAX } from '../limits.ts';
import { OpCode } from '../wire/codes.ts';
import type { Client } from './local-request.ts';
import { answerLocally } from './local-requests.ts';
import type { Output } from './output.ts';
import { RequestQueue, type RequestHandlers } from './request-queue.ts';
import type { ServerParts } from './server-parts.ts';
import { SessionLease } from './session-lease.ts';
import type { WatchEvent } from './watches.ts';

export interface SessionConnection {
  readonly connectionId: number;
  readonly output: Output;
  readonly remoteAddress: string;
  close(reason: string): void;
  fail(error: unknown): void;
  /** Called after a response, because the server may be able to read further requests now. */
  answered(): void;
}

export class ClientSession implements Client, RequestHandlers {
  readonly sessionId: number;
  readonly timeoutMs: number;
  readonly queue: RequestQueue;
  readonly lease: SessionLease;
  caller: Caller;
  readonly #connection: SessionConnection;
  readonly #parts: ServerParts;
  /** The events from `#eventAt` on are not encoded yet. No response may overtake them. */
  #events: WatchEvent[] = [];
  #eventAt = 0;
  #nextSequence = 0;
  #isClosing = false;
  #isStopped = false;
  #endReason: string | undefined;

  constructor(
    { id: sessionId, timeoutMs }: Session,
    connectedAtMs: number,
    caller: Caller,
    connection: SessionConnection,
    parts: ServerParts,
  ) {
    this.sessionId = sessionId;
    this.timeoutMs = timeoutMs;
    this.caller = caller;
    this.#connection = connection;
    this.#parts = parts;
    parts.sessions.get(sessionId)?.ended('the session has a new connection');
    parts.sessions.set(sessionId, this);
    this.queue = new RequestQueue(this, parts.outstanding, parts.copies, parts.work);
    this.lease = new SessionLease({
      sessionId,
      connectionId: connection.connectionId,
      timeoutMs,
      connectedAtMs,
      link: parts.renewalLink,
      clock: parts.clock,
      onRenewed: () => this.queue.advance(),
      onLost: () => this.ended('the session has ended, or another connection has it'),
      onTimeout: () => connection.close(`the session was not renewed for ${timeoutMs} ms`),
    });
  }

  /** A client that closes its session still gets the responses to its requests. */
  ended(reason: string): void {
    if (!this.#isClosing) this.#connection.close(reason);
  }

  stop(): void {
    const { sessions, watches } = this.#parts;
    this.#isStopped = true;
    if (sessions.get(this.sessionId) === this) sessions.delete(this.sessionId);
    this.queue.clear();
    this.#events = [];
    this.lease.stop();
    watches.removeAll(this);
  }

  endAfterResponse(reason: string): void {
    this.#endReason = reason;
  }

  get isEnding(): boolean {
    return this.#isStopped || this.#endReason !== undefined;
  }

  refuse(reason: string): void {
    this.#warn(reason);
    this.endAfterResponse(reason);
  }

  evict(reason: string): void {
    this.#warn(reason);
    this.#connection.close(reason);
  }

  failed(error: unknown): void {
    this.#connection.fail(error);
  }

  /** One write can cause thousands of events for each of many clients. So they are encoded in the client's turns. */
  notify(event: WatchEvent): void {
    if (this.#isStopped) return;
    const count = this.#events.push(event);
    if (count > PENDING_EVENTS_MAX)
      this.evict('its watches have more events than the server can send');
    else if (count === 1) this.#parts.work.run(this.#sendNextEvent);
  }

  readonly #sendNextEvent = (): boolean => {
    const event = this.#events[this.#eventAt++];
    if (event !== undefined) this.sendEvent(event);
    if (this.#eventAt < this.#events.length) return true;
    this.#events = [];
    this.#eventAt = 0;
    if (this.queue.length > 0) void Promise.resolve().then(() => this.queue.advance());
    return false;
  };

  sendEvent({ type, path, node, zxid }: WatchEvent): void {
    const { output } = this.#connection;
    const { caller } = this;
    const isVisible =
      node === undefined
        ? this.#parts.mayAccess(caller, 'read', path)
        : mayRead(caller, path, node, this.#parts);
    if (this.#isStopped || !isVisible) return;
    if (output.isOverLimit) this.evict('the client does not read its watch events');
    else output.event(type, path, zxid);
  }

  mayRespond(): boolean {
    if (this.#isStopped || this.#connection.output.isBlocked || this.#events.length > 0)
      return false;
    return this.#isClosing || this.lease.mayRespond(this.#parts.clock.monotonicMs());
  }

  answerLocally(xid: number, opCode: number, body: Reader): void {
    answerLocally(xid, opCode, body, this.#connection.output, this, this.#parts);
  }

  forward(opCode: number, bytes: Uint8Array, onAnswer: (answer: Answer) => void): void {
    if (opCode === OpCode.closeSession) this.#isClosing = true;
    const { sessionId, caller } = this;
    const { connectionId } = this.#connection;
    const sequence = this.#nextSequence++;
    const call = callOf(CallKind.request, { sessionId, connectionId, sequence, caller, bytes });
    this.#parts.writeLink.call(call, (answer) => {
      // Clients understand a lost connection as "the outcome is unknown". The protocol has no other way to say it.
      if (answer === undefined || answer.code === REJECTED)
        this.#connection.close('the leader has not confirmed a write');
      else onAnswer(answer);
    });
  }

  respond(xid: number, opCode: number, { code, bytes }: Answer): void {
    const { output } = this.#connection;
    const start = output.beginResponse(xid);
    output.writer.raw(bytes);
    output.endResponse(start, code);
    if (opCode === OpCode.closeSession) this.endAfterResponse('the client has closed its session');
  }

  answered(receivedAtMs: number): void {
    const { traffic, clock } = this.#parts;
    traffic.answered(clock.monotonicMs() - receivedAtMs);
    if (this.#endReason !== undefined) this.#connection.close(this.#endReason);
    else if (this.#connection.output.isOverLimit)
      this.evict('the client does not read its responses');
    else this.#connection.answered();
  }

  #warn(reason: string): void {
    const { remoteAddress } = this.#connection;
    if (!this.isEnding) this.#parts.logger.warn(`connection closed: ${reason}`, { remoteAddress });
  }
}
