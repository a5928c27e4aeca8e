/**
 * Defines `Delivery` and `Receiver`. A delivery is a message that the server has taken from a queue or a topic. A
 * receiver is an AMQP consumer that gets such messages.
 */
import type { AmqpError } from '../errors.ts';
import type { Message } from '../message/message.ts';
import type { Selector } from '../selector/selector.ts';
import type { Lease } from '../store/clients.ts';
import type { Taken } from './feed.ts';

/**
 * - 'accepted': the message is finished.
 * - 'released': the consumer has not processed the message, and it is delivered again.
 * - 'failed': like 'released', but the attempt counts toward the queue's delivery limit.
 * - 'rejected': the message is not delivered again. It goes to the queue's dead-letter exchange, if there is one.
 */
export type Outcome = 'accepted' | 'released' | 'failed' | 'rejected';

export interface Delivery {
  readonly taken: Taken;
  readonly message: Message;
  /** Grows in the order in which the messages were taken. A message that is delivered again keeps its place. */
  readonly number: number;
  readonly sizeBytes: number;
  readonly expiresAtMs: number;
  /** The earlier deliveries that have failed, or whose result is unknown. */
  failures: number;
  /** Whether a consumer may have had the message before. */
  isRedelivered: boolean;
}

/** The connection of a receiver. */
export interface Reader {
  readonly lease: Lease;
  /** Ends the connection if its login has ended. */
  checkLogin(): void;
}

/** A consumer of AMQP 0-9-1, or a link of AMQP 1.0 on which the server sends. */
export interface Receiver {
  readonly reader: Reader;
  /** How many messages it can take now. */
  readonly credit: number;
  readonly selector: Selector | undefined;
  /** The receiver must be the only one of its queue on this server. */
  readonly isExclusive?: boolean;
  /** The receiver must settle each delivery once, also after it has detached. */
  deliver(delivery: Delivery): void;
  /** The receiver gets no more messages, for example because the queue was deleted. It is detached already. */
  ended(error: AmqpError): void;
}
