/** What all kinds of GET share: the chunks of one call, their memory, and cursors. */
import type { Clock, Random } from '@odradek/ports';
import { StreamError, type StreamChunk, type StreamVisit } from '@odradek/rooms/server';
import type { Call } from '../call.ts';

/** The protocol counts intervals from 9 October 2024. */
const CURSOR_EPOCH_MS = 1_728_432_000_000;
const CURSOR_INTERVAL_MS = 20_000;
const CURSOR_JITTER_MAX = 180;

export interface ReadingHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly longPollMs: number;
}

export const isAtEnd = ({ isUpToDate, info }: StreamChunk): boolean => isUpToDate && info.isClosed;

export class Reading {
  readonly call: Call;
  readonly visit: StreamVisit;
  readonly host: ReadingHost;
  readonly #clientCursor: number;
  #cursor = 0;
  #resize: ((bytes?: number) => void) | undefined;

  constructor(call: Call, visit: StreamVisit, host: ReadingHost, cursor = '') {
    this.call = call;
    this.visit = visit;
    this.host = host;
    this.#clientCursor = /^\d{1,15}$/.test(cursor) ? Number(cursor) : -1;
  }

  /** Greater than the client's, so that its next request is not answered by a cache's copy of this one. */
  get cursor(): string {
    const { clock, random } = this.host;
    const interval = Math.floor((clock.wallTimeMs() - CURSOR_EPOCH_MS) / CURSOR_INTERVAL_MS);
    this.#cursor = Math.max(this.#cursor, interval);
    if (this.#cursor <= this.#clientCursor)
      this.#cursor = this.#clientCursor + 1 + (random.uint32() % CURSOR_JITTER_MAX);
    return String(this.#cursor);
  }

  get versionHeader(): Record<string, string> {
    const { version } = this.visit;
    return version > 1 ? { 'odradek-version': String(version) } : {};
  }

  /** The last chunk has been sent by now. */
  read(offset: string, waitMs: number): Promise<StreamChunk> {
    void this.#reserve(0);
    return this.visit.read(offset, { waitMs, reserve: this.#reserve });
  }

  /** Counts what was made of the chunk, in place of the estimate. */
  hold<Body extends { readonly length: number }>(body: Body): Body {
    this.#resize?.(body.length);
    return body;
  }

  readonly #reserve = async (bytes: number): Promise<void> => {
    this.#resize?.();
    this.#resize = undefined;
    if (bytes === 0) return;
    this.#resize = await this.call.reserve(bytes).catch((error: Error) => {
      throw new StreamError('Unavailable', error.message);
    });
  };
}
