/**
 * Ensures that the share coordinator makes only one change at a time to the state of a share partition. Each change is
 * written as a record to __share_group_state, and the next change waits until that record is committed or the write has
 * failed. This way, the coordinator never bases a decision on a record that could still be lost.
 */
export class Turns {
  /** The keys with a change in progress, and the steps that wait for its outcome. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #waitingMax: number;

  constructor(waitingMax: number) {
    this.#waitingMax = waitingMax;
  }

  /**
   * Runs the step now, or after the change in progress. The step calls `begin` if it starts a change. Returns false if
   * too many steps wait for the key.
   */
  take(key: string, step: () => void): boolean {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) step();
    else if (waiting.length >= this.#waitingMax) return false;
    else waiting.push(step);
    return true;
  }

  begin(key: string): void {
    this.#waiting.set(key, []);
  }

  end(key: string): void {
    const steps = this.#waiting.get(key) ?? [];
    this.#waiting.delete(key);
    for (const [index, step] of steps.entries()) {
      step();
      const next = this.#waiting.get(key);
      if (next === undefined) continue;
      next.push(...steps.slice(index + 1));
      return;
    }
  }

  /** Ends all changes. The waiting steps must not begin new ones. */
  endAll(): void {
    for (const key of [...this.#waiting.keys()]) this.end(key);
  }
}
