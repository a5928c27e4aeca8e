/**
 * Defines `Delivery` and `Receiver`. A delivery is a message that the server has taken from a queue or a topic. A
 * receiver is an AMQP consumer that gets such messages.
 */
import type { OutgoingLine } from '../connection/outgoing-line.ts';
import type { AmqpError } from '../errors.ts';
import type { Decoded } from '../message/message.ts';
import type { Selector } from '../selector/selector.ts';
import type { Lease } from '../store/clients.ts';

/**
 * - 'accepted': the message is finished.
 * - 'released': the consumer has not processed the message, and it is delivered again.
 * - 'failed': like 'released', but the attempt counts toward the queue's delivery limit.
 * - 'rejected': the message is not delivered again. It goes to the queue's dead-letter exchange, if there is one.
 */
export type Outcome = 'accepted' | 'released' | 'failed' | 'rejected';

export interface Position {
  readonly partition: number;
  readonly offset: number;
}

export interface Delivery extends Decoded {
  /** For `settle`. Keep only this, so that a queue's unacknowledged messages need no memory. */
  readonly ticket: Position;
  /** The earlier deliveries that have failed. */
  readonly failures: number;
  /** Whether a consumer may have had the message before. */
  readonly isRedelivered: boolean;
}

/** A queue, or a reader of a topic, as its receivers see it. */
export interface Source {
  /** Whether a message goes to only one of its readers. Otherwise receivers are told the positions of messages. */
  readonly isQueue: boolean;
  readonly isClosed: boolean;
  /** Whether every message that `readyCount` counts is certain to come. */
  readonly isCountExact?: boolean;
  /** Rejects with AmqpError if the receiver may not consume. Otherwise `attach` or `detach` must follow. */
  admit(receiver: Receiver): Promise<void>;
  /** Begins the deliveries. */
  attach(receiver: Receiver): void;
  detach(receiver: Receiver): void;
  /** Call this when the credit of the receiver has changed. */
  wake(receiver: Receiver): void;
  /** A message that is given back keeps its place. If that frees credit, call `wake` first. */
  settle(ticket: Position, outcome: Outcome): void;
  /** The messages that no consumer has. With a receiver, those that it has refused are left out. */
  readyCount(receiver?: Receiver): Promise<number>;
  /** Resolves when the settlements so far are stored, as far as the source can tell. */
  flush(): Promise<void>;
}

/** The connection of a receiver. */
export interface Reader {
  readonly lease: Lease;
  readonly outgoing: OutgoingLine;
  /** Ends the connection if its login has ended. */
  checkLogin(): void;
}

/** A consumer of AMQP 0-9-1, or a link of AMQP 1.0 on which the server sends. */
export interface Receiver {
  readonly reader: Reader;
  /** How many messages it can take now. */
  readonly credit: number;
  readonly selector: Selector | undefined;
  /** The text of `selector`, for the owner of a queue. */
  readonly selectorText?: string;
  /** The receiver must be the only consumer of its queue. */
  readonly isExclusive?: boolean;
  /** A queue serves a receiver only while those with a higher priority have no credit. */
  readonly priority?: number;
  /** It takes a single message, and does not count as a consumer. */
  readonly isGetter?: boolean;
  /** It gets all messages of the groups that it has begun. */
  readonly keepsGroups?: boolean;
  /** The receiver must settle each delivery once, also after it has detached. */
  deliver(delivery: Delivery): void;
  /** The receiver gets no more messages, for example because the queue was deleted. It is detached already. */
  ended(error: AmqpError): void;
}
