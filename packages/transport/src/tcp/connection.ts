/** Implements the `Connection` interface over a TCP socket. */
import type { Socket } from 'node:net';
import type { Connection, ConnectionHandler, PeerCertificate } from '@odradek/ports';
import { connectionError } from '../errors.ts';
import type { Inbox } from '../inbox.ts';
import { SocketWriter, type FlushTime } from '../socket-writer.ts';

export interface TcpConnectionOptions {
  readonly closeGraceMs?: number | undefined;
  readonly onSent?: ((chunk: Uint8Array) => void) | undefined;
  readonly flushTime?: FlushTime | undefined;
  readonly peerCertificate?: PeerCertificate | undefined;
  /** Returns the cause if the other end has closed the connection without ever sending anything. */
  readonly explainSilentEnd?: (() => Error | undefined) | undefined;
}

export class TcpConnection implements Connection {
  readonly remoteAddress: string;
  readonly peerCertificate: PeerCertificate | undefined;
  readonly #socket: Socket;
  readonly #writer: SocketWriter;
  readonly #inbox: Inbox;
  readonly #closeGraceMs: number;
  #phase: 'open' | 'closing' | 'closed' = 'open';
  #cause: Error | undefined;
  #graceTimer: ReturnType<typeof setTimeout> | undefined;

  /** The socket's reader must pass incoming bytes to `inbox` (see readers.ts). */
  constructor(
    socket: Socket,
    inbox: Inbox,
    remoteAddress: string,
    {
      closeGraceMs = closeGraceMsDefault,
      onSent,
      flushTime,
      peerCertificate,
      explainSilentEnd,
    }: TcpConnectionOptions = {},
  ) {
    this.remoteAddress = remoteAddress;
    this.peerCertificate = peerCertificate;
    this.#socket = socket;
    this.#inbox = inbox;
    this.#closeGraceMs = closeGraceMs;
    const onDrain = (): void => {
      if (this.#phase === 'open') this.#inbox.handler?.onDrain();
    };
    this.#writer = new SocketWriter(socket, { onDrain, onSent }, { flushTime });
    socket.on('error', (error) => {
      this.#cause ??= connectionError(error, remoteAddress);
    });
    socket.once('end', () => {
      if (this.#phase === 'open' && socket.bytesRead === 0) this.#cause ??= explainSilentEnd?.();
      this.close();
    });
    socket.once('close', () => {
      this.#phase = 'closed';
      this.#inbox.end();
      clearTimeout(this.#graceTimer);
      this.#inbox.handler?.onClose(this.#cause);
    });
  }

  /** Starts passing received bytes to `handler`. The socket is paused until this method is called. */
  start(handler: ConnectionHandler): void {
    this.#inbox.start(handler);
    if (this.#phase === 'closed') queueMicrotask(() => handler.onClose(this.#cause));
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (this.#phase !== 'open' || !this.#socket.writable) return false;
    return this.#writer.write(chunks);
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  pause(): void {
    this.#inbox.pause();
    if (this.#phase === 'open') this.#socket.pause();
  }

  resume(): void {
    this.#inbox.resume();
  }

  /**
   * Closes the connection gracefully. If the other end does not close within `closeGraceMs`, the socket is destroyed.
   */
  close(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'closing';
    this.#inbox.end();
    this.#writer.flush();
    this.#socket.end();
    // Incoming bytes are still read, and dropped. If they stayed unread, the kernel would reset the connection, and the
    // other end would lose data that is still in flight.
    this.#socket.resume();
    this.#graceTimer = setTimeout(() => this.#socket.destroy(), this.#closeGraceMs);
    // `unref` is missing if a test runner replaces Node's timers with those of a page.
    this.#graceTimer.unref?.();
  }

  destroy(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closing';
    this.#inbox.end();
    this.#socket.destroy();
  }
}

/** How long to wait after `close` until the other end has received everything and closes, too. */
const closeGraceMsDefault = 5_000;
