/**
 * Tells an AMQP 1.0 client the outcome of each message that the client has sent, for example "accepted". Consecutive
 * deliveries with the same outcome share one disposition frame.
 */
import { uint, type Value } from '../values/value.ts';
import { composite } from './frames.ts';
import { RECEIVER } from './link.ts';

export const ACCEPTED = composite('accepted');
export const RELEASED = composite('released');

export class Dispositions {
  readonly #send: (body: Value) => void;
  #range: { readonly first: number; last: number; readonly state: Value } | undefined;

  constructor(send: (body: Value) => void) {
    this.#send = send;
  }

  add(deliveryId: number, state: Value): void {
    const range = this.#range;
    if (range?.state === state && range.last + 1 === deliveryId) {
      range.last = deliveryId;
      return;
    }
    this.flush();
    this.#range = { first: deliveryId, last: deliveryId, state };
    void Promise.resolve().then(() => this.flush());
  }

  flush(): void {
    if (this.#range === undefined) return;
    const { first, last, state } = this.#range;
    this.#range = undefined;
    const fields = { role: RECEIVER, first: uint(first), last: uint(last), settled: true, state };
    this.#send(composite('disposition', fields));
  }
}
