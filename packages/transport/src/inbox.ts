import type { ConnectionHandler } from '@odradek/ports';

interface Source {
  /** Called after `start`, and when the source may continue after a pause. */
  resume(): void;
}

/**
 * Passes the received bytes of a connection to its handler. Bytes that arrive before `start` or during a pause are kept
 * for later. `push` returns false to stop the source of the bytes, for example a socket. Some bytes may still arrive
 * after that:
 *
 * - If a socket in Node is resumed and paused within one turn of the event loop, Node reads once more.
 * - A WebSocket may have received several messages together, and delivers all of them.
 */
export class Inbox {
  readonly #source: Source;
  #handler: ConnectionHandler | undefined;
  #isPaused = false;
  #isEnded = false;
  /** Undefined while nothing is held back. */
  #held: Uint8Array[] | undefined;
  #heldBytes = 0;
  #isDelivering = false;

  constructor(source: Source) {
    this.#source = source;
  }

  get handler(): ConnectionHandler | undefined {
    return this.#handler;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Returns false if the source must stop. */
  push(chunk: Uint8Array, owned: boolean): boolean {
    if (this.#isEnded) return true;
    if (this.#handler === undefined || this.#isPaused || this.#held !== undefined) {
      (this.#held ??= []).push(owned ? chunk : chunk.slice());
      this.#heldBytes += chunk.length;
      return false;
    }
    this.#handler.onBytes(chunk, owned);
    return !this.#isPaused;
  }

  start(handler: ConnectionHandler): void {
    if (this.#handler !== undefined) throw new Error('the connection is already started');
    this.#handler = handler;
    if (!this.#isPaused) this.resume();
  }

  pause(): void {
    this.#isPaused = true;
  }

  /** Delivers the bytes that were held back, but only after the caller has returned. */
  resume(): void {
    this.#isPaused = false;
    if (this.#handler === undefined || this.#isEnded || this.#isDelivering) return;
    if (this.#held === undefined) {
      this.#source.resume();
      return;
    }
    this.#isDelivering = true;
    queueMicrotask(() => this.#deliverHeld(this.#handler!));
  }

  /** Drops all bytes from now on. */
  end(): void {
    this.#isEnded = true;
    this.#held = undefined;
    this.#heldBytes = 0;
  }

  #deliverHeld(handler: ConnectionHandler): void {
    let count = 0;
    while (this.#held !== undefined && count < this.#held.length && !this.#isPaused) {
      const chunk = this.#held[count++]!;
      this.#heldBytes -= chunk.length;
      handler.onBytes(chunk, true);
    }
    if (count === this.#held?.length) this.#held = undefined;
    else this.#held?.splice(0, count);
    this.#isDelivering = false;
    if (!this.#isPaused && !this.#isEnded) this.#source.resume();
  }
}
