/**
 * A test client that talks to a broker in the same process, using Kafka's wire protocol. Tests can pause the delivery
 * of responses to the client.
 */
import type { Connection, ConnectionHandler } from '@odradek/ports';
import { joinedCopy } from '@odradek/ports/joined';
import {
  FrameReader,
  correlationIdOf,
  decodeResponse,
  encodeRequest,
  type Body,
  type Input,
  type Message,
} from '@odradek/protocol';

export interface TestClient {
  request<Request extends Message, Response extends Message>(
    api: { readonly request: Request; readonly response: Response },
    version: number,
    body: Input<Request>,
    clientId?: string,
  ): Promise<Body<Response>>;
  /** Sends bytes as they are, for tests that violate the protocol. */
  sendBytes(bytes: Uint8Array): void;
  /** Complete responses without their length field. */
  readonly answers: readonly Uint8Array[];
  readonly closed: Promise<void>;
  readonly isClosed: boolean;
  /** Whether the broker has stopped reading. What the client sends meanwhile is delivered later. */
  readonly isPaused: boolean;
  /** With true the client stops taking responses. With false it takes them again. */
  stall(isStalled: boolean): void;
  /** The client closes the connection. With a cause the connection was lost. */
  close(cause?: Error): void;
}

type Accept = (connection: Connection) => void;

const CORRELATION_ID_BYTES = 4;
/** Unsent response bytes at which `send` returns false, so that the broker waits. */
const SEND_HIGH_WATER_BYTES = 64 * 1024;

let ports = 50_000;

export const connectTo = (accept: Accept, host = '127.0.0.1'): TestClient => {
  let correlationId = 0;
  const answers: Uint8Array[] = [];
  const waiting = new Map<number, (answer: Uint8Array) => void>();
  const reader = new FrameReader({
    frameBytesMax: 2 ** 30,
    onFrame(bytes) {
      const answer = bytes.slice();
      answers.push(answer);
      // The answer to a SASL token without a header has no correlation id, and may be empty.
      if (answer.length >= CORRELATION_ID_BYTES) waiting.get(correlationIdOf(answer))?.(answer);
    },
  });
  const network = new Network(host, (chunk) => reader.push(chunk, false));
  accept(network.connection);
  return {
    answers,
    closed: network.closed,
    get isClosed() {
      return network.isClosed;
    },
    get isPaused() {
      return network.isPaused;
    },
    stall: (isStalled) => network.stall(isStalled),
    close: (cause) => network.end(cause),
    sendBytes: (bytes) => network.send(bytes),
    request(api, version, body, clientId = 'test') {
      correlationId += 1;
      const id = correlationId;
      return new Promise((resolve, reject) => {
        waiting.set(id, (answer) => {
          waiting.delete(id);
          try {
            resolve(decodeResponse(api.response, version, answer).body as never);
          } catch (error) {
            reject(error);
          }
        });
        void network.closed.then(() => reject(new Error('the broker closed the connection')));
        const request = api.request as unknown as Message<unknown, unknown>;
        network.send(
          joinedCopy(encodeRequest(request, version, { correlationId: id, clientId }, body)),
        );
      });
    },
  };
};

/** The network between a client and the broker. `connection` is the broker's end. */
class Network {
  readonly connection: Connection;
  readonly closed: Promise<void>;
  isClosed = false;
  isPaused = false;
  /** Passes bytes of the broker on to the client. */
  readonly #receive: (chunk: Uint8Array) => void;
  readonly #toBroker: Uint8Array[] = [];
  #toClient: Uint8Array[] = [];
  #handler: ConnectionHandler | undefined;
  #isStalled = false;
  #onClosed: () => void = () => {};

  constructor(host: string, receive: (chunk: Uint8Array) => void) {
    this.#receive = receive;
    this.closed = new Promise<void>((resolve) => (this.#onClosed = resolve));
    ports += 1;
    this.connection = this.#connect(`${host}:${ports}`);
  }

  send(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.#toBroker.push(bytes);
    this.#deliver();
  }

  stall(isStalled: boolean): void {
    this.#isStalled = isStalled;
    if (isStalled) return;
    for (const chunk of this.#toClient.splice(0)) this.#receive(chunk);
    this.#handler?.onDrain();
  }

  end(cause?: Error): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#toClient = [];
    this.#onClosed();
    queueMicrotask(() => this.#handler?.onClose(cause));
  }

  #deliver(): void {
    while (this.#toBroker.length > 0 && !this.isPaused && !this.isClosed && this.#handler) {
      this.#handler.onBytes(this.#toBroker.shift()!, true);
    }
  }

  #connect(remoteAddress: string): Connection {
    const bufferedBytes = (): number => this.#toClient.reduce((sum, it) => sum + it.byteLength, 0);
    return {
      remoteAddress,
      start: (handler) => {
        this.#handler = handler;
        queueMicrotask(() => (this.isClosed ? handler.onClose() : this.#deliver()));
      },
      send: (chunks) => {
        if (this.isClosed) return false;
        if (!this.#isStalled) {
          for (const chunk of chunks) this.#receive(chunk);
          return true;
        }
        this.#toClient.push(...chunks);
        return bufferedBytes() < SEND_HIGH_WATER_BYTES;
      },
      get bufferedBytes() {
        return bufferedBytes();
      },
      pause: () => {
        this.isPaused = true;
      },
      resume: () => {
        this.isPaused = false;
        queueMicrotask(() => this.#deliver());
      },
      close: () => {
        for (const chunk of this.#toClient.splice(0)) this.#receive(chunk);
        this.end();
      },
      destroy: () => this.end(),
    };
  }
}
