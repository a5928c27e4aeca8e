/**
 * A page's hibernating WebSocket as a connection. The runtime has no backpressure in either direction. So the socket
 * counts what the page has not confirmed (transport/src/websocket/to-the-edge.ts), and limits what it holds back.
 */
import type { Connection, ConnectionHandler, Random } from '@odradek/ports';
import { Inbox } from '@odradek/transport/inbox';
import { RECEIPT_PREFIX } from '@odradek/transport/to-the-edge';
import { slowLinkMessageBytes } from '@odradek/transport/websocket-client';
import type { HibernatingSocket } from '../runtime.ts';

const KIB = 1024;
const RECEIPT_BYTES = 16 * KIB;
/** Every page may have this much unconfirmed, however slow the others are. */
const OWN_BYTES = 2 * RECEIPT_BYTES;
const WINDOW_BYTES = 1024 * KIB;
/** What all pages together may have beyond their own bytes. */
const SHARED_BYTES = 8 * WINDOW_BYTES;
/** Received bytes that all pages together may have waiting, while the server does not read from them. */
const HELD_BYTES_MAX = 12 * WINDOW_BYTES;

/** What the sockets of an object have in common. */
export interface SocketPool {
  sharedBytes: number;
  heldBytes: number;
  readonly random: Random;
  onEnd(socket: PageSocket): void;
}

export class PageSocket implements Connection {
  readonly socket: HibernatingSocket;
  readonly remoteAddress: string;
  /** The head of the request that has opened it, for `authenticate`. */
  readonly request: string;
  readonly #pool: SocketPool;
  readonly #inbox = new Inbox({ resume: () => this.#countHeld() });
  /** The texts that the page has yet to send back, each with the bytes that it confirms. Oldest first. */
  readonly #receipts: { readonly text: string; readonly bytes: number }[] = [];
  #unconfirmedBytes = 0;
  /** The part of them for which no receipt was asked yet. */
  #unaskedBytes = 0;
  #heldBytes = 0;
  #isBlocked = false;
  #isEnded = false;

  constructor(
    pool: SocketPool,
    socket: HibernatingSocket,
    {
      remoteAddress,
      request,
      bufferedBytes,
    }: Pick<PageSocket, 'remoteAddress' | 'request' | 'bufferedBytes'>,
  ) {
    this.#pool = pool;
    this.socket = socket;
    this.remoteAddress = remoteAddress;
    this.request = request;
    this.#unaskedBytes = bufferedBytes;
    this.#addUnconfirmed(bufferedBytes);
  }

  get bufferedBytes(): number {
    return this.#unconfirmedBytes;
  }

  start(handler: ConnectionHandler): void {
    this.#inbox.start(handler);
  }

  send(chunks: readonly Uint8Array[]): boolean {
    for (const chunk of chunks)
      for (let at = 0; at < chunk.length && !this.#isEnded; at += slowLinkMessageBytes) {
        const message = chunk.subarray(at, at + slowLinkMessageBytes);
        this.#addUnconfirmed(message.length);
        this.#unaskedBytes += message.length;
        this.#write(message);
        if (this.#unaskedBytes >= RECEIPT_BYTES) this.askForReceipt();
      }
    this.#isBlocked ||= !this.#hasRoom(WINDOW_BYTES);
    return !this.#isBlocked && !this.#isEnded;
  }

  /** A page cannot guess the text, so it cannot confirm what it has not read. */
  askForReceipt(): void {
    const text = RECEIPT_PREFIX + this.#pool.random.uint32().toString(36);
    this.#receipts.push({ text, bytes: this.#unaskedBytes });
    this.#unaskedBytes = 0;
    this.#write(text);
  }

  receive(message: ArrayBuffer | string): void {
    if (typeof message === 'string') return this.#confirm(message);
    this.#inbox.push(new Uint8Array(message), true);
    this.#countHeld();
    if (this.#heldBytes > OWN_BYTES && this.#pool.heldBytes > HELD_BYTES_MAX)
      this.end(1013, 'the server has too many unread messages');
  }

  pause(): void {
    this.#inbox.pause();
  }

  resume(): void {
    this.#inbox.resume();
  }

  close(): void {
    this.end(1000);
  }

  /** The runtime cannot drop what is queued. */
  destroy(): void {
    this.end(1000);
  }

  end(code: number, reason?: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    closeSocket(this.socket, code, reason);
    this.#inbox.end();
    this.#countHeld();
    this.#addUnconfirmed(-this.#unconfirmedBytes);
    this.#pool.onEnd(this);
    queueMicrotask(() => this.#inbox.handler?.onClose());
  }

  #write(message: Uint8Array | string): void {
    try {
      this.socket.send(message);
    } catch {
      // The page has gone, and the event that says so is on its way.
      this.end(1000);
    }
  }

  /** Ignores a text that was not asked for: it may answer a request from before the last sleep. */
  #confirm(text: string): void {
    if (text !== this.#receipts[0]?.text) return;
    this.#addUnconfirmed(-this.#receipts.shift()!.bytes);
    // For the server this is a sign of life, however long the page takes for a whole window.
    this.#inbox.handler?.onBytes(new Uint8Array(0), true);
    if (!this.#isBlocked || !this.#hasRoom(WINDOW_BYTES / 2)) return;
    this.#isBlocked = false;
    this.#inbox.handler?.onDrain();
  }

  #hasRoom(windowBytes: number): boolean {
    return (
      this.#unconfirmedBytes < (this.#pool.sharedBytes < SHARED_BYTES ? windowBytes : OWN_BYTES)
    );
  }

  #addUnconfirmed(bytes: number): void {
    const sharedBefore = Math.max(0, this.#unconfirmedBytes - OWN_BYTES);
    this.#unconfirmedBytes += bytes;
    this.#pool.sharedBytes += Math.max(0, this.#unconfirmedBytes - OWN_BYTES) - sharedBefore;
  }

  #countHeld(): void {
    this.#pool.heldBytes += this.#inbox.heldBytes - this.#heldBytes;
    this.#heldBytes = this.#inbox.heldBytes;
  }
}

export function closeSocket(socket: HibernatingSocket, code: number, reason?: string): void {
  try {
    socket.close(code, reason);
  } catch {
    // It is closed already.
  }
}
