/** Limits how many writes of the server wait for their outcome, and for how long. One timer serves all of them. */
import { OutcomeUnknown } from '@odradek/client';
import type { Clock, TimerHandle } from '@odradek/ports';
import type { RoomLog } from './appender.ts';
import { Ledger, type LedgerEntry } from './ledger.ts';
import { obstacleOf } from './obstacle.ts';

const COUNT_MAX = 100_000;
const BYTES_MAX = 64 * 1024 * 1024;
/** Each partition may have this share of the limits even if others have used them up. */
export const RESERVED_SHARE: number = 1 / 100;
const TIMEOUT_MS = 120_000;

export interface UnansweredWrite extends LedgerEntry<UnansweredWrite> {
  readonly log: RoomLog;
  /** When it was submitted, by the monotonic clock. */
  readonly startMs: number;
  /** Why it was last delayed. */
  readonly cause: unknown;
  /** It must call `remove`. */
  giveUp(error: Error): void;
}

export interface Load {
  count: number;
  bytes: number;
}

export class ServerLedger extends Ledger<UnansweredWrite> {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #loads = new WeakMap<RoomLog, Load>();
  /** Runs while any write waits, and ends no later than the time of the oldest. */
  #timer: TimerHandle | undefined;

  constructor(clock: Clock, bytesMax: number = BYTES_MAX) {
    super();
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  hasRoomFor(log: RoomLog): boolean {
    if (this.size < COUNT_MAX && this.bytes <= this.#bytesMax) return true;
    const { count, bytes } = this.#loadOf(log);
    return count < COUNT_MAX * RESERVED_SHARE && bytes <= this.#bytesMax * RESERVED_SHARE;
  }

  override push(write: UnansweredWrite): void {
    super.push(write);
    const load = this.#loadOf(write.log);
    load.count++;
    load.bytes += write.bytes;
    this.#timer ??= this.#clock.setTimeout(this.#giveUpLate, TIMEOUT_MS);
  }

  override remove(write: UnansweredWrite): boolean {
    if (!super.remove(write)) return false;
    const load = this.#loadOf(write.log);
    load.count--;
    load.bytes -= write.bytes;
    if (this.size === 0) {
      this.#clock.clearTimeout(this.#timer!);
      this.#timer = undefined;
    }
    return true;
  }

  #loadOf(log: RoomLog): Load {
    let load = this.#loads.get(log);
    if (load === undefined) this.#loads.set(log, (load = { count: 0, bytes: 0 }));
    return load;
  }

  /** The time does not count in which a partition is read for the first time, because a rebuild can take much longer. */
  readonly #giveUpLate = (): void => {
    const nowMs = this.#clock.monotonicMs();
    const late: UnansweredWrite[] = [];
    let nextMs = TIMEOUT_MS;
    for (let write = this.oldest; write !== undefined; write = write.newer) {
      const { startMs, log } = write;
      const leftMs = Math.round(Math.max(startMs, log.partition.firstReadMs) + TIMEOUT_MS - nowMs);
      if (leftMs > 0) nextMs = Math.min(nextMs, leftMs);
      else late.push(write);
      if (leftMs > 0 && startMs >= log.partition.firstReadMs) break;
    }
    this.#timer = this.#clock.setTimeout(this.#giveUpLate, nextMs);
    for (const write of late) write.giveUp(timeoutOf(write));
  };
}

/** A write that waits behind others has met no error itself, so this names what holds up its partition. */
function timeoutOf({ log, cause }: UnansweredWrite): OutcomeUnknown {
  const message = `the cluster has not confirmed the record within ${TIMEOUT_MS} ms`;
  const obstacle = obstacleOf(log);
  if (obstacle === undefined) return new OutcomeUnknown(message, { cause });
  return new OutcomeUnknown(`${message}: ${obstacle}`, { cause: log.partition.error ?? cause });
}
