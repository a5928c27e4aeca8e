import type { BodyReader, Exchange, ExchangeListener, ResponseHeaders } from './exchange.ts';

/** An exchange for a host that has `Request` and `Response`. */
export class FetchExchange implements Exchange {
  readonly method: string;
  readonly url: string;
  readonly target: string;
  readonly host: string;
  readonly isEncrypted: boolean;
  readonly address: string | undefined;
  readonly #request: Request;
  readonly #resolve: (response: Response) => void;
  #listener!: ExchangeListener;
  #output: ReadableStreamDefaultController<Uint8Array> | undefined;

  constructor(
    request: Request,
    address: string | undefined,
    resolve: (response: Response) => void,
  ) {
    const { pathname, search, host, protocol } = new URL(request.url);
    this.method = request.method;
    this.url = request.url;
    this.target = pathname + search;
    // Some frameworks put their own address into the URL.
    this.host = request.headers.get('host') ?? host;
    this.isEncrypted = protocol === 'https:';
    this.address = address;
    this.#request = request;
    this.#resolve = resolve;
  }

  get headers(): Headers {
    return this.#request.headers;
  }

  header(name: string): string | undefined {
    return this.#request.headers.get(name) ?? undefined;
  }

  start(listener: ExchangeListener): void {
    this.#listener = listener;
    const { signal } = this.#request;
    if (signal.aborted) listener.onGone();
    else signal.addEventListener('abort', () => listener.onGone());
  }

  read(onChunk: (chunk: Uint8Array) => boolean, onEnd: () => void): void {
    // Throws if the app has read the body already.
    const reader = this.#request.body?.getReader();
    const readAll = async (): Promise<void> => {
      for (let next; (next = await reader?.read()) && !next.done;)
        if (!onChunk(next.value)) return reader!.releaseLock();
      onEnd();
    };
    readAll().catch(() => this.#listener.onGone());
  }

  openBody(): BodyReader {
    const reader = this.#request.body?.getReader();
    return {
      next: async () => (await reader?.read())?.value,
      // Some hosts end the connection when a body is cancelled, and then the answer is lost.
      release() {},
    };
  }

  respond(status: number, headers: ResponseHeaders, body: string | Uint8Array | undefined): void {
    this.#resolve(new Response((body ?? null) as BodyInit | null, { status, headers }));
  }

  begin(status: number, headers: ResponseHeaders): void {
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => void (this.#output = controller),
      pull: () => this.#listener.onDrain(),
      cancel: () => {
        this.#output = undefined;
        this.#listener.onGone();
      },
    });
    this.#resolve(new Response(withLength(body, headers['content-length']), { status, headers }));
  }

  write(chunk: Uint8Array): boolean {
    this.#output?.enqueue(chunk);
    return (this.#output?.desiredSize ?? 0) > 0;
  }

  end(): void {
    this.#output?.close();
    this.#output = undefined;
  }

  abort(): void {
    this.#output?.error(new Error('the response was cut off'));
    this.#output = undefined;
  }

  makeLast(): void {}
}

declare const FixedLengthStream: (new (length: number) => TransformStream) | undefined;

/** Cloudflare's runtime drops the header Content-Length, unless the stream itself has that length. */
function withLength(body: ReadableStream, length: string | undefined): ReadableStream {
  if (length === undefined || typeof FixedLengthStream === 'undefined') return body;
  const { readable, writable } = new FixedLengthStream(Number(length));
  // Each end learns of the other's failure through the pipe.
  body.pipeTo(writable).catch(() => {});
  return readable;
}
