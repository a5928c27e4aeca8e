/**
 * One request and its response, as a host gives them to the handler. Node's `Request` and `Response` cost more than the
 * rest of a read, so its server has an adapter of its own.
 */
import type { RequestHead } from '../identify.ts';

export type ResponseHeaders = Record<string, string>;

export interface Exchange extends RequestHead {
  readonly method: string;
  /** The path and the query, as they were sent. */
  readonly target: string;
  /** With the port. Not checked yet: `url` may throw until it is. */
  readonly host: string;
  /** Whether the request is known to have come over TLS. A header does not prove that. */
  readonly isEncrypted: boolean;
  readonly address: string | undefined;
  /** `name` is in lower case. */
  header(name: string): string | undefined;
  /** Called once, before all methods below. */
  start(listener: ExchangeListener): void;
  /** Passes the body to `onChunk`, which keeps the chunks, until that returns false. Then `onEnd` is not called. */
  read(onChunk: (chunk: Uint8Array) => boolean, onEnd: () => void): void;
  /** In place of `read`, for a body that is too large to keep. Throws if the app has read it already. */
  openBody(): BodyReader;
  /** Sends a whole response. */
  respond(status: number, headers: ResponseHeaders, body: string | Uint8Array | undefined): void;
  /** Begins a response whose body follows. */
  begin(status: number, headers: ResponseHeaders): void;
  /** False asks to wait for `onDrain`. A chunk that `isGiven` may be freed when it has been sent. */
  write(chunk: Uint8Array, isGiven?: boolean): boolean;
  end(): void;
  /** Ends a response so that the client sees that it is incomplete. */
  abort(): void;
  /** The server is closing, so the connection must end with this response. */
  makeLast(): void;
}

export interface BodyReader {
  /** Undefined at the end. A chunk is valid until the next call. */
  next(): Promise<Uint8Array | undefined>;
  /** The rest is not needed. */
  release(): void;
}

export interface ExchangeListener {
  onDrain(): void;
  /** The client has gone. May also be called after the response has ended. */
  onGone(): void;
}
