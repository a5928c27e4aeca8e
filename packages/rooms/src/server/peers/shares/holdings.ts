/** Follows the partitions of the shares that something needs, and leaves them a while after the last need. */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { RoomLogs } from '../../log/room-logs.ts';
import type { RareWarnings } from '../../rare-warnings.ts';
import { Changes } from '../../waiting.ts';
import { overlaps } from './share-map.ts';

/** In this time the writes that are on their way end, and all servers get the new map. */
const LINGER_MS = 5000;
const RETRY_MS = 2000;

interface Holding {
  needs: number;
  /** A share is `open` when each of its partitions has caught up, or has turned out to need long for that. */
  progress: 'opening' | 'open' | 'caughtUp';
  timer: TimerHandle | undefined;
}

export interface HoldingsOptions {
  readonly logs: RoomLogs;
  readonly clock: Clock;
  readonly warnings: RareWarnings;
  readonly shareCount: number;
  readonly beforeRelease: (share: number) => void;
  readonly onChange: () => void;
}

export class Holdings {
  readonly #options: HoldingsOptions;
  readonly #shares = new Map<number, Holding>();
  readonly #changes: Changes;

  constructor(options: HoldingsOptions) {
    this.#options = options;
    this.#changes = new Changes(options.clock);
  }

  get held(): number[] {
    return [...this.#shares.keys()].filter((share) => this.holds(share));
  }

  follows(share: number): boolean {
    return this.#shares.has(share);
  }

  holds(share: number): boolean {
    return this.#shares.get(share)?.progress === 'caughtUp';
  }

  isOpen(share: number): boolean {
    return this.holds(share) || this.#shares.get(share)?.progress === 'open';
  }

  /** Returns a function that ends the need. */
  need(shares: readonly number[]): () => void {
    const fresh = shares.filter((share) => !this.follows(share));
    for (const share of fresh)
      this.#shares.set(share, { needs: 0, progress: 'opening', timer: undefined });
    for (const share of shares) this.#count(share, 1);
    // Also a server without shares has to remove the stores of its last run.
    if (fresh.length > 0 || shares.length === 0) this.#adjust();
    return () => shares.forEach((share) => this.#count(share, -1));
  }

  close(): void {
    this.#changes.close();
    for (const { timer } of this.#shares.values())
      if (timer !== undefined) this.#options.clock.clearTimeout(timer);
  }

  #count(share: number, change: number): void {
    if (this.#changes.isClosed) return;
    const { clock } = this.#options;
    const holding = this.#shares.get(share)!;
    if (holding.timer !== undefined) clock.clearTimeout(holding.timer);
    holding.needs += change;
    holding.timer =
      holding.needs > 0 ? undefined : clock.setTimeout(() => this.#release(share), LINGER_MS);
  }

  #release(share: number): void {
    this.#shares.delete(share);
    this.#options.beforeRelease(share);
    this.#adjust();
    this.#options.onChange();
  }

  #adjust(): void {
    // It rejects when the server stops.
    this.#follow().catch(() => {});
  }

  async #follow(): Promise<void> {
    const { logs, warnings, shareCount } = this.#options;
    const unread = [...this.#shares].filter(([, holding]) => holding.progress !== 'caughtUp');
    while (!this.#changes.isClosed) {
      try {
        await logs.followOnly((partition, count) =>
          [...this.#shares.keys()].some((share) => overlaps(share, shareCount, partition, count)),
        );
        for (const [share, holding] of unread) void this.#catchUp(share, holding);
        return;
      } catch (error) {
        await this.#changes.pause(RETRY_MS);
        warnings.warn('the stores of a share of the rooms cannot be opened', { error });
      }
    }
  }

  async #catchUp(share: number, holding: Holding): Promise<void> {
    const { logs, shareCount, onChange } = this.#options;
    const own = logs
      .all()
      .filter(({ partition: { client } }) =>
        overlaps(share, shareCount, client.partition, logs.partitionCountOf(client.topic)),
      );
    const isWanted = (): boolean => !this.#changes.isClosed && this.#shares.get(share) === holding;
    void Promise.all(own.map(({ partition }) => partition.started)).then(() => {
      if (!isWanted() || holding.progress !== 'opening') return;
      holding.progress = 'open';
      onChange();
    });
    await Promise.allSettled(own.map(({ partition }) => partition.whenCurrent()));
    if (!isWanted() || holding.progress === 'caughtUp') return;
    holding.progress = 'caughtUp';
    onChange();
  }
}
