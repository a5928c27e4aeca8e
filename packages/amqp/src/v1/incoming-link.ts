/**
 * An AMQP 1.0 link on which the client sends messages. This class assembles each message from its frames. The class
 * also grants link credit, which allows the client to send more messages.
 */
import { Assembly } from '../connection/assembly.ts';
import { AmqpError, asAmqpError } from '../errors.ts';
import { MESSAGE_BYTES_MAX } from '../limits.ts';
import type { Decoded } from '../message/message.ts';
import { numberIn, uint } from '../values/value.ts';
import type { Destination, Routed, Transaction } from './destination.ts';
import { ACCEPTED, RELEASED } from './dispositions.ts';
import { composite, errorOf, required, type Of } from './frames.ts';
import type { Link, SessionContext } from './link.ts';
import { readMessage } from './read-message.ts';

interface Incomplete {
  readonly deliveryId: number;
  readonly isResumed: boolean;
  readonly format: number;
  isSettled: boolean;
  transaction?: Transaction | undefined;
}

/** How many messages a client may send before the first of them is stored. */
const CREDIT = 1_000;

export class IncomingLink implements Link {
  readonly #session: SessionContext;
  readonly #handle: number;
  readonly #destination: Destination;
  readonly #frames: Assembly;
  #deliveryCount: number;
  #credit = 0;
  #storingCount = 0;
  #whenStored: (() => void) | undefined;
  #incomplete: Incomplete | undefined;
  #isStopped = false;

  constructor(
    session: SessionContext,
    handle: number,
    attach: Of<'attach'>,
    destination: Destination,
  ) {
    this.#session = session;
    this.#handle = handle;
    this.#destination = destination;
    this.#frames = new Assembly(session.peer.incomplete);
    this.#deliveryCount = numberIn(attach.initialDeliveryCount) ?? 0;
  }

  start(): void {
    this.#giveCredit();
  }

  flow({ deliveryCount, echo }: Of<'flow'>): void {
    // A sender can use up its credit without messages.
    const count = numberIn(deliveryCount) ?? this.#deliveryCount;
    this.#credit -= Math.max(0, (count - this.#deliveryCount) | 0);
    this.#deliveryCount = count;
    if (echo === true || this.#credit < CREDIT / 2) this.#giveCredit();
  }

  transfer(frame: Of<'transfer'>, payload: Uint8Array): void | Promise<void> {
    const incomplete = (this.#incomplete ??= this.#begin(frame));
    incomplete.isSettled ||= frame.settled === true;
    incomplete.transaction ??= this.#session.facts.transactions.of(frame.state);
    const { transaction } = incomplete;
    if (this.#frames.length + payload.length > MESSAGE_BYTES_MAX) {
      const text = `a message may have at most ${MESSAGE_BYTES_MAX} bytes`;
      const error = new AmqpError('too-large', text);
      transaction?.fail(error);
      return this.#session.detach(this.#handle, error);
    }
    if (frame.more === true && frame.aborted !== true) return this.#frames.add(payload);
    const bytes = this.#frames.finish(payload);
    this.#incomplete = undefined;
    if (frame.aborted === true) return this.#giveCreditIfLow();
    // The server keeps no state of earlier links. The outcome 'released' makes the client send the message again.
    if (incomplete.isResumed) return this.#finished(incomplete, false);
    const fail = (error: unknown): void => this.#finished(incomplete, asAmqpError(error));
    try {
      if (incomplete.format !== 0)
        throw new AmqpError(
          'not-implemented',
          `the message format ${incomplete.format} is not supported`,
        );
      const accepting = this.#session.peer.convertIncoming({
        sizeBytes: bytes.length,
        begin: () => readMessage(bytes),
        use: (decoded) => this.#accept(incomplete, decoded, bytes),
      });
      return accepting instanceof Promise ? accepting.catch(fail) : undefined;
    } catch (error) {
      fail(error);
    }
  }

  wake(): void {}

  /** Waits for the messages of the link, so that the client learns their outcomes before the link ends. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#frames.drop();
    if (this.#storingCount > 0) await new Promise<void>((resolve) => (this.#whenStored = resolve));
    await this.#destination.close?.();
  }

  #begin({ deliveryId, resume, messageFormat }: Of<'transfer'>): Incomplete {
    this.#deliveryCount = (this.#deliveryCount + 1) >>> 0;
    this.#credit -= 1;
    return {
      deliveryId: required(deliveryId, 'delivery-id'),
      isResumed: resume === true,
      format: numberIn(messageFormat) ?? 0,
      isSettled: false,
    };
  }

  #accept(
    incomplete: Incomplete,
    { message, sizeBytes }: Decoded,
    bytes: Uint8Array,
  ): void | Promise<void> {
    const { transaction } = incomplete;
    if (transaction !== undefined) {
      const add = (destination: Destination): void => {
        transaction.send(destination, bytes);
        this.#finished(incomplete, true, transaction.accepted);
      };
      const prepared = this.#destination.prepare?.(message);
      if (prepared === undefined)
        throw new AmqpError('not-allowed', 'this address takes no part in transactions');
      return prepared instanceof Promise ? prepared.then(add) : add(prepared);
    }
    const routed = this.#destination.accept(message);
    const store = (it: Routed): void => this.#store(incomplete, it, sizeBytes);
    return routed instanceof Promise ? routed.then(store) : store(routed);
  }

  #store(message: Incomplete, { stored, copies = 1, outcome }: Routed, sizeBytes: number): void {
    this.#storingCount += 1;
    this.#session.peer.whileStoring(stored, sizeBytes * Math.max(1, copies), (result) => {
      this.#storingCount -= 1;
      if (result instanceof Error) this.#finished(message, asAmqpError(result));
      else this.#finished(message, result, outcome?.());
      if (this.#storingCount === 0) this.#whenStored?.();
    });
  }

  #finished(
    { deliveryId, isSettled, transaction }: Incomplete,
    result: boolean | AmqpError,
    accepted = ACCEPTED,
  ): void {
    const session = this.#session;
    if (result instanceof AmqpError) {
      transaction?.fail(result);
      // A client that has settled its message expects no outcome. Only the end of the link can report the loss.
      if (isSettled) return session.detach(this.#handle, result);
      session.settleIncoming(deliveryId, composite('rejected', { error: errorOf(result) }));
    } else if (!isSettled) session.settleIncoming(deliveryId, result ? accepted : RELEASED);
    this.#giveCreditIfLow();
  }

  #giveCreditIfLow(): void {
    if (this.#credit + this.#storingCount <= CREDIT / 2) this.#giveCredit();
  }

  #giveCredit(): void {
    if (this.#isStopped) return;
    this.#credit = Math.max(0, this.#credit, CREDIT - this.#storingCount);
    this.#session.sendFlow({
      handle: uint(this.#handle),
      deliveryCount: uint(this.#deliveryCount),
      linkCredit: uint(this.#credit),
    });
  }
}
