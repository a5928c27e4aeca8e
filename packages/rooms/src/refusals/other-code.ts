/**
 * Learns which code makes refusals outside of any call, as an HTTP route may. Without that knowledge, a steady stream of
 * them would keep every asynchronous call in doubt. A refusal that is made while no call is open belongs to none, and the
 * same stack trace later means the same code.
 *
 * A busy server always has an open call. It gets its idle moment from a *pause*, in which new asynchronous runs wait.
 */
import { callers } from '@odradek/client/callers';
import type { Clock } from '@odradek/ports';
import { claimants, screenStrays } from './ledger.ts';
import type { Pauses } from './refusal-guard.ts';

/** Beyond this number, the oldest stack trace is forgotten. */
const STACKS_MAX = 256;
/** A pause looks so often whether it can end. */
const POLL_MS = 5;
/** The time between two pauses is at least this multiple of the first one's length. */
const REST_FACTOR = 4;

/** From now on each refusal that no call claims costs a stack trace, so this waits until doubt has held up a call. */
export function learnOtherCode(): void {
  const known = new Set<string>();
  screenStrays(() => {
    const stack = callers()
      ?.map(({ place }) => place)
      .join('\n');
    if (stack === undefined) return false;
    if (claimants().size === 0) known.add(stack);
    if (known.size > STACKS_MAX) known.delete(known.values().next().value!);
    return known.has(stack);
  });
}

export class LearningPauses implements Pauses {
  readonly #clock: Clock;
  readonly #pauseMsMax: number;
  #current: Promise<void> | undefined;
  #nextAtMs = -Infinity;

  /** @param pauseMsMax - how long a pause waits for open calls, and how long it stays idle at most */
  constructor(clock: Clock, pauseMsMax: number) {
    this.#clock = clock;
    this.#pauseMsMax = pauseMsMax;
  }

  get current(): Promise<void> | undefined {
    return this.#current;
  }

  /** Begins a pause, unless one is under way or has just ended. */
  begin(doubtedMs: number): void {
    if (this.#current || this.#clock.monotonicMs() < this.#nextAtMs) return;
    this.#current = this.#pause(doubtedMs);
  }

  async #pause(doubtedMs: number): Promise<void> {
    const clock = this.#clock;
    const sleep = (delayMs: number): Promise<void> =>
      new Promise((resolve) => clock.setTimeout(resolve, delayMs));
    const startMs = clock.monotonicMs();
    const isInTime = (): boolean => clock.monotonicMs() - startMs < this.#pauseMsMax;
    do await sleep(POLL_MS);
    while (claimants().size > 0 && isInTime());
    // The stream has reached each run of the doubted call, so it will reach an idle time that is as long as all of them.
    if (claimants().size === 0) await sleep(Math.min(doubtedMs, this.#pauseMsMax));
    const endMs = clock.monotonicMs();
    this.#nextAtMs = endMs + REST_FACTOR * (endMs - startMs);
    this.#current = undefined;
  }
}
