/**
 * Lets the large messages for one connection take turns. One is converted at a time, and only when it could be sent, which
 * bounds the memory for a client that does not read. Small messages of other consumers pass the line.
 */
import type { Conversion, Conversions } from '../conversions.ts';
import type { Socket } from './socket.ts';

export interface OutgoingConversion<T> extends Conversion<T, void> {
  /** While this is false, the message keeps its place, and later ones may pass. It must be true for an unwanted one. */
  readonly mayBegin: () => boolean;
  /** From its beginning until `use` is called, no consumer of the connection has credit. */
  readonly holdsSocket?: boolean;
}

interface Waiter {
  readonly mayBegin: () => boolean;
  readonly begin: () => void;
}

export class OutgoingLine {
  readonly #conversions: Conversions;
  readonly #socket: Socket;
  /** The oldest comes first. */
  readonly #waiting = new Set<Waiter>();
  #begunCount = 0;
  /** A record that was just decoded is encoded in the same turn, so that decoded messages do not pile up. */
  #isInUse = false;
  #isScheduled = false;

  constructor(conversions: Conversions, socket: Socket) {
    this.#conversions = conversions;
    this.#socket = socket;
  }

  get holdsSocket(): boolean {
    return this.#socket.isHeld;
  }

  /** If the message needs several steps, the result is a promise. Its consumer must not pass another one meanwhile. */
  convert<T>(conversion: OutgoingConversion<T>): void | Promise<void> {
    const isFree = this.#begunCount === 0 && this.#waiting.size === 0;
    if (isFree || this.#isInUse) return this.#begin(conversion);
    const first = conversion.begin().next();
    if (first.done === true) return conversion.use(first.value);
    return this.#enqueue(conversion);
  }

  /** Call this when `mayBegin` of a waiting message may have become true. */
  wake(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => {
      this.#isScheduled = false;
      for (const waiter of this.#waiting) {
        if (this.#begunCount > 0) return;
        if (!waiter.mayBegin()) continue;
        this.#waiting.delete(waiter);
        waiter.begin();
      }
    });
  }

  #enqueue<T>(conversion: OutgoingConversion<T>): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.add({
        mayBegin: conversion.mayBegin,
        begin: () => resolve((async () => this.#begin(conversion))()),
      });
      this.wake();
    });
  }

  #begin<T>({ sizeBytes, begin, use, holdsSocket }: OutgoingConversion<T>): void | Promise<void> {
    let endHold: (() => void) | undefined;
    const result = this.#conversions.run(this, {
      sizeBytes,
      begin,
      use: (converted) => {
        const wasInUse = this.#isInUse;
        endHold?.();
        this.#isInUse = true;
        try {
          return use(converted);
        } finally {
          this.#isInUse = wasInUse;
        }
      },
    });
    if (!(result instanceof Promise)) return;
    this.#begunCount += 1;
    if (holdsSocket === true) endHold = this.#socket.hold();
    return result.finally(() => {
      endHold?.();
      this.#begunCount -= 1;
      this.wake();
    });
  }
}
