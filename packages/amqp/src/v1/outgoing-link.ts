/**
 * Implements an outgoing AMQP 1.0 link: a one-way channel on which the server sends messages to a client. The messages
 * come from a queue, a topic or a subscription to a topic.
 */
import { AmqpError, asAmqpError } from '../errors.ts';
import { changed } from '../message/message.ts';
import { ConsumerTimeout } from '../queues/consumer-timeout.ts';
import type { Delivery, Outcome, Position, Reader, Receiver, Source } from '../queues/delivery.ts';
import { drain } from '../queues/drain.ts';
import { STREAM_OFFSET } from '../queues/stream-offset.ts';
import type { Selector } from '../selector/selector.ts';
import { whileWanted } from '../values/pace.ts';
import { long, numberIn, tableIn, uint } from '../values/value.ts';
import type { Composite, Of } from './frames.ts';
import { idleLink } from './idle-link.ts';
import { LinkCredit } from './link-credit.ts';
import type { Link, SessionContext } from './link.ts';
import { writeMessage } from './write-message.ts';

export interface Origin {
  readonly source: Source;
  readonly selector: Selector | undefined;
  readonly selectorText: string;
  /** The outcome of messages that the client settles without one. */
  readonly defaultOutcome: Outcome;
  /** The queue's `x-consumer-timeout`. */
  readonly timeoutMs?: number | undefined;
  /** Called at the end of the link. */
  close?(isClosed: boolean): Promise<void>;
}

/** The value of snd-settle-mode with which a client asks for messages that need no acknowledgement. */
const SETTLED = 1;
const PARTITION = 'x-opt-partition';
/** The server cannot know whether the client has begun to process the messages that are unsettled at the end. */
export const FAILED: Composite = { type: 'modified', deliveryFailed: true };

export class OutgoingLink implements Link, Receiver {
  readonly transfer = idleLink.transfer;
  readonly selector: Selector | undefined;
  readonly selectorText: string;
  readonly keepsGroups = true;
  readonly priority: number;
  readonly #timeout: ConsumerTimeout | undefined;
  readonly #session: SessionContext;
  readonly #handle: number;
  readonly #origin: Origin;
  readonly #credit: LinkCredit;
  readonly #isSettled: boolean;
  readonly #messageBytesMax: number;
  /** 'waiting' means that the drain is over, but a message is still being sent. */
  #drain: 'none' | 'running' | 'waiting' = 'none';
  /** The message that is being encoded. It has used its credit already. */
  #encoding: Position | undefined;
  /** Its bytes, if other links have filled the session's window while it was encoded. */
  #encoded: Uint8Array | undefined;
  #isStopped = false;

  constructor(session: SessionContext, handle: number, attach: Of<'attach'>, origin: Origin) {
    this.#session = session;
    this.#handle = handle;
    this.#origin = origin;
    this.selector = origin.selector;
    this.selectorText = origin.selectorText;
    this.priority = numberIn(tableIn(attach.properties).get('rabbitmq:priority')) ?? 0;
    if (origin.timeoutMs !== undefined)
      this.#timeout = new ConsumerTimeout(session.peer.services.clock, origin.timeoutMs, (error) =>
        this.ended(error),
      );
    this.#credit = new LinkCredit(session, handle);
    this.#isSettled = numberIn(attach.sndSettleMode) === SETTLED;
    this.#messageBytesMax = numberIn(attach.maxMessageSize) || Infinity;
  }

  get reader(): Reader {
    return this.#session.peer;
  }

  get credit(): number {
    const isFree = !this.#isStopped && this.#encoding === undefined;
    return isFree && this.#session.transfers.canSend ? this.#credit.left : 0;
  }

  start(): void {
    this.#origin.source.attach(this);
  }

  flow(frame: Of<'flow'>): void {
    this.#credit.flow(frame);
    this.wake();
  }

  wake(): void {
    const { source } = this.#origin;
    const { peer, transfers } = this.#session;
    this.#sendEncoded();
    peer.outgoing.wake();
    source.wake(this);
    if (this.#isStopped || this.#drain === 'running') return;
    if (!this.#credit.isDraining) this.#drain = 'none';
    else if (this.#drain === 'none') {
      this.#drain = 'running';
      const hasCredit = (): boolean =>
        this.#credit.isDraining && this.#credit.left > 0 && !this.#isStopped;
      drain(source, this, hasCredit, peer.services.clock).then(
        () => {
          this.#drain = 'waiting';
          this.wake();
        },
        (error: unknown) => this.ended(asAmqpError(error)),
      );
    } else if (!transfers.isInMessage && this.#encoding === undefined) {
      this.#drain = 'none';
      this.#credit.finishDraining();
    }
  }

  deliver(delivery: Delivery): void {
    const { peer, transfers } = this.#session;
    const { source } = this.#origin;
    const { message, sizeBytes, failures, ticket } = delivery;
    const fields =
      failures === 0
        ? message.fields
        : changed(message.fields, { 'delivery-count': uint(failures) });
    const position = {
      [STREAM_OFFSET]: long(ticket.offset),
      [PARTITION]: long(ticket.partition),
    };
    const annotations = source.isQueue
      ? message.annotations
      : changed(message.annotations, position);
    const isWanted = (): boolean => this.#encoding === ticket;
    this.#encoding = ticket;
    this.#credit.use();
    const sending = peer.outgoing.convert({
      sizeBytes,
      mayBegin: () => !isWanted() || transfers.canSend,
      begin: () => whileWanted(isWanted, writeMessage({ ...message, fields, annotations })),
      use: (bytes) => {
        // After the end of the socket, `stop` gives the message back.
        if (bytes === undefined || !isWanted() || peer.socket.isEnded) return;
        if (transfers.hasRoom) return this.#send(ticket, bytes);
        this.#encoded = bytes;
        peer.incomplete.count(bytes.length);
        transfers.checkMemory();
      },
    });
    if (sending === undefined) return;
    this.#credit.holdEcho();
    sending.then(
      () => this.wake(),
      (error: unknown) => this.ended(asAmqpError(error)),
    );
  }

  ended(error: AmqpError): void {
    this.#session.detach(this.#handle, error);
  }

  async stop(isClosed: boolean): Promise<void> {
    const { source } = this.#origin;
    const unsent = this.#encoding;
    this.#isStopped = true;
    this.#encoding = undefined;
    this.#takeEncoded();
    this.#session.peer.outgoing.wake();
    source.detach(this);
    this.#session.transfers.abandon(this.#handle, FAILED);
    if (unsent !== undefined) source.settle(unsent, 'released');
    await this.#origin.close?.(isClosed);
  }

  #takeEncoded(): Uint8Array | undefined {
    const bytes = this.#encoded;
    this.#encoded = undefined;
    this.#session.peer.incomplete.give(bytes?.length ?? 0);
    return bytes;
  }

  #sendEncoded(): void {
    const { peer, transfers } = this.#session;
    const bytes = transfers.hasRoom && !peer.socket.isEnded ? this.#takeEncoded() : undefined;
    if (bytes !== undefined) this.#send(this.#encoding!, bytes);
  }

  #send(ticket: Position, bytes: Uint8Array): void {
    const { transfers } = this.#session;
    const { source, defaultOutcome } = this.#origin;
    this.#encoding = undefined;
    if (bytes.length > this.#messageBytesMax) {
      const text = `a message has ${bytes.length} bytes, more than the max-message-size of the link`;
      this.#isStopped = true;
      // The source must not change during this call.
      return void Promise.resolve().then(() => {
        source.settle(ticket, 'released');
        this.ended(new AmqpError('too-large', text));
      });
    }
    if (this.#isSettled) {
      transfers.send(this.#handle, bytes);
      source.settle(ticket, 'accepted');
    } else {
      this.#timeout?.delivered(ticket);
      transfers.send(this.#handle, bytes, (state, transaction) => {
        this.#timeout?.settled(ticket);
        const outcome = state === undefined ? defaultOutcome : outcomeOf(state);
        if (transaction === undefined) source.settle(ticket, outcome);
        else transaction.settle(source, ticket, outcome);
      });
    }
    this.#credit.releaseEcho();
  }
}

/** JMS clients mark a message that they give up as 'undeliverable-here'. As in RabbitMQ, this rejects it. */
export function outcomeOf(outcome: Composite | undefined): Outcome {
  if (outcome?.type === 'accepted' || outcome?.type === 'rejected') return outcome.type;
  if (outcome?.type !== 'modified') return 'released';
  if (outcome.undeliverableHere === true) return 'rejected';
  return outcome.deliveryFailed === true ? 'failed' : 'released';
}
