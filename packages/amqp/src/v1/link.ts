/** Declares the interfaces through which an AMQP 1.0 session and its links call each other. */
import type { Peer } from '../connection/peer.ts';
import type { AmqpError } from '../errors.ts';
import type { Value } from '../values/value.ts';
import type { Fields, Of } from './frames.ts';
import type { Transfers } from './transfers.ts';

/** The values from the client's `open` frame. */
export interface ConnectionFacts {
  /** The client id of JMS. */
  readonly containerId: string;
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
