/** Finds the unsent writes by the sequence numbers of their attempts, so that a `resend()` need not look at all of them. */
import { laneKeyOf, type StoredWrite } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';

/** Beyond so many, the earliest attempts but the first are forgotten. */
export const FORMER_MAX = 16;

/** The sequence numbers of all attempts at the write, the first in front. */
export function attemptsAt({ origin, sequence }: StoredWrite): readonly number[] {
  const former = /^\[null,\[([\d,]+)]/.exec(`${origin}`)?.[1];
  return [...(former?.split(',').map(Number) ?? []), sequence];
}

export class Attempts {
  /** By each attempt, the sequence number of the present one. */
  readonly #present = new Map<number, number>();
  /** The writes that may have forgotten attempts. */
  readonly #long = new Map<number, StoredWrite>();
  /** By lane, and then by their first attempts. */
  readonly #refused = new Map<string, OrderedMap<number, StoredWrite>>();

  /** It ignores a write that is sent or cancelled. */
  add(write: StoredWrite): void {
    const { sequence, outcome, isCancelled } = write;
    if (outcome ? outcome.state === 'sent' : isCancelled) return;
    const attempts = attemptsAt(write);
    for (const each of attempts)
      this.#present.set(each, Math.max(sequence, this.#present.get(each) ?? 0));
    if (attempts.length > FORMER_MAX) this.#long.set(sequence, write);
    if (!outcome) return;
    const refused = this.#refused.get(laneKeyOf(write)) ?? new OrderedMap();
    this.#refused.set(laneKeyOf(write), refused);
    refused.set(attempts[0]!, write);
  }

  remove(write: StoredWrite): void {
    const attempts = attemptsAt(write);
    for (const each of attempts)
      if (this.#present.get(each) === write.sequence) this.#present.delete(each);
    this.#long.delete(write.sequence);
    const refused = this.#refused.get(laneKeyOf(write));
    if (refused?.get(attempts[0]!) !== write) return;
    refused.set(attempts[0]!, undefined);
    if (refused.size === 0) this.#refused.delete(laneKeyOf(write));
  }

  /** The present attempt at a premise of the write. Undefined if that is stored or discarded. */
  presentOf(premise: number, write: StoredWrite): number | undefined {
    const present = this.#present.get(premise);
    if (present) return present;
    for (const other of this.#long.values()) {
      const [first, second] = attemptsAt(other);
      // Any number in the gap may be one of the forgotten attempts.
      if (premise > first! && premise < second! && laneKeyOf(other) === laneKeyOf(write))
        return other.sequence;
    }
    return undefined;
  }

  /** Whether the lane has a refused write that was first made before this one. */
  hasRefusedBefore(write: StoredWrite): boolean {
    return !!this.#refused.get(laneKeyOf(write))?.scan({ before: attemptsAt(write)[0] }, 1)[0];
  }
}
