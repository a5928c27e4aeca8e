/**
 * Handles one connection from a ZooKeeper client. The client begins with either a session handshake or a monitoring
 * command (a "four-letter word" such as `ruok`). After a handshake, its requests are passed to the session
 * (client-session.ts).
 */
import type { Connection, ConnectionHandler, TimerHandle } from '@odradek/ports';
import { FrameReader, FrameTooLarge, MalformedFrame, utf8Encode } from '@odradek/protocol';
import type { Caller } from '../access/caller.ts';
import { ClientSession, type SessionConnection } from './client-session.ts';
import { connectSession, writeConnectResponse, type Handshake } from './handshake.ts';
import { Output } from './output.ts';
import type { ServerParts } from './server-parts.ts';

const HANDSHAKE_TIMEOUT_MS = 10_000;
const OUTSTANDING_BYTES_MAX = 64 * 1024 * 1024;

export class ClientConnection implements ConnectionHandler, SessionConnection {
  readonly connectionId: number;
  readonly output: Output;
  readonly remoteAddress: string;
  readonly counts = { received: 0, sent: 0 };
  session: ClientSession | undefined;
  readonly #connection: Connection;
  readonly #caller: Caller;
  readonly #parts: ServerParts;
  readonly #onClosed: () => void;
  readonly #frames: FrameReader;
  readonly #handshakeTimer: TimerHandle;
  #state: 'new' | 'connecting' | 'serving' | 'closed' = 'new';
  /** Requests that were sent without waiting for the response to the handshake. */
  readonly #early: Uint8Array[] = [];
  #receivedAtMs = 0;
  #isPaused = false;

  constructor(connection: Connection, caller: Caller, parts: ServerParts, onClosed: () => void) {
    const { random, clock, quorum, settings, traffic } = parts;
    this.#connection = connection;
    this.#caller = caller;
    this.#parts = parts;
    this.#onClosed = onClosed;
    this.remoteAddress = connection.remoteAddress;
    this.connectionId = random.uint32() * 2 ** 20 + (random.uint32() >>> 12);
    this.output = new Output(connection, quorum, () => {
      this.counts.sent += 1;
      traffic.sent += 1;
    });
    this.#frames = new FrameReader({
      frameBytesMax: settings.requestBytesMax,
      onFrame: (frame) => this.#onFrame(frame),
    });
    this.#handshakeTimer = clock.setTimeout(
      () => this.close('the handshake has taken too long'),
      HANDSHAKE_TIMEOUT_MS,
    );
  }

  onBytes(chunk: Uint8Array): void {
    this.#receivedAtMs = this.#parts.clock.monotonicMs();
    this.session?.lease.clientIsAlive();
    try {
      this.#frames.push(chunk, false);
    } catch (error) {
      return this.#onError(error);
    }
    this.output.flush();
    this.#pauseAtLimit();
  }

  onDrain(): void {
    this.output.isBlocked = false;
    // A client that reads is alive, even while the server does not read the client's pings.
    this.session?.lease.clientIsAlive();
    this.session?.queue.advance();
    this.answered();
  }

  onClose(cause?: Error): void {
    this.close(cause?.message ?? 'the client has closed the connection');
  }

  answered(): void {
    if (!this.#isPaused || this.session?.queue.length !== 0) return;
    this.#isPaused = false;
    // Resuming can deliver bytes at once, and the queue is still running.
    void Promise.resolve().then(() => this.#isPaused || this.#connection.resume());
  }

  close(reason: string): void {
    if (this.#state === 'closed') return;
    const { clock, logger } = this.#parts;
    const { remoteAddress, session } = this;
    this.#state = 'closed';
    clock.clearTimeout(this.#handshakeTimer);
    session?.stop();
    // A client that has stopped reading would keep a regular close from ever ending.
    if (this.output.isBlocked) this.#connection.destroy();
    else {
      this.output.flush();
      this.#connection.close();
    }
    logger.debug(`connection closed: ${reason}`, { remoteAddress, sessionId: session?.sessionId });
    this.#onClosed();
  }

  #onFrame(frame: Uint8Array): void {
    this.counts.received += 1;
    this.#parts.traffic.received += 1;
    if (this.#state === 'serving') this.session!.queue.add(frame, this.#receivedAtMs);
    else if (this.#state === 'connecting') this.#early.push(frame.slice());
    else if (this.#state === 'new') {
      const sentAtMs = this.#receivedAtMs;
      this.#state = 'connecting';
      connectSession(frame, this.connectionId, this.#parts, (result) =>
        this.#connected(result, sentAtMs),
      );
    }
  }

  #connected(result: Handshake, sentAtMs: number): void {
    if (this.#state === 'closed') return;
    if (result.status === 'failed') return this.close(result.reason);
    writeConnectResponse(
      this.output.writer,
      result.status === 'connected' ? result.session : undefined,
    );
    if (result.status === 'expired') return this.close('the session has expired');
    this.#parts.clock.clearTimeout(this.#handshakeTimer);
    this.#state = 'serving';
    const session = new ClientSession(result.session, sentAtMs, this.#caller, this, this.#parts);
    this.session = session;
    try {
      for (const frame of this.#early.splice(0))
        if (this.#state === 'serving') session.queue.add(frame, sentAtMs);
    } catch (error) {
      return this.#onError(error);
    }
    this.output.flush();
    this.answered();
  }

  /** A client without unanswered requests is never paused. So busy clients cannot keep others from their pings. */
  #pauseAtLimit(): void {
    const { outstanding, settings } = this.#parts;
    const isFull =
      this.output.isBlocked ||
      outstanding.requests >= settings.outstandingRequestsMax ||
      outstanding.bytes >= OUTSTANDING_BYTES_MAX;
    if (this.#early.length === 0 && !(isFull && (this.session?.queue.length ?? 0) > 0)) return;
    this.#isPaused = true;
    this.#connection.pause();
  }

  #onError(error: unknown): void {
    const { logger, answerWord } = this.#parts;
    const { remoteAddress } = this;
    const word =
      this.#state === 'new' && error instanceof FrameTooLarge ? wordOf(error.sizeBytes) : undefined;
    if (word !== undefined) this.output.writer.raw(utf8Encode(answerWord(word)));
    else if (error instanceof FrameTooLarge)
      logger.warn(`connection closed: ${error.message} (zookeeper.max.request.bytes)`, {
        remoteAddress,
      });
    else if (error instanceof MalformedFrame)
      logger.warn(`connection closed: ${error.message}`, { remoteAddress });
    else logger.error('a request has failed', { remoteAddress, error });
    this.close(word === undefined ? 'an error' : `the word ${word} is answered`);
  }
}

/** A four-letter word takes the place of the first frame's length, and is far larger than any valid length. */
function wordOf(length: number): string | undefined {
  const word = String.fromCharCode(...[24, 16, 8, 0].map((shift) => (length >>> shift) & 0xff));
  return /^[a-z]{4}$/.test(word) ? word : undefined;
}
