/**
 * Simulates one end of a TCP connection. As with real TCP, the bytes arrive once and in order: a lost segment is
 * retransmitted after a timeout, and delays all bytes that follow it.
 */
import { TransportError, type Connection, type ConnectionHandler } from '@odradek/ports';
import { joinedCopy } from '@odradek/ports/joined';
import type { PlannedEvent, Process } from '../time/process.ts';

/** The part of the network that the ends use. */
export interface StreamNetwork {
  transmit(from: StreamEnd, segment: Segment): void;
  /** Runs something in this process at the present time, as an event of its own. */
  soon(process: Process, kind: string, run: () => void): void;
  later(process: Process, kind: string, delayMs: number, run: () => void): void;
  forget(end: StreamEnd): void;
  /** Delivers the bytes whole or in two pieces: frames may be split anywhere. */
  split(bytes: Uint8Array, deliver: (piece: Uint8Array) => void): void;
}

export interface Segment {
  readonly bytes: Uint8Array | undefined;
  /** `fin` comes after the last bytes. `reset` discards bytes that were not read. */
  readonly end: 'fin' | 'reset' | undefined;
}

const FIN: Segment = { bytes: undefined, end: 'fin' };
const RESET: Segment = { bytes: undefined, end: 'reset' };
const BUFFER_HIGH_BYTES = 256 * 1024;
/** The bytes that the receiver's kernel accepts while its program does not read. */
const WINDOW_BYTES = 128 * 1024;
const BUFFER_LOW_BYTES = 64 * 1024;
/** How long a close waits for queued bytes. */
const CLOSE_GRACE_MS = 5_000;

/**
 * Kafka requests can still be repeated and reordered, because clients retry and use several connections.
 *
 * If the network delivers nothing any more, the two ends do not notice this at once. An end closes the connection when
 * its bytes were not acknowledged for a certain time.
 */
export class StreamEnd implements Connection {
  readonly process: Process;
  readonly remoteAddress: string;
  peer!: StreamEnd;
  bufferedBytes = 0;
  /** The next segment arrives at this time or later, which keeps the order. */
  lastArrivalMs = 0;
  /** Segments that cannot get through, in order. */
  held: Segment[] = [];
  /** Closes the connection if the held segments cannot get through in time. */
  acknowledgementTimeout: PlannedEvent | undefined;
  readonly #network: StreamNetwork;
  #state: 'open' | 'closing' | 'closed' = 'open';
  #handler: ConnectionHandler | undefined;
  #inbox: Uint8Array[] = [];
  #inboxAt = 0;
  #hasFin = false;
  #isPaused = false;
  #isCongested = false;
  #hasReportedClose = false;
  #cause: Error | undefined;
  /**
   * The number of bytes that may still arrive. After the peer was destroyed, only the bytes arrive that its kernel had
   * already sent.
   */
  #receivableBytes = Infinity;

  constructor(network: StreamNetwork, process: Process, remoteAddress: string) {
    this.#network = network;
    this.process = process;
    this.remoteAddress = remoteAddress;
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  start(handler: ConnectionHandler): void {
    if (this.#handler !== undefined) throw new Error('the connection is already started');
    this.#handler = handler;
    if (this.#state === 'closed' || this.#hasFin || this.#inbox.length > 0)
      this.#network.soon(this.process, 'start', () => this.#continue());
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (this.#state !== 'open' || !this.process.isAlive) return false;
    // A copy: the receiver may change its bytes, and the sender may have to send them again.
    const bytes = joinedCopy(chunks);
    if (bytes.length === 0) return !this.#isCongested;
    this.bufferedBytes += bytes.length;
    this.#network.transmit(this, { bytes, end: undefined });
    if (this.bufferedBytes >= BUFFER_HIGH_BYTES) this.#isCongested = true;
    return !this.#isCongested;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.#inbox.length > this.#inboxAt || this.#hasFin)
      this.#network.soon(this.process, 'resume', () => this.#continue());
  }

  close(): void {
    if (this.#state !== 'open' || !this.process.isAlive) return;
    this.#state = 'closing';
    this.#dropInbox();
    this.#network.transmit(this, FIN);
    this.#network.later(this.process, 'close grace', CLOSE_GRACE_MS, () => this.finish());
  }

  destroy(): void {
    if (this.#state === 'closed' || !this.process.isAlive) return;
    this.held = [];
    this.#network.transmit(this, RESET);
    this.peer.loseBeyondWindow();
    this.finish();
  }

  // The following methods are for the network.

  /** A segment from the peer has arrived. */
  receive({ bytes, end }: Segment): void {
    const sender = this.peer;
    if (bytes !== undefined) {
      this.#receivableBytes -= bytes.length;
      if (this.#state !== 'open' || this.#receivableBytes < 0) {
        sender.credit(bytes.length);
        return;
      }
      this.#network.split(bytes, (piece) => this.#inbox.push(piece));
      this.#whenRunning(() => this.#deliver());
    } else if (end === 'fin') {
      this.#hasFin = true;
      // The sender's close is complete when this end has received everything.
      sender.finish();
      this.#whenRunning(() => this.#deliver());
    } else this.finish(new TransportError(`${this.remoteAddress} reset the connection`));
  }

  /** The peer was destroyed: bytes beyond the receive window had not left its machine, and are lost. */
  loseBeyondWindow(): void {
    let sizeBytes = 0;
    const kept = this.#inbox.findIndex((bytes, at) => {
      if (at >= this.#inboxAt) sizeBytes += bytes.length;
      return sizeBytes > WINDOW_BYTES;
    });
    if (kept >= 0) this.#inbox.length = kept;
    this.#receivableBytes = WINDOW_BYTES - Math.min(sizeBytes, WINDOW_BYTES);
  }

  /** The receiver has read these bytes. */
  credit(sizeBytes: number): void {
    this.bufferedBytes -= sizeBytes;
    if (!this.#isCongested || this.bufferedBytes > BUFFER_LOW_BYTES) return;
    this.#isCongested = false;
    this.#network.soon(this.process, 'drain', () => {
      if (this.#state === 'open') this.#handler?.onDrain();
    });
  }

  /** Closes this end. Its owner is notified later, in an event of its own. */
  finish(cause?: Error): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#cause = cause;
    this.#dropInbox();
    this.held = [];
    this.bufferedBytes = 0;
    this.#network.forget(this);
    if (this.#handler !== undefined)
      this.#network.soon(this.process, 'closed', () => this.#reportClosed());
  }

  #whenRunning(task: () => void): void {
    if (this.process.isPaused) this.#network.soon(this.process, 'deliver', task);
    else task();
  }

  #continue(): void {
    if (this.#state === 'closed') this.#reportClosed();
    else this.#deliver();
  }

  #deliver(): void {
    const handler = this.#handler;
    if (handler === undefined) return;
    while (this.#state === 'open' && !this.#isPaused && this.#inboxAt < this.#inbox.length) {
      const bytes = this.#inbox[this.#inboxAt]!;
      this.#inboxAt += 1;
      this.peer.credit(bytes.length);
      handler.onBytes(bytes, true);
    }
    if (this.#inboxAt < this.#inbox.length) return;
    this.#dropInbox();
    if (this.#hasFin && this.#state !== 'closed') this.finish();
  }

  #dropInbox(): void {
    this.#inbox = [];
    this.#inboxAt = 0;
  }

  #reportClosed(): void {
    if (this.#hasReportedClose) return;
    this.#hasReportedClose = true;
    this.#handler?.onClose(this.#cause);
  }
}
