/** The server's end of a WebSocket connection. */
import type { Socket } from 'node:net';
import {
  TransportError,
  type Clock,
  type Connection,
  type ConnectionHandler,
  type PeerCertificate,
  type TimerHandle,
} from '@odradek/ports';
import type { WebSocket } from 'ws';
import { sendHighWaterBytes } from '../buffer-limits.ts';
import { connectionError } from '../errors.ts';
import { Inbox } from '../inbox.ts';
import { SocketWriter } from '../socket-writer.ts';
import { closeCause } from './close-cause.ts';
import {
  cutIntoMessages,
  framed,
  messageBytesMax,
  pingFrame,
  sizeOf,
  slowLinkMessageBytes,
} from './messages.ts';

export interface ServerConnectionOptions {
  readonly clock: Clock;
  readonly closeGraceMs?: number;
  /** With Infinity there are no pings within the data either. */
  readonly heartbeatIntervalMs?: number;
  /**
   * Lets the other end see that a slow transfer makes progress. Large data is sent in small messages. While data
   * arrives for longer than a second without an answer, empty messages are sent as receipts.
   */
  readonly showsProgress?: boolean;
}

/**
 * The ping of the heartbeat waits behind all data that was sent before, perhaps for minutes. So there are also pings
 * within the data, and their pongs show that the other end is receiving.
 */
const bytesBetweenPings = 64 * 1024;
const receiptIntervalMs = 1_000;
/** Fewer bytes are a small request or a pong. */
const receiptBytesMin = 2 * 1024;

/**
 * The package `ws` reads and checks the received frames, and handles control frames. `send` does not use
 * `ws`, which accepts only one buffer for each message: the caller's chunks would have to be copied into this buffer.
 * Instead, `send` writes the frame itself, with the chunks as they are. `ws` and `send` write to the same socket, but
 * only whole frames. So the bytes of two frames are never mixed.
 */
export class WebSocketServerConnection implements Connection {
  readonly remoteAddress: string;
  readonly peerCertificate: PeerCertificate | undefined;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #writer: SocketWriter;
  readonly #inbox: Inbox;
  readonly #clock: Clock;
  readonly #closeGraceMs: number;
  #phase: 'open' | 'closing' | 'closed' = 'open';
  #cause: Error | undefined;
  #graceTimer: TimerHandle | undefined;
  #missedHeartbeats = 0;
  #lastBytesRead = -1;
  #lastBytesWritten = -1;
  readonly #messageBytes: number;
  readonly #sendsPings: boolean;
  #bytesSincePing = 0;
  /** The ping of this heartbeat interval. If it leaves with other data, it needs no write of its own. */
  #ping: 'due' | 'sent' | undefined;
  /** The bytes that have arrived since the last message was sent, and when they reached `receiptBytesMin`. */
  #unansweredBytes = 0;
  #unansweredSinceMs: number | undefined;

  constructor(
    webSocket: WebSocket,
    socket: Socket,
    { remoteAddress, peerCertificate }: Pick<Connection, 'remoteAddress' | 'peerCertificate'>,
    {
      clock,
      closeGraceMs = 5_000,
      heartbeatIntervalMs,
      showsProgress = false,
    }: ServerConnectionOptions,
  ) {
    this.remoteAddress = remoteAddress;
    this.peerCertificate = peerCertificate;
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#clock = clock;
    this.#closeGraceMs = closeGraceMs;
    this.#messageBytes = showsProgress ? slowLinkMessageBytes : messageBytesMax;
    this.#sendsPings = heartbeatIntervalMs !== Infinity;
    this.#inbox = new Inbox(() => webSocket.resume());
    const onDrain = (): void => {
      if (this.#phase === 'open') this.#inbox.handler?.onDrain();
    };
    // Without `onSent`: a chunk may be spread over several messages, and is not sent completely with the first one.
    this.#writer = new SocketWriter(socket, { onDrain });
    // `ws` passes the frames of a message as a list and does not copy them into one buffer.
    webSocket.binaryType = 'fragments';
    if (showsProgress) socket.on('data', ({ length }: Uint8Array) => this.#arrived(length));
    webSocket.pause();
    webSocket.on('message', (data, isBinary) => {
      if (isBinary) this.#receive(data as Uint8Array[]);
      else
        this.#fail(
          1003,
          new TransportError(`${remoteAddress} sent a text message, and not a binary one.`),
        );
    });
    // A client that sends pings and reads nothing must not fill the memory with pongs.
    webSocket.on('ping', (data) => {
      if (this.bufferedBytes < sendHighWaterBytes) webSocket.pong(data);
    });
    webSocket.on('error', (error) => {
      this.#cause ??= connectionError(error, remoteAddress);
    });
    webSocket.on('close', (code, reason) => this.#closed(code, reason.toString()));
  }

  start(handler: ConnectionHandler): void {
    this.#inbox.start(handler);
    if (this.#phase === 'closed') queueMicrotask(() => handler.onClose(this.#cause));
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (!this.#isWritable) return false;
    this.#unansweredBytes = 0;
    this.#unansweredSinceMs = undefined;
    let mayContinue = true;
    for (const message of cutIntoMessages(chunks, this.#messageBytes)) {
      const frames = framed(message);
      this.#bytesSincePing += sizeOf(message);
      if (this.#sendsPings && (this.#ping === 'due' || this.#bytesSincePing >= bytesBetweenPings)) {
        this.#ping = 'sent';
        this.#bytesSincePing = 0;
        frames.push(pingFrame());
      }
      mayContinue = this.#writer.write(frames);
    }
    return mayContinue;
  }

  get #isWritable(): boolean {
    return (
      this.#phase === 'open' &&
      this.#webSocket.readyState === this.#webSocket.OPEN &&
      this.#socket.writable
    );
  }

  /** The sender cannot see the progress of its data, once the buffers of its kernel or of a proxy have taken it. */
  #arrived(sizeBytes: number): void {
    this.#unansweredBytes += sizeBytes;
    if (this.#unansweredBytes < receiptBytesMin) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#unansweredSinceMs ??= nowMs) < receiptIntervalMs) return;
    this.#unansweredBytes = 0;
    this.#unansweredSinceMs = nowMs;
    if (this.#isWritable && this.bufferedBytes === 0) this.#writer.write(framed([]));
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  pause(): void {
    this.#inbox.pause();
    if (this.#phase === 'open') this.#webSocket.pause();
  }

  resume(): void {
    this.#missedHeartbeats = 0;
    this.#inbox.resume();
  }

  close(): void {
    if (this.#phase === 'open') this.#close(1000, '');
  }

  destroy(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closing';
    this.#inbox.end();
    this.#webSocket.terminate();
  }

  /**
   * Called once in each heartbeat interval. Sends a ping unless one has left with data, or closes the connection after `missedHeartbeatsMax`
   * intervals without a sign of life from the other end. Every received byte is such a sign. If the socket is full,
   * every sent byte is one, too. Does nothing while delivery is paused or has not started, because then no bytes are
   * read.
   */
  checkHeartbeat(missedHeartbeatsMax: number): void {
    if (this.#phase !== 'open' || this.#inbox.isPaused || this.#inbox.handler === undefined) return;
    const bytesRead = this.#socket.bytesRead;
    const bytesWritten = this.#socket.bytesWritten - this.#socket.writableLength;
    const isBlocked = this.#socket.writableLength > 0;
    const isAlive =
      bytesRead !== this.#lastBytesRead || (isBlocked && bytesWritten !== this.#lastBytesWritten);
    this.#lastBytesRead = bytesRead;
    this.#lastBytesWritten = bytesWritten;
    this.#missedHeartbeats = isAlive ? 0 : this.#missedHeartbeats + 1;
    if (this.#missedHeartbeats < missedHeartbeatsMax) {
      if (this.#ping !== 'sent' || !isAlive) this.#webSocket.ping();
      this.#ping = 'due';
      return;
    }
    this.#cause ??= new TransportError(`${this.remoteAddress} does not respond any more.`);
    this.destroy();
  }

  #receive(fragments: readonly Uint8Array[]): void {
    for (const fragment of fragments)
      if (!this.#inbox.push(fragment, true)) this.#webSocket.pause();
  }

  #fail(code: number, cause: TransportError): void {
    if (this.#phase !== 'open') return;
    this.#cause ??= cause;
    this.#close(code, cause.message);
  }

  /** Queued data is sent first, because the close frame is behind it in the socket. */
  #close(code: number, reason: string): void {
    this.#phase = 'closing';
    this.#inbox.end();
    this.#writer.flush();
    this.#webSocket.close(code, reason);
    this.#webSocket.resume();
    this.#graceTimer = this.#clock.setTimeout(
      () => this.#webSocket.terminate(),
      this.#closeGraceMs,
    );
  }

  #closed(code: number, reason: string): void {
    if (this.#phase === 'open') this.#cause ??= closeCause(code, reason, this.remoteAddress);
    this.#phase = 'closed';
    this.#inbox.end();
    if (this.#graceTimer !== undefined) this.#clock.clearTimeout(this.#graceTimer);
    this.#inbox.handler?.onClose(this.#cause);
  }
}
