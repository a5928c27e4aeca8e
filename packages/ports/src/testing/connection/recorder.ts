/**
 * Helpers for testing connections. `Recorder` is a connection handler that records the callbacks it receives, and
 * `patternBytes` generates test data to send.
 */
import { joinedCopy } from '../../joined.ts';
import type { Connection, ConnectionHandler } from '../../transport.ts';

/** The constructor starts the connection. */
export class Recorder implements ConnectionHandler {
  sizeBytes = 0;
  chunkCount = 0;
  drainCount = 0;
  closeCount = 0;
  cause: Error | undefined;
  readonly closed: Promise<void>;
  readonly #chunks: Uint8Array[] = [];
  readonly #afterBytes: (() => void) | undefined;
  #waiting: { readonly isMet: () => boolean; readonly resolve: () => void }[] = [];

  constructor(connection: Connection, afterBytes?: () => void) {
    this.#afterBytes = afterBytes;
    this.closed = this.called(() => this.closeCount > 0);
    connection.start(this);
  }

  onBytes(chunk: Uint8Array, owned: boolean): void {
    this.#assertOpen('onBytes');
    this.#chunks.push(owned ? chunk : chunk.slice());
    this.sizeBytes += chunk.length;
    this.chunkCount++;
    this.#afterBytes?.();
    this.#wake();
  }

  onDrain(): void {
    this.#assertOpen('onDrain');
    this.drainCount++;
    this.#wake();
  }

  onClose(cause?: Error): void {
    this.closeCount++;
    this.cause = cause;
    this.#wake();
  }

  bytesAtLeast(count: number): Promise<void> {
    return this.called(() => this.sizeBytes >= count);
  }

  /** Resolves when the condition is met now or after one of this handler's calls. */
  called(isMet: () => boolean): Promise<void> {
    if (isMet()) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ isMet, resolve }));
  }

  joined(): Uint8Array {
    return joinedCopy(this.#chunks);
  }

  #assertOpen(call: string): void {
    if (this.closeCount > 0) throw new Error(`${call} was called after onClose`);
  }

  #wake(): void {
    const ready = this.#waiting.filter((waiting) => waiting.isMet());
    this.#waiting = this.#waiting.filter((waiting) => !ready.includes(waiting));
    for (const waiting of ready) waiting.resolve();
  }
}

/** Bytes without a short period, so that a test notices a lost or repeated part. */
export function patternBytes(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = (i ^ (i >>> 8) ^ (i >>> 15)) * 31;
  return bytes;
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** One turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 0));
}
