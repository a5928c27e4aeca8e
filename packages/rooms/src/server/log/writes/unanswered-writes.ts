/** Limits how many writes of the server wait for their outcome, and for how long. One timer serves all of them. */
import { OutcomeUnknown } from '@odradek/client';
import type { Clock, TimerHandle } from '@odradek/ports';
import type { RoomLog } from './appender.ts';

const COUNT_MAX = 100_000;
const BYTES_MAX = 64 * 1024 * 1024;
/** Each partition may have this share of the limits even if others have used them up. */
const RESERVED_SHARE = 1 / 100;
const TIMEOUT_MS = 120_000;

export interface UnansweredWrite {
  readonly log: RoomLog;
  readonly bytes: number;
  /** Why it was last delayed. */
  readonly cause: unknown;
  /** It must call `delete`. */
  giveUp(error: Error): void;
}

interface Load {
  count: number;
  bytes: number;
}

export class UnansweredWrites {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  /** When each write has begun to wait. The oldest comes first. */
  readonly #startsMs = new Map<UnansweredWrite, number>();
  readonly #loads = new WeakMap<RoomLog, Load>();
  #bytes = 0;
  /** Runs while any write waits, and ends no later than the time of the oldest. */
  #timer: TimerHandle | undefined;

  constructor(clock: Clock, bytesMax: number = BYTES_MAX) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  hasRoomFor(log: RoomLog): boolean {
    if (this.#startsMs.size < COUNT_MAX && this.#bytes <= this.#bytesMax) return true;
    const { count, bytes } = this.#loadOf(log);
    return count < COUNT_MAX * RESERVED_SHARE && bytes <= this.#bytesMax * RESERVED_SHARE;
  }

  has(write: UnansweredWrite): boolean {
    return this.#startsMs.has(write);
  }

  /** The oldest comes first. */
  all(): Iterable<UnansweredWrite> {
    return this.#startsMs.keys();
  }

  add(write: UnansweredWrite): void {
    const load = this.#loadOf(write.log);
    load.count++;
    load.bytes += write.bytes;
    this.#bytes += write.bytes;
    this.#startsMs.set(write, this.#clock.monotonicMs());
    this.#timer ??= this.#clock.setTimeout(this.#giveUpLate, TIMEOUT_MS);
  }

  delete(write: UnansweredWrite): void {
    if (!this.#startsMs.delete(write)) return;
    const load = this.#loadOf(write.log);
    load.count--;
    load.bytes -= write.bytes;
    this.#bytes -= write.bytes;
    if (this.#startsMs.size > 0) return;
    this.#clock.clearTimeout(this.#timer!);
    this.#timer = undefined;
  }

  #loadOf(log: RoomLog): Load {
    let load = this.#loads.get(log);
    if (load === undefined) this.#loads.set(log, (load = { count: 0, bytes: 0 }));
    return load;
  }

  readonly #giveUpLate = (): void => {
    const nowMs = this.#clock.monotonicMs();
    for (const [write, startMs] of this.#startsMs) {
      const leftMs = Math.round(startMs + TIMEOUT_MS - nowMs);
      if (leftMs > 0) {
        this.#timer = this.#clock.setTimeout(this.#giveUpLate, leftMs);
        return;
      }
      const message = `the cluster has not confirmed the record within ${TIMEOUT_MS} ms`;
      write.giveUp(new OutcomeUnknown(message, { cause: write.cause }));
    }
  };
}
