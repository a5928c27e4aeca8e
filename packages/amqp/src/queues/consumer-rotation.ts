/**
 * Distributes messages among AMQP consumers in round-robin order. A consumer is skipped if it has no credit, that is,
 * if it is not ready to receive more messages. It is also skipped if the message does not match the consumer's selector
 * (a message filter).
 */
import type { Message } from '../message/message.ts';
import type { Receiver } from './delivery.ts';

export class ConsumerRotation {
  readonly #receivers: Receiver[] = [];
  /** The receiver whose turn is next. */
  #turn = 0;

  get size(): number {
    return this.#receivers.length;
  }

  /** A copy, so receivers can be removed during a loop. */
  get all(): readonly Receiver[] {
    return [...this.#receivers];
  }

  get hasExclusive(): boolean {
    return this.#receivers.some((it) => it.isExclusive === true);
  }

  get hasCredit(): boolean {
    return this.#receivers.some((it) => it.credit > 0);
  }

  get credit(): number {
    return this.#receivers.reduce((sum, it) => sum + it.credit, 0);
  }

  add(receiver: Receiver): void {
    this.#receivers.push(receiver);
  }

  /** Returns false if the receiver was removed before. */
  remove(receiver: Receiver): boolean {
    const at = this.#receivers.indexOf(receiver);
    if (at >= 0) this.#receivers.splice(at, 1);
    return at >= 0;
  }

  removeAll(): readonly Receiver[] {
    return this.#receivers.splice(0);
  }

  /** 'unwanted' means that the selectors of all receivers refuse the message. 'later' means that it has to wait. */
  next(message: Message): Receiver | 'later' | 'unwanted' {
    const receivers = this.#receivers;
    let isWanted = receivers.length === 0;
    for (let step = 0; step < receivers.length; step++) {
      const at = (this.#turn + step) % receivers.length;
      const receiver = receivers[at]!;
      if (receiver.selector?.(message) === false) continue;
      isWanted = true;
      if (receiver.credit <= 0) continue;
      this.#turn = at + 1;
      return receiver;
    }
    return isWanted ? 'later' : 'unwanted';
  }
}
