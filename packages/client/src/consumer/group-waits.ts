/**
 * The timers of a consumer's group, and its wait for records that are being processed. Only a group needs them, so a
 * page loads them with the group's code.
 */
import type { TimerHandle } from '@odradek/ports';
import type { ConsumerState } from './consumer-state.ts';
import type { PartitionState } from './partition-state.ts';

export class GroupWaits {
  readonly #consumerState: ConsumerState;
  /** Called when records are finished or given up. */
  readonly #idleWaiters = new Set<() => void>();
  readonly #timers = new Set<TimerHandle>();
  /** The next timer of each work that `every` repeats. */
  readonly #repeats = new Map<() => Promise<void>, TimerHandle>();

  constructor(consumerState: ConsumerState) {
    this.#consumerState = consumerState;
    consumerState.notifyIdle = () => {
      for (const notify of [...this.#idleWaiters]) notify();
    };
    // These timers would keep a process alive that has closed only the consumer's cluster.
    const { cluster } = consumerState;
    const unsubscribe = cluster.status.subscribe(() => {
      if (cluster.isClosed) for (const timer of this.#repeats.values()) this.#cancel(timer);
    });
    consumerState.onClose = () => {
      unsubscribe();
      for (const timer of [...this.#timers]) this.#cancel(timer);
    };
  }

  /** Resolves when no record of these partitions is being processed, or after `timeoutMs`. */
  settled(states: readonly PartitionState[], timeoutMs: number): Promise<void> {
    const isIdle = (): boolean =>
      this.#consumerState.failure !== undefined ||
      states.every((state) => !state.isAssigned || !state.tracker.hasUnprocessed);
    if (isIdle()) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.#idleWaiters.delete(look);
        this.#cancel(timer);
        resolve();
      };
      const look = (): void => {
        if (isIdle()) done();
      };
      const timer = this.after(timeoutMs, done);
      this.#idleWaiters.add(look);
    });
  }

  /** Repeats `work`, with a pause before each time, until the consumer ends. */
  every(intervalMs: number, work: () => Promise<void>): void {
    if (this.#consumerState.isOver) return;
    const repeat = (): void => void work().then(() => this.every(intervalMs, work));
    this.#repeats.set(work, this.after(intervalMs, repeat));
  }

  /** Calls `work` after a pause, unless the consumer is closed earlier. */
  after(delayMs: number, work: () => void): TimerHandle {
    const timer = this.#consumerState.cluster.host.clock.setTimeout(() => {
      this.#timers.delete(timer);
      work();
    }, delayMs);
    this.#timers.add(timer);
    return timer;
  }

  #cancel(timer: TimerHandle): void {
    this.#consumerState.cluster.host.clock.clearTimeout(timer);
    this.#timers.delete(timer);
  }
}
