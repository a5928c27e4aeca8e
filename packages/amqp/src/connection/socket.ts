/**
 * Wraps the socket of an AMQP connection (0-9-1 or 1.0). The wrapper batches outgoing frames, applies backpressure in
 * both directions, and monitors heartbeats.
 */
import type { Clock, Connection, TimerHandle } from '@odradek/ports';
import { MESSAGE_BYTES_MAX, UNSENT_BYTES_MAX, UNSTORED_BYTES_MAX } from '../limits.ts';
import { ByteWriter } from '../values/bytes.ts';

/** A client that sends requests and reads no answers is not read any further at this size. */
const UNREAD_BYTES_MAX = 2 * MESSAGE_BYTES_MAX;

export class Socket {
  /** Called when messages may be sent again, after `isCongested` was true. */
  onWritable: () => void = () => {};
  /** Called when frames may be read again, after `isFull` was true or a login was checked. */
  onReadable: () => void = () => {};
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #output = new ByteWriter();
  #isFlushScheduled = false;
  #awaitsDrain = false;
  #holdCount = 0;
  #unstoredBytes = 0;
  #wasFull = false;
  #isEnded = false;
  #lastSentMs: number;
  #lastReceivedMs: number;
  #heartbeatTimer: TimerHandle | undefined;

  constructor(connection: Connection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    this.#lastSentMs = this.#lastReceivedMs = clock.monotonicMs();
  }

  /** While this is true, consumers get no further messages. */
  get isCongested(): boolean {
    return (
      this.#isEnded || this.#awaitsDrain || this.isHeld || this.#output.length >= UNSENT_BYTES_MAX
    );
  }

  get isHeld(): boolean {
    return this.#holdCount > 0;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** While this is true, no further frames are read. */
  get isFull(): boolean {
    return (
      this.#unstoredBytes > UNSTORED_BYTES_MAX ||
      this.#output.length > UNREAD_BYTES_MAX ||
      (this.#awaitsDrain && this.#connection.bufferedBytes > UNREAD_BYTES_MAX)
    );
  }

  /** Returns the writer for frames. All frames of the code that runs now are sent together. */
  get output(): ByteWriter {
    if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true;
      void Promise.resolve().then(() => this.#flush());
    }
    return this.#output;
  }

  /** The socket counts as congested until the result is called for the first time. */
  hold(): () => void {
    let isHeld = true;
    this.#holdCount += 1;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#holdCount -= 1;
      // Not within this call, because the message of the caller comes first.
      void Promise.resolve().then(() => this.onWritable());
    };
  }

  received(): void {
    this.#lastReceivedMs = this.#clock.monotonicMs();
  }

  drained(): void {
    this.#awaitsDrain = false;
    this.#watchRoom();
    this.onWritable();
  }

  /** Counts received bytes that wait in memory. Call it again with the negative number when they are stored. */
  countUnstored(bytes: number): void {
    this.#unstoredBytes += bytes;
    this.#watchRoom();
  }

  /** A time of 0 turns its direction off. */
  watchHeartbeats(options: {
    readonly sendEveryMs: number;
    readonly silenceMsMax: number;
    readonly send: () => void;
    readonly onSilence: () => void;
  }): void {
    const { sendEveryMs, silenceMsMax, send, onSilence } = options;
    const intervalMs = Math.min(sendEveryMs / 2 || Infinity, silenceMsMax / 4 || Infinity);
    if (intervalMs === Infinity || this.#isEnded) return;
    const check = (): void => {
      const nowMs = this.#clock.monotonicMs();
      // While the server does not read, it cannot see heartbeats.
      if (this.#unstoredBytes > UNSTORED_BYTES_MAX) this.#lastReceivedMs = nowMs;
      if (silenceMsMax > 0 && nowMs - this.#lastReceivedMs > silenceMsMax) return onSilence();
      if (sendEveryMs > 0 && nowMs - this.#lastSentMs >= sendEveryMs / 2) send();
      this.#heartbeatTimer = this.#clock.setTimeout(check, intervalMs);
    };
    this.#heartbeatTimer = this.#clock.setTimeout(check, intervalMs);
  }

  /** Sends the remaining frames, and closes the connection. */
  end(): void {
    this.#flush();
    this.#isEnded = true;
    if (this.#heartbeatTimer !== undefined) this.#clock.clearTimeout(this.#heartbeatTimer);
    this.#connection.close();
  }

  #flush(): void {
    this.#isFlushScheduled = false;
    this.#wasFull ||= this.isFull;
    const wasCongested = this.#output.length >= UNSENT_BYTES_MAX;
    const bytes = this.#output.take();
    if (this.#isEnded || bytes.length === 0) return;
    this.#lastSentMs = this.#clock.monotonicMs();
    if (!this.#connection.send([bytes])) this.#awaitsDrain = true;
    this.#watchRoom();
    if (wasCongested && !this.#awaitsDrain) this.onWritable();
  }

  #watchRoom(): void {
    const { isFull } = this;
    // Not within this call, because its caller does not expect further frames.
    if (this.#wasFull && !isFull) void Promise.resolve().then(() => this.onReadable());
    this.#wasFull = isFull;
  }
}
