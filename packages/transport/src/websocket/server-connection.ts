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
import type { WebSocket } from 'ws';
import { sendHighWaterBytes } from '../buffer-limits.ts';
import { connectionError } from '../errors.ts';
import { Inbox } from '../inbox.ts';
import { freeDescriptorOf, writeNow } from '../small-writes.ts';
import { SocketWriter } from '../socket-writer.ts';
import { closeCause } from './close-cause.ts';
import {
  cutIntoMessages,
  framed,
  messageBytesMax,
  pingFrame,
  shortFrameBytesMax,
  sizeOf,
  slowLinkMessageBytes,
  writeHeaderBefore,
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

/** Leads from the emitters to their connection. So all connections share the listeners, and need no closures. */
const OWNER = Symbol('connection');
type Owned = { [OWNER]: WebSocketServerConnection };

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
  readonly #inbox: Inbox;
  readonly #options: ServerConnectionOptions;
  /** Created when it is needed. A connection without pings, which is a page's, does not keep it. */
  #writer: SocketWriter | undefined;
  #phase: 'open' | 'closing' | 'closed' = 'open';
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

  constructor(
    webSocket: WebSocket,
    socket: Socket,
    { remoteAddress, peerCertificate }: Pick<Connection, 'remoteAddress' | 'peerCertificate'>,
    options: ServerConnectionOptions,
  ) {
    this.remoteAddress = remoteAddress;
    this.peerCertificate = peerCertificate;
    this.#webSocket = Object.assign(webSocket, { [OWNER]: this });
    this.#socket = Object.assign(socket, { [OWNER]: this });
    this.#options = options;
    this.#inbox = new Inbox(webSocket.resume.bind(webSocket));
    // `ws` passes the frames of a message as a list and does not copy them into one buffer.
    webSocket.binaryType = 'fragments';
    const { onData, onMessage, onPing, onError, onClose } = WebSocketServerConnection.#listeners;
    if (options.showsProgress) socket.on('data', onData);
    webSocket.pause();
    webSocket.on('message', onMessage).on('ping', onPing).on('error', onError).on('close', onClose);
  }

  static readonly #listeners = {
    onData(this: Owned, { length }: Uint8Array): void {
      this[OWNER].#arrived(length);
    },
    onMessage(this: unknown, data: unknown, isBinary: boolean): void {
      (this as Owned)[OWNER].#receive(data as Uint8Array[], isBinary);
    },
    onPing(this: unknown, data: Buffer): void {
      const connection = (this as Owned)[OWNER];
      // A client that sends pings and reads nothing must not fill the memory with pongs.
      if (connection.bufferedBytes < sendHighWaterBytes) connection.#webSocket.pong(data);
    },
    onError(this: unknown, error: Error): void {
      const connection = (this as Owned)[OWNER];
      connection.#cause ??= connectionError(error, connection.remoteAddress);
    },
    onClose(this: unknown, code: number, reason: Buffer): void {
      (this as Owned)[OWNER].#closed(code, reason.toString());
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
    let at = HEADROOM_BYTES;
    while (at < end && !this.#sendsPings && !this.#writer?.isBusy) {
      const descriptor = freeDescriptorOf(this.#socket);
      if (descriptor < 0) break;
      const sizeBytes = Math.min(end - at, this.#messageBytes, shortFrameBytesMax);
      writeNow(
        this.#socket,
        memory,
        writeHeaderBefore(memory, at, sizeBytes),
        at + sizeBytes,
        descriptor,
      );
      at += sizeBytes;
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

  get #messageBytes(): number {
    return this.#options.showsProgress ? slowLinkMessageBytes : messageBytesMax;
  }

  get #sendsPings(): boolean {
    return this.#options.heartbeatIntervalMs !== Infinity;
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

  #receive(fragments: readonly Uint8Array[], isBinary: boolean): void {
    if (!isBinary)
      return this.#fail(
        1003,
        new TransportError(`${this.remoteAddress} sent a text message, and not a binary one.`),
      );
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
    this.#writer?.flush();
    this.#webSocket.close(code, reason);
    this.#webSocket.resume();
    this.#graceTimer = this.#options.clock.setTimeout(
      () => this.#webSocket.terminate(),
      this.#options.closeGraceMs ?? 5_000,
    );
  }

  #closed(code: number, reason: string): void {
    if (this.#phase === 'open') this.#cause ??= closeCause(code, reason, this.remoteAddress);
    this.#phase = 'closed';
    this.#inbox.end();
    if (this.#graceTimer !== undefined) this.#options.clock.clearTimeout(this.#graceTimer);
    this.#inbox.handler?.onClose(this.#cause);
    this.#options.onClosed?.(this);
  }
}
