/** Lets a member of a share group wait until the leader has accepted or refused an acknowledgement. */
import type { Outcome } from './acknowledgements.ts';

interface Waiter {
  readonly key: string;
  readonly offset: number;
  readonly resolve: (isAccepted: boolean) => void;
}

export class Confirmations {
  /** At most one for each record that the program has taken. */
  readonly #waiters = new Set<Waiter>();

  /** `key` names the partition. */
  of(key: string, offset: number): Promise<boolean> {
    return new Promise((resolve) => this.#waiters.add({ key, offset, resolve }));
  }

  /** These outcomes are not sent again. */
  settle(key: string, outcomes: readonly Outcome[], isAccepted: boolean): void {
    for (const waiter of this.#waiters) {
      const { offset } = waiter;
      const isSettled =
        waiter.key === key &&
        outcomes.some(
          ({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset,
        );
      if (!isSettled) continue;
      this.#waiters.delete(waiter);
      waiter.resolve(isAccepted);
    }
  }

  refuseAll(): void {
    for (const { resolve } of this.#waiters) resolve(false);
    this.#waiters.clear();
  }
}
