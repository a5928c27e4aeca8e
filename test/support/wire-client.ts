/**
 * A minimal Kafka client for tests. It has one connection, and sends each request at once, without waiting for earlier
 * responses. The client never changes or repeats a request. It returns every error to the test. It can also send
 * invalid bytes.
 */
import type { Connection, Dial, Endpoint } from '@odradek/ports';
import {
  FrameReader,
  correlationIdOf,
  decodeResponse,
  encodeRequest,
  type Body,
  type Input,
  type Message,
} from '@odradek/protocol';
import { createTcpDial } from '@odradek/transport/tcp';

/** The schemas of a request and its response: `{ request: metadataRequest, response: metadataResponse }`. */
export interface Api<Request extends Message, Response extends Message> {
  readonly request: Request;
  readonly response: Response;
}

export class ConnectionGone extends Error {
  override readonly name = 'ConnectionGone';
}

const RESPONSE_BYTES_MAX = 2 ** 30;
const dialTcp = createTcpDial();

export class WireClient {
  readonly connection: Connection;
  /** Resolves when either side has closed the connection. The value is the network's error, if there was one. */
  readonly closed: Promise<Error | undefined>;
  isClosed = false;
  bytesReceived = 0;
  #correlationId = 0;
  readonly #waiting = new Map<
    number,
    { answer(bytes: Uint8Array): void; gone(error: Error): void }
  >();

  static async connect(endpoint: Endpoint, dial: Dial = dialTcp): Promise<WireClient> {
    return new WireClient(await dial(endpoint));
  }

  constructor(connection: Connection) {
    this.connection = connection;
    const frames = new FrameReader({
      frameBytesMax: RESPONSE_BYTES_MAX,
      onFrame: (bytes, owned) => {
        const answer = owned ? bytes : bytes.slice();
        const id = correlationIdOf(answer);
        const waiting = this.#waiting.get(id);
        this.#waiting.delete(id);
        waiting?.answer(answer);
      },
    });
    this.closed = new Promise((resolve) => {
      connection.start({
        onBytes: (chunk, owned) => {
          this.bytesReceived += chunk.byteLength;
          frames.push(chunk, owned);
        },
        onDrain: () => {},
        onClose: (cause) => {
          this.isClosed = true;
          const gone = new ConnectionGone('the broker closed the connection', { cause });
          for (const waiting of this.#waiting.values()) waiting.gone(gone);
          this.#waiting.clear();
          resolve(cause);
        },
      });
    });
  }

  /** The number of requests without a response. */
  get pending(): number {
    return this.#waiting.size;
  }

  request<Request extends Message, Response extends Message>(
    api: Api<Request, Response>,
    version: number,
    body: Input<Request>,
  ): Promise<Body<Response>> {
    const id = ++this.#correlationId;
    const identity = { correlationId: id, clientId: 'wire' };
    const chunks = encodeRequest(api.request as Message, version, identity, body as never);
    return this.exchange(id, chunks).then(
      (answer) => decodeResponse(api.response, version, answer).body as Body<Response>,
    );
  }

  /** Sends a complete frame. Returns the response with this correlation id, without its length prefix. */
  exchange(correlationId: number, chunks: readonly Uint8Array[]): Promise<Uint8Array> {
    return new Promise((answer, gone) => {
      if (this.isClosed) return gone(new ConnectionGone('the connection is closed'));
      this.#waiting.set(correlationId, { answer, gone });
      this.connection.send(chunks);
    });
  }

  sendBytes(bytes: Uint8Array): void {
    this.connection.send([bytes]);
  }

  close(): void {
    this.connection.destroy();
  }
}
