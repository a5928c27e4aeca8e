/**
 * Handles one connection from a ZooKeeper client. The client begins with either a session handshake or a monitoring
 * command (a "four-letter word" such as `ruok`). After a handshake, its requests are passed to the session
 * (client-session.ts).
 */
import type { Connection, ConnectionHandler, TimerHandle } from '@odradek/ports';
import { FrameTooLarge, MalformedFrame, utf8Encode } from '@odradek/protocol';
import type { Caller } from '../access/caller.ts';
import { OUTSTANDING_BYTES_MAX, QUEUED_REQUESTS_MAX } from '../limits.ts';
import { ClientSession, type SessionConnection } from './client-session.ts';
import { FrameInput } from './frame-input.ts';
import { connectSession, writeConnectResponse, type Handshake } from './handshake.ts';
import { Output } from './output.ts';
import type { ServerParts } from './server-parts.ts';

const HANDSHAKE_TIMEOUT_MS = 10_000;
/** A ping or a usual read is smaller than this, and need not wait for the pause after another client's long request. */
const BRIEF_INPUT_BYTES_MAX = 1024;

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
  readonly #input: FrameInput;
  readonly #handshakeTimer: TimerHandle;
  #state: 'new' | 'connecting' | 'serving' | 'closed' = 'new';
  #receivedAtMs = 0;
  #isPaused = false;
  /** `#readNext` will run, so a response need not start it. */
  #isReadDue = false;

  constructor(connection: Connection, caller: Caller, parts: ServerParts, onClosed: () => void) {
    const { random, clock, quorum, settings, traffic } = parts;
    this.#connection = connection;
    this.#caller = caller;
    this.#parts = parts;
    this.#onClosed = onClosed;
    this.remoteAddress = connection.remoteAddress;
    this.connectionId = random.uint32() * 2 ** 20 + (random.uint32() >>> 12);
    this.output = new Output(connection, quorum, parts.unsent, () => {
      this.counts.sent += 1;
      traffic.sent += 1;
    });
    this.#input = new FrameInput({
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
    this.#input.receive(chunk, () => this.#read());
  }

  onDrain(): void {
    this.output.drained();
    // A client that reads is alive, even while the server does not read the client's pings.
    this.session?.lease.clientIsAlive();
    this.session?.queue.advance();
    this.answered();
  }

  onClose(cause?: Error): void {
    this.close(cause?.message ?? 'the client has closed the connection');
  }

  answered(): void {
    if (!this.#isPaused || this.#isReadDue || this.session?.queue.length !== 0) return;
    this.#isReadDue = true;
    // Not within this call, because the queue is still running.
    void Promise.resolve().then(() => this.#read());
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
    this.output.closed();
    logger.debug(`connection closed: ${reason}`, { remoteAddress, sessionId: session?.sessionId });
    this.#onClosed();
  }

  #onFrame(frame: Uint8Array): void {
    this.counts.received += 1;
    this.#parts.traffic.received += 1;
    if (this.#state === 'serving') this.session!.queue.add(frame, this.#receivedAtMs);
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
    this.session = new ClientSession(result.session, sentAtMs, this.#caller, this, this.#parts);
    this.#read();
  }

  #read(): void {
    this.#isReadDue = true;
    const { work } = this.#parts;
    if (this.#input.pendingBytes <= BRIEF_INPUT_BYTES_MAX) work.runBrief(this.#readNext);
    else work.run(this.#readNext);
    if (this.#isReadDue) this.#setPaused(true);
  }

  /** Requests that were sent without waiting for the response to the handshake stay in the input until then. */
  readonly #readNext = (): boolean => {
    const queued = this.session?.queue.length ?? 0;
    const isOpen = this.#state === 'new' || this.#state === 'serving';
    if (isOpen && this.#input.canRead && !(queued >= QUEUED_REQUESTS_MAX && this.#isFull)) {
      try {
        this.#input.readNext();
      } catch (error) {
        this.fail(error);
      }
      return true;
    }
    this.#isReadDue = false;
    if (this.#state === 'closed') return false;
    this.output.flush();
    // A client without unanswered requests is never paused. So busy clients cannot keep others from their pings.
    this.#setPaused(this.#input.canRead || (queued > 0 && this.#isFull));
    return false;
  };

  get #isFull(): boolean {
    const { outstanding, settings } = this.#parts;
    return (
      this.output.isBlocked ||
      outstanding.requests >= settings.outstandingRequestsMax ||
      outstanding.bytes >= OUTSTANDING_BYTES_MAX
    );
  }

  #setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused || this.#state === 'closed') return;
    this.#isPaused = isPaused;
    if (isPaused) this.#connection.pause();
    // Resuming can deliver bytes at once.
    else void Promise.resolve().then(() => this.#isPaused || this.#connection.resume());
  }

  fail(error: unknown): void {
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
