/**
 * Holds messages from a queue or a topic until dispatcher.ts can give them to an AMQP consumer. The messages stay in
 * the order in which the server took them.
 */
import type { Delivery } from './delivery.ts';

export class WaitingMessages {
  #ready: Delivery[] = [];
  /** The selectors of all present consumers refuse these messages. They are not offered until a consumer is added. */
  #unmatched: Delivery[] = [];

  get readyCount(): number {
    return this.#ready.length;
  }

  get size(): number {
    return this.#ready.length + this.#unmatched.length;
  }

  add(delivery: Delivery): void {
    const before = this.#ready.findLastIndex((it) => it.number < delivery.number);
    this.#ready.splice(before + 1, 0, delivery);
  }

  setAside(delivery: Delivery): void {
    this.#unmatched.push(delivery);
  }

  /** Makes the messages that were set aside ready again. */
  reconsider(): void {
    if (this.#unmatched.length > 0) this.#ready = this.takeAll();
  }

  /** Offers the ready messages in order, while `goesOn` is true. `offer` returns false for a message that stays. */
  offerEach(goesOn: (next: Delivery) => boolean, offer: (delivery: Delivery) => boolean): void {
    const kept: Delivery[] = [];
    let count = 0;
    for (const delivery of this.#ready) {
      if (!goesOn(delivery)) break;
      count += 1;
      if (!offer(delivery)) kept.push(delivery);
    }
    if (count > kept.length) this.#ready = [...kept, ...this.#ready.slice(count)];
  }

  takeAll(): Delivery[] {
    const all = [...this.#ready, ...this.#unmatched].sort((a, b) => a.number - b.number);
    this.#ready = [];
    this.#unmatched = [];
    return all;
  }
}
