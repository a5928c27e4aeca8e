/** What the front gives to the parts that serve its paths, and what they return. */
import type { Identity } from '@odradek/rooms/server';
import type { RequestHead } from './identify.ts';

/** A request whose origin is allowed. The room server is serving. */
export interface Call extends RequestHead {
  /** GET, HEAD, POST, PUT or DELETE, and for uploads also PATCH. */
  readonly method: string;
  readonly query: URLSearchParams;
  readonly address: string | undefined;
  /** From `Authorization: Bearer` or `?access_token=`. */
  readonly token: string | undefined;
  /** `name` is in lower case. */
  header(name: string): string | undefined;
  /**
   * Asks `authenticate`, with the cookies and the token, which is by default that of the request. Each call asks
   * again, as a recheck needs it. The user is valid and stays the same, and the token has not expired.
   *
   * @throws HttpError 401, 429 when the user has too many open requests, or 503
   */
  identify(token?: string): Promise<Identity>;
  /**
   * Reads the whole body, which counts against the budget until the call is over.
   *
   * @throws HttpError 408, 413, 415 for a compressed body, or 503 when the budget is used up
   */
  readBody(bytesMax: number): Promise<Uint8Array>;
  /**
   * The body, as fast as it is taken. A chunk is valid until the next is asked for. The caller limits the size and the time.
   *
   * @throws HttpError 415 for a compressed body
   */
  streamBody(): AsyncIterable<Uint8Array>;
  /**
   * Waits until the budget has room for a response. The bytes count until the call is over, or until the returned
   * function is called. With a number, that function makes them count as so many.
   *
   * @throws HttpError 503 after ten seconds
   */
  reserve(bytes: number): Promise<(bytes?: number) => void>;
  /**
   * Counts the call as one that waits for records, until it is over.
   *
   * @throws HttpError 503 when too many do
   */
  keepOpen(): void;
  /** The reply has been sent, the client has gone, or the handler has closed. A later reply is dropped. */
  readonly isOver: boolean;
  /** Calls `listener` once, and at once if the call is over. Whatever waits must end then. */
  onOver(listener: () => void): void;
}

export interface Reply {
  readonly status: number;
  /** Whether nobody else keeps the chunks of the body, so that the host may free them. */
  readonly givesChunks?: boolean;
  /** Whether a page of any origin may show it, as in an `<img>`. */
  readonly isEmbeddable?: boolean;
  /** Names in lower case. The front adds CORS, the security headers, the length, and by default `cache-control: no-store`. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * Dropped for HEAD. An iterable is asked for its next chunk when the client has taken the last one. If it throws, the
   * response is cut off. A client that takes nothing for a minute is disconnected.
   */
  readonly body?: string | Uint8Array | AsyncIterable<string | Uint8Array> | undefined;
}

/** Becomes a response with the message as plain text. Any other error is logged, and becomes a 500. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}

export const unavailable = (reason: string): HttpError =>
  new HttpError(503, reason, { 'retry-after': '1' });

export function decoded(part: string, subject = 'the path'): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw new HttpError(400, `${subject} has an invalid percent-encoding`);
  }
}
