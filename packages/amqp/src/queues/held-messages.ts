/**
 * Keeps the messages that a dispatcher (dispatcher.ts) delivers to AMQP consumers. Also tracks the number and total
 * size of the unacknowledged messages, so that the dispatcher can limit how many it holds in memory.
 */
import { deliveryTimeOf } from '../jms/annotations.ts';
import { HELD_BYTES_MAX } from '../limits.ts';
import { expiryOf, type Decoded } from '../message/message.ts';
import { numberIn } from '../values/value.ts';
import type { Delivery, Position } from './delivery.ts';
import type { Taken } from './feed.ts';

/** A share group may allow fewer. */
const HELD_MAX = 10_000;
/** The size that is assumed until a message has arrived. */
const FIRST_SIZE_BYTES = 64 * 1024;

export interface Held extends Delivery {
  readonly taken: Taken;
  /** Grows in the order in which the messages were taken. A message that is delivered again keeps its place. */
  readonly number: number;
  readonly expiresAtMs: number;
  readonly deliverAtMs: number;
  failures: number;
  isRedelivered: boolean;
}

export class HeldMessages {
  /** Includes the messages that are finished. */
  takenCount = 0;
  count = 0;
  readonly #byTicket = new Map<Position, Held>();
  #bytes = 0;
  #averageBytes = FIRST_SIZE_BYTES;

  /** How many more messages fit into the limits. One message always fits. */
  get room(): number {
    const byBytes = Math.ceil((HELD_BYTES_MAX - this.#bytes) / this.#averageBytes);
    return Math.min(HELD_MAX - this.count, byBytes);
  }

  /** The message of a ticket. */
  get(ticket: Position): Held {
    return this.#byTicket.get(ticket)!;
  }

  add(taken: Taken, { message, sizeBytes }: Decoded): Held {
    const { record, deliveryCount } = taken;
    this.count += 1;
    this.#bytes += sizeBytes;
    this.#averageBytes += (sizeBytes - this.#averageBytes) / 8;
    const failures = deliveryCount - 1 + (numberIn(message.fields.get('delivery-count')) ?? 0);
    const expiresAtMs = expiryOf(message, record.timestampMs);
    const number = this.takenCount++;
    const held = {
      ticket: record,
      taken,
      message,
      number,
      sizeBytes,
      expiresAtMs,
      deliverAtMs: deliveryTimeOf(message),
      failures,
      isRedelivered: failures > 0,
    };
    this.#byTicket.set(record, held);
    return held;
  }

  remove({ ticket, sizeBytes }: Held): void {
    this.#byTicket.delete(ticket);
    this.count -= 1;
    this.#bytes -= sizeBytes;
  }
}
