/** Lets erasures wait for the stores of this server, but not for ever. A disk that hangs reports no error. */
import { OutcomeUnknown } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import type { RareWarnings } from '../rare-warnings.ts';
import { Changes } from '../waiting.ts';
import { StoreWatch, type Disk } from './store-watch.ts';

const LOOK_MS = 1000;
const WARN_AFTER_MS = 60_000;
/** A store that is being opened may be converted, which takes much longer than a write. */
const SILENT_MS_MAX = 1_800_000;

export interface StoreWaitsParts {
  readonly stores: Disk;
  readonly clock: Clock;
  readonly warnings: Pick<RareWarnings, 'warn'>;
  /** Undefined for a server without peers. */
  readonly shares: { readonly address: string; readonly diskHang: string | undefined } | undefined;
}

export class StoreWaits {
  readonly #parts: StoreWaitsParts;
  readonly #changes: Changes;
  #count = 0;
  /** A server with peers watches its disk all the time. Any other does so only while an erasure waits. */
  #watch: StoreWatch | undefined;

  constructor(parts: StoreWaitsParts) {
    this.#parts = parts;
    this.#changes = new Changes(parts.clock);
  }

  /** Ends as `erased` does, but rejects with `OutcomeUnknown` if the disk turns out to hang. The stores go on trying. */
  async unlessDiskHangs(erased: Promise<unknown>): Promise<void> {
    const { warnings, shares } = this.#parts;
    const hasEnded = this.#endOf(erased);
    this.#count++;
    try {
      while (!(await this.#changes.until(hasEnded, LOOK_MS))) {
        const reason = shares ? shares.diskHang : this.#look();
        if (reason === undefined) continue;
        warnings.warn('an erasure cannot reach the store, because the disk hangs', { reason });
        throw mayStillBeStored(shares?.address, reason);
      }
    } finally {
      if (--this.#count === 0) this.#watch = undefined;
    }
    await erased;
  }

  /** Ends as the whole `erasure` does, but rejects with `OutcomeUnknown` if a store does not open, and the disk is silent. */
  async warnIfLate<T>(erasure: Promise<T>): Promise<T> {
    const { stores, warnings, shares } = this.#parts;
    const hasEnded = this.#endOf(erasure);
    // It rejects when the server stops, and the erasure then has its own result.
    const endsSoon = (): Promise<boolean> =>
      this.#changes.until(hasEnded, WARN_AFTER_MS).catch(() => true);
    if (await endsSoon()) return erasure;
    warnings.warn('an erasure is not done after a minute, and goes on', {
      diskSilentMs: Math.round(stores.diskDelays().silentMs),
    });
    while (!(await endsSoon()))
      if (stores.diskDelays().silentMs >= SILENT_MS_MAX)
        throw mayStillBeStored(shares?.address, 'the disk has not answered for 30 minutes');
    return erasure;
  }

  close(): void {
    this.#changes.close();
  }

  #endOf(work: Promise<unknown>): () => boolean {
    let hasEnded = false;
    const end = (): void => {
      hasEnded = true;
      this.#changes.notify();
    };
    void work.then(end, end);
    return () => hasEnded;
  }

  #look(): string | undefined {
    this.#watch ??= new StoreWatch(this.#parts.stores, this.#parts.clock);
    this.#watch.look();
    return this.#watch.isHanging ? this.#watch.problem : undefined;
  }
}

/** @param address - undefined for a server without peers */
export function mayStillBeStored(
  address: string | undefined,
  reason: string,
  options?: ErrorOptions,
): OutcomeUnknown {
  const server = address === undefined ? 'this room server' : `the room server ${address}`;
  const message = `the erased data may still be in the store of ${server} (${reason})`;
  return new OutcomeUnknown(message, options);
}
