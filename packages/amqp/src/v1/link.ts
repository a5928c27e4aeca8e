/** Declares the interfaces through which an AMQP 1.0 session and its links call each other. */
import type { Peer } from '../connection/peer.ts';
import type { AmqpError } from '../errors.ts';
import type { Value } from '../values/value.ts';
import type { Transactions } from './destination.ts';
import type { Fields, Of } from './frames.ts';
import type { Transfers } from './transfers.ts';

/** What the sessions of a connection have in common. */
export interface ConnectionFacts {
  /** The client id of JMS. */
  readonly containerId: string;
  /** The client has asked to be the only connection with its container id, as JMS clients do. */
  readonly isJms: boolean;
  /** The client settles all messages that its program has seen before it ends a link. The others were only prefetched. */
  readonly settlesSeen: boolean;
  readonly transactions: Transactions;
  readonly frameBytesMax: number;
}

export interface SessionContext {
  readonly peer: Peer;
  readonly facts: ConnectionFacts;
  readonly transfers: Transfers;
  send(body: Value): void;
  /** Sends the state of the session, and these fields about a link. */
  sendFlow(fields?: Fields<'flow'>): void;
  /** Settles a message of the client. */
  settleIncoming(deliveryId: number, outcome: Value): void;
  /** Counts memory until the link is detached. Throws AmqpError if there is no room. */
  keep(handle: number, bytes: number): void;
  /** Ends a link because of an error. */
  detach(handle: number, error: AmqpError): void;
}

export interface Link {
  /** The server's attach is sent before this call. */
  start(): void;
  flow(frame: Of<'flow'>): void;
  transfer(frame: Of<'transfer'>, payload: Uint8Array): void | Promise<void>;
  /** Messages may be sent again. */
  wake(): void;
  /** `isClosed` is true if the client has closed the link for good. A durable subscription ends only then. */
  stop(isClosed: boolean): Promise<void>;
}

/** A link with the source and the target that the server confirms to the client. */
export interface AttachedLink {
  readonly link: Link;
  readonly answer: Fields<'attach'>;
}

export const SENDER = false;
export const RECEIVER = true;
