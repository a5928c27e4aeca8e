/**
 * `Peer` simulates a client's connection to a broker that runs in the same process, without a network. It sends request
 * frames to the broker, and counts and checks the responses.
 */
import type { Connection, ConnectionHandler } from '@odradek/ports';
import { FrameReader, decodeResponse } from '@odradek/protocol';
import { expectationOf, responseOf, type Expectation } from './requests.ts';

const ANSWER_BYTES_MAX = 2 ** 30;
const LENGTH_BYTES = 4;

let ports = 10_000;

export class Peer implements Connection {
  readonly remoteAddress: string;
  readonly bufferedBytes = 0;

  /** Sent requests without a response, in order. */
  readonly unanswered: { readonly bytes: Uint8Array; readonly expectation: Expectation }[] = [];
  isClosed = false;
  sent = 0;
  answered = 0;
  /** The number of requests that have no response in Kafka's protocol. */
  silent = 0;
  /** The first invalid response. */
  failure: Error | undefined;
  #handler: ConnectionHandler | undefined;
  readonly #frames = new FrameReader({
    frameBytesMax: ANSWER_BYTES_MAX,
    onFrame: (bytes) => this.#receive(bytes),
  });

  constructor() {
    ports = ports === 60_000 ? 10_000 : ports + 1;
    this.remoteAddress = `10.0.0.${ports % 200}:${ports}`;
  }

  /** Every request has its response, or the connection is closed. */
  get isSettled(): boolean {
    return this.isClosed || this.unanswered.length === 0;
  }

  sendFrame(bytes: Uint8Array): void {
    if (this.isClosed) return;
    const expectation = expectationOf(bytes);
    this.sent += 1;
    if (expectation.isSilent) this.silent += 1;
    else this.unanswered.push({ bytes, expectation });
    const chunk = new Uint8Array(LENGTH_BYTES + bytes.length);
    new DataView(chunk.buffer).setInt32(0, bytes.length);
    chunk.set(bytes, LENGTH_BYTES);
    this.#handler?.onBytes(chunk, false);
    // Overwrites the bytes, as a transport does that reuses its read buffer. The broker must not need them any more.
    chunk.fill(0xa5);
  }

  /** Closes the connection from the client's side. */
  disconnect(): void {
    this.#end();
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (!this.isClosed) for (const chunk of chunks) this.#frames.push(chunk, true);
    return true;
  }

  pause(): void {}
  resume(): void {}

  close(): void {
    this.#end();
  }

  destroy(): void {
    this.#end();
  }

  #end(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#handler?.onClose();
  }

  #receive(answer: Uint8Array): void {
    const request = this.unanswered.shift();
    if (request === undefined) return this.#failed('a response without a request', answer);
    this.answered += 1;
    const { apiKey, apiVersion, correlationId } = request.expectation;
    const view = new DataView(answer.buffer, answer.byteOffset);
    if (view.getInt32(0) !== correlationId)
      return this.#failed('a response to another request', answer, request.bytes);
    const response = apiKey === undefined ? undefined : responseOf(apiKey);
    if (response === undefined) return;
    try {
      decodeResponse(response, apiVersion, answer);
    } catch (error) {
      this.#failed(`a response that cannot be decoded (${String(error)})`, answer, request.bytes);
    }
  }

  /** Stores the error for the test. If it were thrown here, the broker would catch it. */
  #failed(what: string, answer: Uint8Array, request: Uint8Array = new Uint8Array(0)): void {
    this.failure ??= new Error(
      `${what}: ${hex(answer).slice(0, 400)} to the request ${hex(request)}`,
    );
  }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
