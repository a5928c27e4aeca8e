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

  constructor(consumerState: ConsumerState) {
    this.#consumerState = consumerState;
    consumerState.notifyIdle = () => {
      for (const notify of [...this.#idleWaiters]) notify();
    };
    consumerState.onClose = () => {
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
    this.after(
      intervalMs,
      () =>
        void work().then(() => {
          if (!this.#consumerState.isOver) this.every(intervalMs, work);
        }),
    );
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
