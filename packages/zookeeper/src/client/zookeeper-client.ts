/**
 * A small ZooKeeper client. import-tree.ts uses it to copy the znodes of a running ZooKeeper server to Odradek. The
 * client uses one connection, and does not reconnect.
 */
import type { Clock, Connection, TimerHandle } from '@odradek/ports';
import { FrameReader, type Reader, utf8Encode } from '@odradek/protocol';
import { Code, OpCode, PASSWORD_BYTES, Xid } from '../wire/codes.ts';
import { juteReader, JuteWriter, readString } from '../wire/jute.ts';

export interface Reply {
  readonly zxid: number;
  readonly code: number;
  readonly body: Reader;
}

export interface SessionKey {
  readonly id: number;
  readonly password: Uint8Array;
}

export interface ClientOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Continues this session instead of opening a new one. */
  readonly session?: SessionKey | undefined;
  readonly seenZxid?: number | undefined;
  readonly onEvent?: ((type: number, path: string) => void) | undefined;
}

export class ZooKeeperClientError extends Error {
  override readonly name = 'ZooKeeperClientError';
}

interface Waiting {
  readonly resolve: (frame: Reader) => void;
  readonly reject: (error: Error) => void;
}

const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;

export class ZooKeeperClient {
  /** Rejects with ZooKeeperClientError, and closes the connection then. */
  static async connect(connection: Connection, options: ClientOptions): Promise<ZooKeeperClient> {
    const client = new ZooKeeperClient(connection, options);
    const response = await client.#send((writer) => {
      writer.int(0);
      writer.long(options.seenZxid ?? 0);
      writer.int(options.timeoutMs);
      writer.long(options.session?.id ?? 0);
      writer.buffer(options.session?.password ?? new Uint8Array(PASSWORD_BYTES));
      writer.boolean(false);
    });
    response.int32();
    client.timeoutMs = response.int32();
    if (client.timeoutMs <= 0) throw client.#fail('the session has expired');
    client.session = { id: response.int64(), password: response.nullableBytes()! };
    client.#keepAlive();
    return client;
  }

  /** Undefined only during the handshake. */
  session: SessionKey | undefined;
  timeoutMs: number;
  readonly #connection: Connection;
  readonly #options: ClientOptions;
  readonly #writer = new JuteWriter();
  readonly #waiting: Waiting[] = [];
  #nextXid = 1;
  #heardAtMs: number;
  #timer: TimerHandle | undefined;
  #failure: ZooKeeperClientError | undefined;

  private constructor(connection: Connection, options: ClientOptions) {
    this.#connection = connection;
    this.#options = options;
    this.timeoutMs = options.timeoutMs;
    this.#heardAtMs = options.clock.monotonicMs();
    const frames = new FrameReader({
      frameBytesMax: RESPONSE_BYTES_MAX,
      onFrame: (frame) => this.#receive(juteReader(frame.slice())),
    });
    connection.start({
      onBytes: (chunk) => {
        this.#heardAtMs = options.clock.monotonicMs();
        try {
          frames.push(chunk, false);
        } catch {
          this.#fail("the response is not in ZooKeeper's protocol");
        }
      },
      onDrain: () => {},
      onClose: () => void this.#fail('the server has closed the connection'),
    });
    this.#keepAlive();
  }

  /** Whether the connection has ended. */
  get isClosed(): boolean {
    return this.#failure !== undefined;
  }

  /** The caller limits the number of unanswered requests. Rejects with ZooKeeperClientError. */
  async request(
    opCode: number,
    writeBody?: (writer: JuteWriter) => void,
    xid = this.#nextXid++,
  ): Promise<Reply> {
    const body = await this.#send((writer) => {
      writer.int(xid);
      writer.int(opCode);
      writeBody?.(writer);
    });
    return { zxid: body.int64(), code: body.int32(), body };
  }

  /** `credentials` is "user:password". */
  async logIn(credentials: string): Promise<void> {
    const writeBody = (writer: JuteWriter): void => {
      writer.int(0);
      writer.string('digest');
      writer.buffer(utf8Encode(credentials));
    };
    const { code } = await this.request(OpCode.auth, writeBody, Xid.auth);
    if (code !== Code.ok) throw this.#fail('the server has refused the login');
  }

  /** Ends the session and the connection. */
  async close(): Promise<void> {
    await this.request(OpCode.closeSession).catch(() => {});
    this.disconnect();
  }

  /** Ends only the connection. */
  disconnect(): void {
    this.#fail('the client is closed');
  }

  #send(write: (writer: JuteWriter) => void): Promise<Reader> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const start = this.#writer.beginFrame();
    write(this.#writer);
    this.#writer.endFrame(start);
    this.#connection.send([this.#writer.take()]);
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  #receive(frame: Reader): void {
    const xid = this.session === undefined ? undefined : frame.int32();
    if (xid === Xid.ping) return;
    if (xid !== Xid.notification) return this.#waiting.shift()?.resolve(frame);
    frame.skip(12);
    const type = frame.int32();
    frame.int32();
    this.#options.onEvent?.(type, readString(frame));
  }

  #keepAlive(): void {
    const { clock } = this.#options;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    if (this.#failure !== undefined) return;
    this.#timer = clock.setTimeout(() => {
      if (clock.monotonicMs() - this.#heardAtMs > this.timeoutMs)
        return void this.#fail(`the server has not answered for ${this.timeoutMs} ms`);
      if (this.session !== undefined) {
        for (const value of [8, Xid.ping, OpCode.ping]) this.#writer.int(value);
        this.#connection.send([this.#writer.take()]);
      }
      this.#keepAlive();
    }, this.timeoutMs / 3);
  }

  #fail(reason: string): ZooKeeperClientError {
    this.#failure ??= new ZooKeeperClientError(`${this.#connection.remoteAddress}: ${reason}`);
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    this.#connection.destroy();
    for (const { reject } of this.#waiting.splice(0)) reject(this.#failure);
    return this.#failure;
  }
}
