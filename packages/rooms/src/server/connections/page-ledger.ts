/** The unanswered writes of one page, as far as its limits go: their number, their memory, and their rate. */
import type { TimerHandle } from '@odradek/ports';
import type { Limits } from '../../app/limits.ts';
import { InvalidFrame } from '../../wire/frames.ts';
import type { DelayName, FromPage, MessageOf, PageLimits } from '../../wire/messages.ts';
import { assert } from '../invariants.ts';
import { Ledger, type LedgerEntry } from '../log/writes/ledger.ts';
import { COSTS } from '../users/accounts.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import type { Page } from './page.ts';

/** What a header, or the name of a removed field, needs in memory besides its text. */
export const NAME_BYTES = 160;
/** A backlog passes the rate in groups, each saved up for at most this long. One by one, each costs its page several transactions. */
const GROUP_MS_MAX = 500;

export const REASONS: Readonly<Record<DelayName, string>> = {
  RateLimited: 'you write more records a second than the app allows: they are written more slowly',
  RuleFailed: 'a rule of the app or a mutation has failed or is slow: the server tries again',
  ClusterUnavailable: 'the server cannot store records now: it tries again',
  ServerOutdated: 'this server has an older version of the app: the write waits for a newer one',
  AwaitsLostWrite:
    'a restore of the server may have lost changes on which this write depends: it waits up to a minute for them',
};

export const pageLimitsOf = (
  { recordBytes, signalBytes }: Limits,
  unansweredBytes = 4 * 1024 * 1024,
): PageLimits => ({
  recordBytes,
  signalBytes,
  unansweredWrites: 512,
  unansweredBytes: Math.max(unansweredBytes, 4 * recordBytes),
});

export interface PageEntry<Entry> extends LedgerEntry<Entry> {
  readonly sequence: number;
  readonly room: string;
  /** What it counts for in the user's account. */
  readonly heldBytes: number;
  toldDelay?: DelayName | undefined;
}

export function heldBytesOf(
  { origin, removed, defaults }: MessageOf<FromPage, 'write'>,
  bodyBytes: number,
): number {
  let bytes = COSTS.write + bodyBytes + (typeof origin === 'string' ? 4 * origin.length : 0);
  if (removed !== undefined) for (const name of removed) bytes += NAME_BYTES + 2 * name.length;
  if (defaults !== undefined) for (const path of defaults) bytes += NAME_BYTES + 2 * path.length;
  return bytes;
}

export abstract class PageLedger<Entry extends PageEntry<Entry>> extends Ledger<Entry> {
  readonly page: Page;
  readonly #payer: Pick<Page, 'account' | 'allowance'>;
  /** Pages number their writes upwards, so a new one needs no search for its sequence. */
  #highestSequence = -1;
  /** Undefined while no write waits for the rate. */
  #overRate: Entry[] | undefined;
  #timer: TimerHandle | undefined;

  constructor(page: Page, payer: Pick<Page, 'account' | 'allowance'>) {
    super();
    this.page = page;
    this.#payer = payer;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  find(sequence: number): Entry | undefined {
    let write = this.oldest;
    while (write !== undefined && write.sequence !== sequence) write = write.newer;
    return write;
  }

  override push(write: Entry): void {
    super.push(write);
    if (write.sequence > this.#highestSequence) this.#highestSequence = write.sequence;
    this.#payer.account.writeBytes += write.heldBytes;
  }

  override remove(write: Entry): boolean {
    if (!super.remove(write)) return false;
    const at = this.#overRate?.indexOf(write) ?? -1;
    if (at >= 0) this.#overRate!.splice(at, 1);
    this.#payer.account.writeBytes -= write.heldBytes;
    assert(this.#payer.account.writeBytes >= 0, 'a user gets back only what was charged');
    return true;
  }

  /** Tells the page why an unanswered write waits, unless it knows that. */
  delayed(write: Entry, errorName: DelayName): void {
    if (!this.has(write) || write.toldDelay === errorName) return;
    write.toldDelay = errorName;
    this.page.services.counters.delays.add(errorName);
    const { room, sequence } = write;
    this.page.output.send({
      type: 'delayed',
      room,
      sequence,
      errorName,
      reason: REASONS[errorName],
    });
  }

  close(): void {
    if (this.#timer !== undefined) this.page.services.clock.clearTimeout(this.#timer);
    while (this.oldest !== undefined) this.abandon(this.oldest);
  }

  /** The write is within the page's rate, and has paid for it. */
  protected abstract onAdmitted(write: Entry): void;

  /** Removes a write whose connection has ended. */
  protected abstract abandon(write: Entry): void;

  /** Throws `InvalidFrame` unless the page may send this write. */
  protected checkLimits(sequence: number, bytes: number): void {
    const { unansweredWrites, unansweredBytes } = this.page.services.pageLimits;
    if (sequence <= this.#highestSequence && this.find(sequence) !== undefined)
      throw new InvalidFrame('two writes have the same sequence');
    if (this.size >= unansweredWrites || this.bytes + bytes > unansweredBytes)
      throw new InvalidFrame('too many writes are unanswered');
  }

  /** Calls `onAdmitted` when the rate allows the write, and all earlier ones. */
  protected admit(write: Entry): void {
    if (this.#overRate !== undefined) return void this.#overRate.push(write);
    const waitMs = this.#payer.allowance.waitMs('recordsPerSecond');
    if (waitMs > 0) this.#admitAfter(waitMs, (this.#overRate = [write]));
    else this.#pass(write);
  }

  #pass(write: Entry): void {
    this.#payer.allowance.take('recordsPerSecond', Math.ceil(write.bytes / BYTES_PER_RECORD));
    this.onAdmitted(write);
  }

  #admitAfter(waitMs: number, waiting: Entry[]): void {
    const allMs = this.#payer.allowance.waitMs('recordsPerSecond', waiting.length);
    const delayMs = Math.max(waitMs, Math.min(GROUP_MS_MAX, allMs));
    this.#timer = this.page.services.clock.setTimeout(() => this.#admitGroup(waiting), delayMs);
    this.delayed(waiting.at(-1)!, 'RateLimited');
  }

  #admitGroup(waiting: Entry[]): void {
    this.#timer = undefined;
    while (waiting.length > 0) {
      const waitMs = this.#payer.allowance.waitMs('recordsPerSecond');
      if (waitMs > 0) return this.#admitAfter(waitMs, waiting);
      this.#pass(waiting.shift()!);
    }
    this.#overRate = undefined;
  }
}
