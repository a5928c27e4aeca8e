/** Sends the reply to one request: its headers, and its body as fast as the client takes it. */
import type { Clock } from '@odradek/ports';
import { HttpError, unavailable, type Reply } from '../call.ts';
import type { Exchange, ExchangeListener, ResponseHeaders } from './exchange.ts';
import type { OpenCall } from './open-call.ts';

/** A larger body is sent in parts, so that it counts against the budget until the client has taken it. */
const PART_BYTES = 64 * 1024;
/** Only a chunk that is written in one piece can be freed. */
const GIVEN_PART_BYTES = 256 * 1024;
export const STALL_TIMEOUT_MS = 60_000;

const EXPOSED =
  'stream-next-offset, stream-cursor, stream-up-to-date, stream-closed, stream-ttl, stream-expires-at, stream-sse-data-encoding, producer-epoch, producer-seq, producer-expected-seq, producer-received-seq, odradek-version, odradek-left-out, etag, location, retry-after, tus-resumable, tus-version, upload-offset, upload-length, accept-ranges, content-range, content-disposition';

const encoder = /* @__PURE__ */ new TextEncoder();

export const replyTo = ({ status, message, headers }: HttpError): Reply => ({
  status,
  headers: { ...headers, 'content-type': 'text/plain; charset=utf-8' },
  body: `${message}\n`,
});

export class Responder implements ExchangeListener {
  /** The origin of a page that may read the response. */
  origin: string | undefined;
  readonly #exchange: Exchange;
  readonly #call: OpenCall;
  readonly #clock: Clock;
  /** `resting`: between two chunks of an iterable, where the body may end. */
  #state: 'unanswered' | 'sending' | 'resting' | 'done' = 'unanswered';
  #wake: (() => void) | undefined;

  constructor(exchange: Exchange, call: OpenCall, clock: Clock) {
    this.#exchange = exchange;
    this.#call = call;
    this.#clock = clock;
  }

  onDrain(): void {
    this.#wake?.();
  }

  onGone(): void {
    this.cutOff('the request has ended');
  }

  /** Ends the call now, in the way that its state allows. */
  cutOff(reason: string): void {
    if (this.#state === 'unanswered') return void this.send(replyTo(unavailable(reason)));
    if (this.#state === 'resting') this.#exchange.end();
    if (this.#state === 'sending') this.#exchange.abort();
    this.#finish();
  }

  /** Throws if a header is invalid, and then another reply can be sent. Rejects if the body's iterable does. */
  send({
    status,
    headers: own,
    body,
    isEmbeddable,
    givesChunks,
  }: Reply): Promise<void> | undefined {
    if (this.#state !== 'unanswered') return undefined;
    const headers = this.#headersWith(own);
    if (isEmbeddable) headers['cross-origin-resource-policy'] = 'cross-origin';
    if (this.#exchange.method === 'HEAD' || status === 204 || status === 304) body = undefined;
    if (typeof body === 'object' && Symbol.asyncIterator in body)
      return this.#begin(status, headers, body, givesChunks);
    if (body !== undefined && body.length > PART_BYTES) {
      const bytes = bytesOf(body);
      headers['content-length'] = String(bytes.length);
      return this.#begin(status, headers, [bytes]);
    }
    this.#exchange.respond(status, headers, body);
    this.#finish();
    return undefined;
  }

  #headersWith(own: Reply['headers']): ResponseHeaders {
    const headers: ResponseHeaders = { 'cache-control': 'no-store', ...own };
    // Users choose the content type of a stream, and it must never run as a page of this origin.
    headers['content-security-policy'] = "sandbox; default-src 'none'";
    headers['x-content-type-options'] = 'nosniff';
    headers['cross-origin-resource-policy'] = 'same-origin';
    headers['vary'] = own?.['vary'] === undefined ? 'origin' : `origin, ${own['vary']}`;
    if (this.origin !== undefined) {
      headers['access-control-allow-origin'] = this.origin;
      headers['access-control-allow-credentials'] = 'true';
      headers['access-control-expose-headers'] = EXPOSED;
    }
    return headers;
  }

  #begin(
    status: number,
    headers: ResponseHeaders,
    chunks: Chunks,
    areGiven = false,
  ): Promise<void> {
    this.#exchange.begin(status, headers);
    // A body of a known length must not seem complete when it is cut off.
    return this.#pump(chunks, 'content-length' in headers ? 'sending' : 'resting', areGiven);
  }

  async #pump(
    chunks: Chunks,
    betweenChunks: 'sending' | 'resting',
    areGiven: boolean,
  ): Promise<void> {
    const partBytes = areGiven ? GIVEN_PART_BYTES : PART_BYTES;
    const call = this.#call;
    this.#state = betweenChunks;
    try {
      for await (const chunk of chunks) {
        if (call.isOver) return;
        this.#state = 'sending';
        const bytes = bytesOf(chunk);
        for (let at = 0; at < bytes.length && !call.isOver; at += partBytes)
          if (!this.#exchange.write(bytes.subarray(at, at + partBytes), areGiven))
            await this.#drained();
        if (call.isOver) return;
        this.#state = betweenChunks;
      }
      if (!call.isOver) this.#state = 'resting';
    } catch (error) {
      if (call.isOver) return;
      this.#state = 'sending';
      if (!(error instanceof HttpError)) throw error;
    } finally {
      this.onGone();
    }
  }

  async #drained(): Promise<void> {
    if (this.#call.isOver) return;
    const timer = this.#clock.setTimeout(() => this.onGone(), STALL_TIMEOUT_MS);
    await new Promise<void>((resolve) => (this.#wake = resolve));
    this.#clock.clearTimeout(timer);
  }

  #finish(): void {
    this.#state = 'done';
    this.#call.end();
    this.#wake?.();
  }
}

type Chunks = AsyncIterable<string | Uint8Array> | readonly Uint8Array[];

const bytesOf = (chunk: string | Uint8Array): Uint8Array =>
  typeof chunk === 'string' ? encoder.encode(chunk) : chunk;
