/** The server's end of a WebSocket connection. */
import type { Socket } from 'node:net';
import {
  HEADROOM_BYTES,
  TransportError,
  type Clock,
  type Connection,
  type ConnectionHandler,
  type PeerCertificate,
  type TimerHandle,
} from '@odradek/ports';
import { formatAddress } from '../address.ts';
import { sendHighWaterBytes } from '../buffer-limits.ts';
import { readDirectly } from '../direct-reads.ts';
import { connectionError } from '../errors.ts';
import { Inbox } from '../inbox.ts';
import { descriptorOf, writeNow } from '../small-writes.ts';
import { SocketWriter } from '../socket-writer.ts';
import { closeCause } from './close-cause.ts';
import { closeFrame, pingFrame, pongFrame } from './control-frames.ts';
import {
  cutIntoMessages,
  framed,
  messageBytesMax,
  shortFrameBytesMax,
  sizeOf,
  slowLinkMessageBytes,
  writeHeaderBefore,
} from './messages.ts';
import type { FrameHandler, Reading, Receivers } from './receivers.ts';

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
  readonly onClosed?: (connection: WebSocketServerConnection) => void;
}

/**
 * The ping of the heartbeat waits behind all data that was sent before, perhaps for minutes. So there are also pings
 * within the data, and their pongs show that the other end is receiving.
 */
const bytesBetweenPings = 64 * 1024;
const receiptIntervalMs = 1_000;
/** Fewer bytes are a small request or a pong. */
const receiptBytesMin = 2 * 1024;

/** The close code of a connection that has ended without a close frame. */
const abnormalClosure = 1006;

/** Leads from the socket to its connection. So all connections share the listeners, and need no closures. */
const OWNER = Symbol('connection');
type Owned = Socket & { [OWNER]: WebSocketServerConnection };

export const addressOf = (socket: Socket): string =>
  formatAddress(socket.remoteAddress ?? 'unknown', socket.remotePort ?? 0);

/**
 * The package `ws` reads and checks the received frames (receivers.ts). The connection writes its frames itself, with the
 * caller's chunks as they are, because `ws` would need them copied into one buffer for each message.
 */
export class WebSocketServerConnection implements Connection, FrameHandler {
  /** It is read at once, because a socket that was reset has none. A broker that passes on its own client's connection sets it. */
  remoteAddress: string;
  readonly peerCertificate: PeerCertificate | undefined;
  readonly #socket: Socket;
  /** It is valid while the socket is writable. -1 if all bytes have to go through the socket's stream. */
  readonly #descriptor: number;
  readonly #receivers: Receivers;
  readonly #inbox: Inbox;
  readonly #options: ServerConnectionOptions;
  readonly #messageBytes: number;
  readonly #sendsPings: boolean;
  /** Set while a message has arrived in part. */
  #reading: Reading | undefined;
  /** Created when it is needed. A connection without pings, which is a page's, does not keep it. */
  #writer: SocketWriter | undefined;
  #phase: 'open' | 'closing' | 'closed' = 'open';
  /** After the client's close frame, or one that is invalid, nothing more is read. */
  #isInputOver = false;
  #cause: Error | undefined;
  #graceTimer: TimerHandle | undefined;
  #missedHeartbeats = 0;
  #lastBytesRead = -1;
  #lastBytesWritten = -1;
  #bytesSincePing = 0;
  /** The ping of this heartbeat interval. If it leaves with other data, it needs no write of its own. */
  #ping: 'due' | 'sent' | undefined;
  /** The bytes that have arrived since the last message was sent, and when they reached `receiptBytesMin`. */
  #unansweredBytes = 0;
  #unansweredSinceMs: number | undefined;

  /** Takes a socket whose handshake is done, and whose errors destroy it. */
  constructor(
    socket: Socket,
    peerCertificate: PeerCertificate | undefined,
    receivers: Receivers,
    options: ServerConnectionOptions,
  ) {
    this.remoteAddress = addressOf(socket);
    this.peerCertificate = peerCertificate;
    this.#socket = socket;
    this.#receivers = receivers;
    this.#options = options;
    this.#inbox = new Inbox(socket);
    this.#messageBytes = options.showsProgress ? slowLinkMessageBytes : messageBytesMax;
    this.#sendsPings = options.heartbeatIntervalMs !== Infinity;
    // Only `send` puts pings between the data.
    this.#descriptor = this.#sendsPings ? -1 : descriptorOf(socket);
    if (descriptorOf(socket) >= 0) readDirectly(socket);
    (socket as Owned)[OWNER] = this;
    const { onData, onClose } = WebSocketServerConnection.#listeners;
    // The socket ends when the client has ended its side.
    socket.allowHalfOpen = false;
    socket.setTimeout(0);
    socket.setNoDelay();
    socket.pause();
    socket.on('data', onData).on('close', onClose);
  }

  static readonly #listeners = {
    onData(this: Owned, chunk: Uint8Array): void {
      const connection = this[OWNER];
      if (connection.#isInputOver) return;
      connection.#unansweredBytes += chunk.length;
      connection.#reading = connection.#receivers.read(chunk, connection, connection.#reading);
      if (connection.#unansweredBytes >= receiptBytesMin) connection.#showProgress();
    },
    onClose(this: Owned): void {
      this[OWNER].#closed();
    },
  };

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
      mayContinue = this.#write(frames);
    }
    return mayContinue;
  }

  sendBorrowed(memory: Uint8Array, end: number): boolean {
    if (!this.#isWritable) return false;
    this.#unansweredBytes = 0;
    this.#unansweredSinceMs = undefined;
    const socket = this.#socket;
    const isFree = this.#descriptor >= 0 && !this.#writer?.isBusy;
    let at = HEADROOM_BYTES;
    while (at < end && isFree && socket.writableLength === 0 && socket.writable) {
      const sizeBytes = Math.min(end - at, this.#messageBytes, shortFrameBytesMax);
      const start = writeHeaderBefore(memory, at, sizeBytes);
      at += sizeBytes;
      writeNow(socket, memory, start, at, this.#descriptor);
    }
    return at === end || this.send([new Uint8Array(memory.subarray(at, end))]);
  }

  #write(chunks: readonly Uint8Array[]): boolean {
    // Without `onSent`: a chunk may be spread over several messages, and is not sent completely with the first one.
    this.#writer ??= new SocketWriter(this.#socket, {
      onDrain: this.#drained.bind(this),
      onIdle: this.#sendsPings ? undefined : this.#dropWriter.bind(this),
    });
    return this.#writer.write(chunks);
  }

  #dropWriter(): void {
    if (!this.#writer?.isBusy) this.#writer = undefined;
  }

  #drained(): void {
    if (this.#phase === 'open') this.#inbox.handler?.onDrain();
  }

  get #isWritable(): boolean {
    return this.#phase === 'open' && this.#socket.writable;
  }

  /** The sender cannot see the progress of its data, once the buffers of its kernel or of a proxy have taken it. */
  #showProgress(): void {
    if (!this.#options.showsProgress) {
      this.#unansweredBytes = 0;
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - (this.#unansweredSinceMs ??= nowMs) < receiptIntervalMs) return;
    this.#unansweredBytes = 0;
    this.#unansweredSinceMs = nowMs;
    if (this.#isWritable && this.bufferedBytes === 0) this.#write(framed([]));
  }

  get bufferedBytes(): number {
    return this.#writer?.bufferedBytes ?? this.#socket.writableLength;
  }

  pause(): void {
    this.#inbox.pause();
    if (this.#phase === 'open' && !this.#isInputOver) this.#socket.pause();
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
    this.#socket.destroy();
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
      if ((this.#ping !== 'sent' || !isAlive) && this.#isWritable) this.#socket.write(pingFrame());
      this.#ping = 'due';
      return;
    }
    this.#cause ??= new TransportError(`${this.remoteAddress} does not respond any more.`);
    this.destroy();
  }

  onBinary(fragments: readonly Uint8Array[]): void {
    for (const fragment of fragments) if (!this.#inbox.push(fragment, true)) this.#socket.pause();
  }

  onText(): void {
    if (this.#phase !== 'open') return;
    const message = `${this.remoteAddress} sent a text message, and not a binary one.`;
    this.#cause ??= new TransportError(message);
    this.#close(1003, message);
  }

  onPing(data: Uint8Array): void {
    // A client that sends pings and reads nothing must not fill the memory with pongs.
    if (this.#isWritable && this.bufferedBytes < sendHighWaterBytes)
      this.#socket.write(pongFrame(data));
  }

  onCloseFrame(code: number, reason: string): void {
    if (this.#phase === 'open') this.#cause ??= closeCause(code, reason, this.remoteAddress);
    this.#endInput(code);
  }

  onInvalid(code: number, error: Error): void {
    this.#cause ??= connectionError(error, this.remoteAddress);
    this.#endInput(code);
  }

  /** The handler still gets the bytes that are held back for it, until the socket has closed. */
  #endInput(code: number): void {
    this.#isInputOver = true;
    this.#reading = undefined;
    if (this.#phase === 'open') this.#sendCloseFrame(code, '');
    if (this.#socket.writable) this.#socket.end();
  }

  #close(code: number, reason: string): void {
    this.#phase = 'closing';
    this.#inbox.end();
    if (!this.#isInputOver) this.#sendCloseFrame(code, reason);
  }

  /** Queued data is sent first, because the close frame is behind it in the socket. */
  #sendCloseFrame(code: number, reason: string): void {
    const socket = this.#socket;
    this.#writer?.flush();
    if (socket.writable) socket.write(closeFrame(code, reason));
    socket.resume();
    const { clock, closeGraceMs = 5_000 } = this.#options;
    this.#graceTimer = clock.setTimeout(() => socket.destroy(), closeGraceMs);
  }

  #closed(): void {
    if (this.#phase === 'open' && !this.#isInputOver)
      this.#cause ??= closeCause(abnormalClosure, '', this.remoteAddress);
    this.#phase = 'closed';
    this.#inbox.end();
    if (this.#graceTimer !== undefined) this.#options.clock.clearTimeout(this.#graceTimer);
    this.#inbox.handler?.onClose(this.#cause);
    this.#options.onClosed?.(this);
  }
}
