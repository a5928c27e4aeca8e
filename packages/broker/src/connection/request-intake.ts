/**
 * Splits the byte stream of one connection into requests, and applies backpressure. It stops reading the socket when
 * the connection reaches its limit of in-flight requests or unsent responses, or when all connections together reach
 * the broker's limits (request-budget.ts).
 */
import type { Clock, Connection, TimerHandle } from '@odradek/ports';
import { FrameReader } from '@odradek/protocol';
import {
  COUNTED_WORK_MS_MIN,
  REQUEST_BYTES_IN_FLIGHT_PER_CONNECTION_MAX,
  RESPONSE_BYTES_BUFFERED_PER_CONNECTION_MAX,
  WORK_MS_BETWEEN_RESTS,
} from '../limits.ts';
import type { RequestBudget } from './request-budget.ts';
import type { ResponseQueue } from './response-queue.ts';

export interface RequestIntakeOptions {
  readonly connection: Connection;
  readonly responses: ResponseQueue;
  readonly requestBytesMax: number;
  readonly requestsInFlightMax: number;
  readonly budget: RequestBudget;
  readonly clock: Clock;
  /** The bytes of a request are valid only during the call, unless `owned` is true. */
  readonly onRequest: (frame: Uint8Array, owned: boolean) => void;
}

export class RequestIntake {
  readonly #options: RequestIntakeOptions;
  readonly #frames: FrameReader;
  #requestsInFlightMax: number;
  /** Complete requests that arrived while there was no room. They all come from one network chunk. */
  #backlog: Uint8Array[] = [];
  /** Index of the next request in the backlog. */
  #next = 0;
  #isPaused = false;
  #isStopped = false;
  #isHeldBack = false;
  /** Work since the last pause for other connections. */
  #workedMs = 0;
  /** Set during a pause for other connections. */
  #rest: TimerHandle | undefined;
  /** Set while the client is throttled, which ends at `#throttledUntilMs`. */
  #throttling: TimerHandle | undefined;
  #throttledUntilMs = 0;

  constructor(options: RequestIntakeOptions) {
    this.#options = options;
    this.#requestsInFlightMax = options.requestsInFlightMax;
    this.#frames = new FrameReader({
      frameBytesMax: options.requestBytesMax,
      onFrame: (frame, owned) => this.#receive(frame, owned),
    });
  }

  /** Requests that have arrived and are not passed on yet. */
  get backlogSize(): number {
    return this.#backlog.length - this.#next;
  }

  /** Throws when the bytes cannot be split into requests. */
  push(chunk: Uint8Array, owned: boolean): void {
    this.#frames.push(chunk, owned);
  }

  /** Sets other limits for the requests that follow. */
  limit(requestBytesMax: number, requestsInFlightMax: number): void {
    this.#frames.frameBytesMax = requestBytesMax;
    this.#requestsInFlightMax = requestsInFlightMax;
  }

  /** Drops requests that are not passed on yet, and reads no more. */
  stop(): void {
    this.#isStopped = true;
    this.#clearBacklog();
    this.#pause();
  }

  /** Releases timers and callbacks when the connection has ended. */
  close(): void {
    this.#isStopped = true;
    for (const timer of [this.#rest, this.#throttling])
      if (timer !== undefined) this.#options.clock.clearTimeout(timer);
    this.#options.budget.forget(this.proceed);
    this.#clearBacklog();
  }

  /** Takes back the request that was just passed on. The returned function passes it on again. */
  holdBack(frame: Uint8Array): () => void {
    this.#isHeldBack = true;
    this.#backlog.splice(this.#next, 0, frame);
    this.#pause();
    return () => {
      this.#isHeldBack = false;
      this.proceed();
    };
  }

  /** Reads no requests for this time, because the client is over a quota. Returns by how much the wait gets longer. */
  throttle(waitMs: number): number {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const beforeMs = Math.max(nowMs, this.#throttledUntilMs);
    if (this.#isStopped || nowMs + waitMs <= beforeMs) return 0;
    this.#throttledUntilMs = nowMs + waitMs;
    if (this.#throttling !== undefined) clock.clearTimeout(this.#throttling);
    this.#throttling = clock.setTimeout(() => {
      this.#throttling = undefined;
      this.proceed();
    }, waitMs);
    this.#pause();
    return this.#throttledUntilMs - beforeMs;
  }

  /**
   * Counts the time for which a request blocked the event loop. When enough has added up, this connection pauses, so
   * that other connections get their turn.
   */
  noteWork(tookMs: number): void {
    if (tookMs < COUNTED_WORK_MS_MIN) return;
    this.#workedMs += tookMs;
    if (this.#workedMs < WORK_MS_BETWEEN_RESTS || this.#rest !== undefined) return;
    this.#workedMs = 0;
    // Other connections need several turns of the event loop for one response, so a longer pause follows longer work.
    const restMs = tookMs < WORK_MS_BETWEEN_RESTS ? 0 : tookMs / 2;
    this.#rest = this.#options.clock.setTimeout(() => {
      this.#rest = undefined;
      this.proceed();
    }, restMs);
  }

  /** Passes on the backlog while there is room, then reads the socket again. Call it when there may be room again. */
  readonly proceed = (): void => {
    if (this.#isStopped || !this.#isPaused) return;
    while (this.#next < this.#backlog.length && this.#hasRoom()) {
      this.#options.onRequest(this.#backlog[this.#next++]!, true);
      if (this.#isStopped) return;
    }
    if (this.#next < this.#backlog.length || !this.#hasRoom()) {
      if (!this.#options.budget.hasRoom) this.#options.budget.whenRoom(this.proceed);
      return;
    }
    this.#clearBacklog();
    this.#isPaused = false;
    this.#options.connection.resume();
  };

  #receive(frame: Uint8Array, owned: boolean): void {
    if (this.#isStopped) return;
    if (this.#next < this.#backlog.length || !this.#hasRoom()) {
      this.#backlog.push(owned ? frame : frame.slice());
      this.#pause();
      return;
    }
    this.#options.onRequest(frame, owned);
  }

  #hasRoom(): boolean {
    const { responses, connection, budget } = this.#options;
    return (
      !this.#isHeldBack &&
      this.#rest === undefined &&
      this.#throttling === undefined &&
      responses.size < this.#requestsInFlightMax &&
      responses.requestBytes < REQUEST_BYTES_IN_FLIGHT_PER_CONNECTION_MAX &&
      connection.bufferedBytes < RESPONSE_BYTES_BUFFERED_PER_CONNECTION_MAX &&
      budget.hasRoom
    );
  }

  #pause(): void {
    if (!this.#isStopped && !this.#options.budget.hasRoom)
      this.#options.budget.whenRoom(this.proceed);
    if (this.#isPaused) return;
    this.#isPaused = true;
    this.#options.connection.pause();
  }

  #clearBacklog(): void {
    this.#backlog = [];
    this.#next = 0;
  }
}
