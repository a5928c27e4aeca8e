/** Reads the body of a request only as fast as it is taken. */
import type { IncomingMessage } from 'node:http';
import type { BodyReader } from '@odradek/http';
import { freeChunk } from './free-chunk.ts';

const QUEUED_CHUNKS_MAX = 8;
/** So long is the rest of a body read and dropped. If the connection ended at once, the client might not see the answer. */
const LINGER_MS = 10_000;

const streamed = /* @__PURE__ */ new WeakMap<object, IncomingMessage>();

/** Whether an admitted upload is arriving on this socket. It has time limits of its own. */
export const isUploading = (socket: object): boolean => streamed.get(socket)?.complete === false;

/** The stream's own iterator would copy the chunks that wait into one. */
export class RequestBody implements BodyReader {
  readonly #request: IncomingMessage;
  readonly #chunks: Uint8Array[] = [];
  /** Whether nobody else gets the chunks. Those of HTTP/2 share their memory. */
  #ownsChunks: boolean;
  #taken: Uint8Array | undefined;
  #wake: (() => void) | undefined;

  constructor(request: IncomingMessage) {
    if (request.readableDidRead) throw new Error('the app has read the body already');
    this.#request = request;
    this.#ownsChunks = request.httpVersionMajor === 1;
    streamed.set(request.socket, request);
    const wake = (): void => this.#wake?.();
    request.on('data', this.#onData).on('end', wake).on('close', wake);
  }

  readonly #onData = (chunk: Uint8Array): void => {
    this.#ownsChunks &&= this.#request.listenerCount('data') === 1;
    if (this.#chunks.push(chunk) >= QUEUED_CHUNKS_MAX) this.#request.pause();
    this.#wake?.();
  };

  async next(): Promise<Uint8Array | undefined> {
    const request = this.#request;
    if (this.#taken && this.#ownsChunks) freeChunk(this.#taken);
    while (this.#chunks.length === 0 && !request.readableEnded) {
      if (request.destroyed) throw new Error('the request was cut off');
      request.resume();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    this.#taken = this.#chunks.shift();
    return this.#taken;
  }

  release(): void {
    const request = this.#request;
    this.#chunks.length = 0;
    request.off('data', this.#onData).resume();
    if (request.complete || request.destroyed) return;
    const timer = setTimeout(() => request.destroy(), LINGER_MS).unref();
    request.once('close', () => clearTimeout(timer));
  }
}
