/** Requests to other members of the cluster, as the core and the parts see them. */
import type { Body, Input, Message, NodeId } from '@odradek/protocol';

/**
 * There is no response: the peer is not connected, has closed the connection, refused the request, or took too long. It
 * may have handled the request nevertheless.
 */
export class PeerError extends Error {
  override readonly name = 'PeerError';
}

/** Nothing was sent: the peer has certainly not handled the request. */
export class RequestNotSentError extends PeerError {}

/** The peer has answered the request with a refusal. */
export class RequestRefusedError extends PeerError {}

/** One of the two sides has refused the other: they do not belong together. */
export class PeerRefusedError extends PeerError {}

export interface PeerApi<Request extends Message, Response extends Message> {
  readonly request: Request;
  readonly response: Response;
  readonly version: number;
}

/** Sends a request to another broker. Rejects with PeerError when there is no response in time. */
export type SendToPeer = <Request extends Message, Response extends Message>(
  to: NodeId,
  api: PeerApi<Request, Response>,
  body: Input<Request>,
  timeoutMs: number,
) => Promise<Body<Response>>;

/** Sends requests to the leader of the metadata quorum, wherever it is. */
export interface LeaderProxy {
  /** Rejects with PeerError when there is no response, and with RequestNotSentError when no request was sent. */
  ask<Request extends Message, Response extends Message>(
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs: number,
  ): Promise<Body<Response>>;
}

/** The decision about a member that identifies itself with a token. The channel is closed after `sessionMs`. */
export type Admission =
  | {
      readonly isAdmitted: true;
      readonly sessionMs: number;
      /** Asked for each frame, because the timer for `sessionMs` can be late. */
      hasEnded?(): boolean;
      /** Calls the listener if the member has lost its right, or loses it. The returned function removes the listener. */
      onWithdrawn?(listener: (reason: string) => void): () => void;
    }
  /** The other side gets the reason. */
  | { readonly isAdmitted: false; readonly reason: string };

/** Checks the token of a member. `from` is the address of the connection. */
export type AdmitPeer = (token: string | undefined, from: string) => Promise<Admission>;
