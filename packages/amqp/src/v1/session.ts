/**
 * Implements an AMQP 1.0 session, which groups links. A link carries messages in one direction, from a sender to a
 * receiver. The session handles incoming frames in order, and attaches and detaches its links.
 */
import { Commands } from '../connection/commands.ts';
import type { Peer } from '../connection/peer.ts';
import { AmqpError, asAmqpError } from '../errors.ts';
import { LINKS_MAX } from '../limits.ts';
import { numberIn, uint, ushort, type Value } from '../values/value.ts';
import { attachIncoming } from './attach-incoming.ts';
import { attachOutgoing } from './attach-outgoing.ts';
import { Dispositions } from './dispositions.ts';
import { composite, errorOf, required, writeFrame } from './frames.ts';
import type { Composite, Fields, Frame, Of } from './frames.ts';
import { RECEIVER, SENDER, type ConnectionFacts, type Link, type SessionContext } from './link.ts';
import { Management } from './management.ts';
import { FAILED } from './outgoing-link.ts';
import { Transfers } from './transfers.ts';

/** The credit of links and the backpressure of the connection limit the client. So the session's window is wide. */
const WINDOW = 2 ** 30;

export class Session implements SessionContext {
  readonly peer: Peer;
  readonly facts: ConnectionFacts;
  readonly transfers: Transfers;
  readonly #management: Management;
  readonly #channel: number;
  readonly #commands: Commands;
  readonly #dispositions = new Dispositions((body) => this.send(body));
  /** By handle. The server uses the client's handles. Null stands for a link that the server has detached. */
  readonly #links = new Map<number, Link | null>();
  /** By handle: the functions that end the counting of the link's memory. */
  readonly #counted = new Map<number, (() => void)[]>();
  #nextIncomingId: number;
  #isSilent = false;

  constructor(peer: Peer, facts: ConnectionFacts, channel: number, begin: Of<'begin'>) {
    this.peer = peer;
    this.facts = facts;
    this.#channel = channel;
    this.#commands = new Commands(peer.socket, peer.services.work, (error) =>
      peer.fail(asAmqpError(error)),
    );
    const window = required(begin.incomingWindow, 'incoming-window');
    this.transfers = new Transfers(peer, channel, facts.frameBytesMax, window, () =>
      this.sendFlow({ echo: true }),
    );
    this.#management = new Management(peer);
    this.#nextIncomingId = required(begin.nextOutgoingId, 'next-outgoing-id');
    this.send(
      composite('begin', {
        remoteChannel: ushort(channel),
        nextOutgoingId: uint(0),
        incomingWindow: uint(WINDOW),
        outgoingWindow: uint(WINDOW),
        handleMax: uint(LINKS_MAX - 1),
      }),
    );
  }

  receive(frame: Frame, body: Composite): void {
    if (body.type === 'transfer') this.#commands.run(this.peer.services.definitions.barrier(), 0);
    this.#commands.run(
      () => (this.#isSilent ? undefined : this.#handle(body, frame)),
      frame.memoryBytes,
    );
  }

  send(body: Value): void {
    if (!this.#isSilent) writeFrame(this.peer.socket.output, this.#channel, body);
  }

  sendFlow(fields: Fields<'flow'> = {}): void {
    this.send(
      composite('flow', {
        nextIncomingId: uint(this.#nextIncomingId),
        incomingWindow: uint(WINDOW),
        nextOutgoingId: uint(this.transfers.nextOutgoingId),
        outgoingWindow: uint(WINDOW),
        ...fields,
      }),
    );
  }

  settleIncoming(deliveryId: number, outcome: Value): void {
    this.#dispositions.add(deliveryId, outcome);
  }

  keep(handle: number, bytes: number): void {
    const counted = this.#counted.get(handle);
    if (counted === undefined) return;
    this.peer.state.take(bytes);
    counted.push(() => this.peer.state.give(bytes));
  }

  detach(handle: number, error: AmqpError): void {
    const link = this.#links.get(handle);
    if (link === null || link === undefined) return;
    this.#links.set(handle, null);
    this.#dispositions.flush();
    this.#sendDetach(handle, true, error);
    void link.stop(false);
  }

  wake(): void {
    for (const link of this.#links.values()) link?.wake();
  }

  /** From now on the session sends nothing. Its unsettled messages go back to their queues. */
  silence(): void {
    this.#isSilent = true;
    void this.#stopLinks();
  }

  /** Runs the frames that have arrived, and then ends all links. `isOrderly` if the client has asked for the end. */
  async release(isOrderly: boolean): Promise<void> {
    await this.#commands.idle();
    if (isOrderly) this.#releasePrefetched(undefined);
    await this.#stopLinks();
  }

  async end(): Promise<void> {
    await this.release(true);
    this.#dispositions.flush();
    this.send(composite('end'));
    this.#isSilent = true;
  }

  async #stopLinks(): Promise<void> {
    const links = [...this.#links];
    for (const [handle] of links) this.#forget(handle);
    // Otherwise each link would search all unsettled messages for its own.
    this.transfers.abandon(undefined, FAILED);
    await Promise.all(links.map(([, link]) => link?.stop(false)));
  }

  #releasePrefetched(handle: number | undefined): void {
    if (this.facts.settlesSeen) this.transfers.abandon(handle, { type: 'released' });
  }

  #forget(handle: number): void {
    for (const uncount of this.#counted.get(handle) ?? []) uncount();
    this.#counted.delete(handle);
    this.#links.delete(handle);
  }

  #handle(body: Composite, { payload, sizeBytes }: Frame): void | Promise<void> {
    const { transactions } = this.facts;
    switch (body.type) {
      case 'transfer': {
        this.#nextIncomingId = (this.#nextIncomingId + 1) >>> 0;
        const link = this.#linkOf(body.handle);
        if (link !== null) return link.transfer(body, payload);
        return transactions
          .of(body.state)
          ?.fail(new AmqpError('precondition-failed', 'a message was sent on a closed link'));
      }
      case 'disposition':
        if (body.role !== RECEIVER || !this.transfers.dispose(body, transactions.of(body.state)))
          return;
        return this.send(composite('disposition', { ...body, role: SENDER, settled: true }));
      case 'flow': {
        const wasBlocked = !this.transfers.canSend;
        this.transfers.flow(body);
        if (body.handle !== undefined) this.#linkOf(body.handle)?.flow(body);
        else if (body.echo === true) this.sendFlow();
        return wasBlocked ? this.wake() : undefined;
      }
      case 'attach':
        return this.#attach(body, sizeBytes);
      case 'detach':
        return this.#detached(body);
      default:
        throw new AmqpError('not-allowed', `${body.type} is not allowed within a session`);
    }
  }

  #linkOf(handle: Value | undefined): Link | null {
    const link = this.#links.get(required(handle, 'handle'));
    if (link !== undefined) return link;
    throw new AmqpError('not-allowed', `no link has the handle ${numberIn(handle)}`);
  }

  async #attach(frame: Of<'attach'>, sizeBytes: number): Promise<void> {
    const handle = required(frame.handle, 'handle');
    if (this.#links.has(handle))
      throw new AmqpError('not-allowed', `the handle ${handle} is in use`);
    // A link keeps names from the frame. A character needs up to two bytes.
    this.#counted.set(handle, [this.peer.addLink(2 * sizeBytes)]);
    this.#links.set(handle, null);
    const isOutgoing = frame.role === RECEIVER;
    // The answer has no unsettled messages. So a client that resumes a link knows that the server has kept nothing.
    const answer = (fields: Fields<'attach'>): void =>
      this.send(
        composite('attach', {
          name: frame.name,
          handle: frame.handle,
          role: isOutgoing ? SENDER : RECEIVER,
          sndSettleMode: frame.sndSettleMode,
          initialDeliveryCount: isOutgoing ? uint(0) : undefined,
          ...fields,
        }),
      );
    try {
      const attach = isOutgoing ? attachOutgoing : attachIncoming;
      const attached = await attach(this, handle, frame, this.#management);
      if (this.#isSilent) return await attached.link.stop(false);
      this.#links.set(handle, attached.link);
      answer(attached.answer);
      attached.link.start();
    } catch (error) {
      // The standard refuses a link with an attach that lacks the server's end, and then a detach.
      answer(isOutgoing ? { target: frame.target } : { source: frame.source });
      this.#sendDetach(handle, true, asAmqpError(error));
    }
  }

  async #detached(frame: Of<'detach'>): Promise<void> {
    const link = this.#linkOf(frame.handle);
    const handle = required(frame.handle, 'handle');
    const isClosed = frame.closed === true;
    this.#forget(handle);
    if (link === null) return;
    this.#releasePrefetched(handle);
    const error = await link.stop(isClosed).then(() => undefined, asAmqpError);
    this.#dispositions.flush();
    this.#sendDetach(handle, isClosed, error);
    this.wake();
  }

  #sendDetach(handle: number, closed: boolean, error: AmqpError | undefined): void {
    if (error !== undefined) this.peer.logger.info(`link closed: ${error.message}`);
    this.send(
      composite('detach', { handle: uint(handle), closed, error: error && errorOf(error) }),
    );
  }
}
