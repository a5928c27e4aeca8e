/** Gives a request of `node:http` or `node:http2` to the HTTP handler, without a `Request` or a `Response`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type {
  BodyReader,
  Exchange,
  ExchangeListener,
  RequestHead,
  ResponseHeaders,
} from '@odradek/http';
import { freeChunk } from './free-chunk.ts';
import { RequestBody } from './request-body.ts';

const hostOf = ({ headers }: IncomingMessage): string =>
  headers.host ?? (headers[':authority'] as string | undefined) ?? '';

/** The host must have been checked. */
function urlOf(request: IncomingMessage): string {
  const isSecure =
    'encrypted' in request.socket ||
    String(request.headers['x-forwarded-proto']).startsWith('https');
  return `${isSecure ? 'https' : 'http'}://${hostOf(request).replace(/[/\\?#].*/, '')}${request.url}`;
}

export const headOf = (request: IncomingMessage): RequestHead => ({
  url: urlOf(request),
  headers: Object.entries(request.headers),
});

export class NodeExchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly host: string;
  readonly isEncrypted: boolean;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  #listener!: ExchangeListener;
  #url: string | undefined;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.method = request.method!;
    this.target = request.url!;
    this.host = hostOf(request);
    this.isEncrypted = 'encrypted' in request.socket;
    this.#request = request;
    this.#response = response;
  }

  get url(): string {
    return (this.#url ??= urlOf(this.#request));
  }

  get headers(): RequestHead['headers'] {
    return Object.entries(this.#request.headers);
  }

  get address(): string | undefined {
    return this.#request.socket?.remoteAddress;
  }

  header(name: string): string | undefined {
    return this.#request.headers[name]?.toString();
  }

  start(listener: ExchangeListener): void {
    this.#listener = listener;
    const onGone = (): void => listener.onGone();
    this.#response.on('close', onGone);
    // A pipelined response has no socket yet, and does not learn that it closes.
    if (this.#response.socket === null) this.#request.on('error', onGone);
  }

  read(onChunk: (chunk: Uint8Array) => boolean, onEnd: () => void): void {
    const request = this.#request;
    // The rest flows on and is dropped. If the connection ended, the client might not see the answer.
    const onData = (chunk: Uint8Array): unknown =>
      onChunk(chunk) || request.off('data', onData).off('end', onEnd);
    request.on('data', onData).on('end', onEnd);
  }

  openBody(): BodyReader {
    return new RequestBody(this.#request);
  }

  respond(status: number, headers: ResponseHeaders, body: string | Uint8Array | undefined): void {
    if (status !== 204 && status !== 304 && this.method !== 'HEAD')
      headers['content-length'] = String(Buffer.byteLength(body ?? ''));
    this.#response.writeHead(status, headers);
    // With a string, Node would write the headers in its encoding.
    if (body === undefined) this.#response.end();
    else this.#response.end(typeof body === 'string' ? Buffer.from(body) : body);
  }

  begin(status: number, headers: ResponseHeaders): void {
    this.#response.writeHead(status, headers).flushHeaders();
    this.#response.on('drain', () => this.#listener.onDrain());
  }

  write(chunk: Uint8Array, isGiven = false): boolean {
    const response = this.#response;
    if (!isGiven || this.#request.httpVersionMajor > 1) return response.write(chunk);
    return response.write(chunk, (error) => {
      if (!error && !response.destroyed) freeChunk(chunk);
    });
  }

  end(): void {
    this.#response.end();
  }

  abort(): void {
    this.#response.destroy();
  }

  makeLast(): void {
    const { socket, httpVersionMajor } = this.#request;
    if (httpVersionMajor > 1) return;
    this.#response.shouldKeepAlive = false;
    this.#response.on('finish', () => socket.destroySoon());
  }
}
