/**
 * In AMQP 1.0, a link is a one-way route for messages. This file tracks the credit of a link on which the server sends
 * to a client. The credit is the number of messages that the server may still send (AMQP 1.0, part 2, section 2.6.7).
 */
import { numberIn, uint } from '../values/value.ts';
import type { Of } from './frames.ts';
import type { SessionContext } from './link.ts';

export class LinkCredit {
  left = 0;
  /** The client wants the messages that exist now, and then the rest of its credit back. */
  isDraining = false;
  readonly #session: SessionContext;
  readonly #handle: number;
  #deliveryCount = 0;
  #hasUnsent = false;
  #owesEcho = false;

  constructor(session: SessionContext, handle: number) {
    this.#session = session;
    this.#handle = handle;
  }

  flow({ deliveryCount, linkCredit, drain, echo }: Of<'flow'>): void {
    // The client has not yet seen the messages that are on their way.
    const inFlight = (this.#deliveryCount - (numberIn(deliveryCount) ?? 0)) | 0;
    const granted = numberIn(linkCredit);
    if (granted !== undefined) this.left = Math.max(0, granted - inFlight);
    this.isDraining = drain === true;
    if (echo !== true || this.isDraining) return;
    if (this.#hasUnsent) this.#owesEcho = true;
    else this.#report();
  }

  /** Call this while a message has used credit, but is not sent. A client takes an echo to mean that none is under way. */
  holdEcho(): void {
    this.#hasUnsent = true;
  }

  releaseEcho(): void {
    if (this.#owesEcho) this.#report();
    this.#hasUnsent = false;
    this.#owesEcho = false;
  }

  use(count = 1): void {
    this.left -= count;
    this.#deliveryCount = (this.#deliveryCount + count) >>> 0;
  }

  /** Uses up the remaining credit, and tells the client. */
  finishDraining(): void {
    this.use(this.left);
    this.#report();
    this.isDraining = false;
  }

  #report(): void {
    this.#session.sendFlow({
      handle: uint(this.#handle),
      deliveryCount: uint(this.#deliveryCount),
      linkCredit: uint(this.left),
      drain: this.isDraining,
    });
  }
}
