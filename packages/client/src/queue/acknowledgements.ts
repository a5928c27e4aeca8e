/**
 * Collects the acknowledgements of a share group member until they are sent to the partition leader. Acknowledgements
 * that have to be sent again also wait here.
 */
import type { AcknowledgeType } from '@odradek/protocol';

/** The outcome of consecutive records. */
export interface Outcome {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly type: AcknowledgeType;
}

/** Outcomes that are sent together. */
export interface OutcomeGroup {
  readonly outcomes: readonly Outcome[];
  /** After this time the locks have ended, and a repetition is of no use. */
  readonly untilMs: number;
}

export class Acknowledgements {
  #fresh: { firstOffset: number; lastOffset: number; readonly type: AcknowledgeType }[] = [];
  /** Groups that the leader could not store, and parts of those that it has refused. */
  readonly #repeated: OutcomeGroup[] = [];

  get isEmpty(): boolean {
    return this.#fresh.length === 0 && this.#repeated.length === 0;
  }

  add(firstOffset: number, lastOffset: number, type: AcknowledgeType): void {
    const last = this.#fresh.at(-1);
    // Most records are processed in order.
    if (last?.type === type && last.lastOffset + 1 === firstOffset) last.lastOffset = lastOffset;
    else this.#fresh.push({ firstOffset, lastOffset, type });
  }

  /** Removes and returns what the next request can contain. `untilMs` applies to outcomes that were not sent yet. */
  take(untilMs: number): OutcomeGroup {
    const repeated = this.#repeated.shift();
    if (repeated !== undefined) return repeated;
    const outcomes = inOrder(this.#fresh);
    this.#fresh = [];
    return { outcomes, untilMs };
  }

  /** Sends each of the groups again, in a request of its own. */
  repeat(groups: readonly OutcomeGroup[]): void {
    this.#repeated.push(...groups);
  }
}

/** Sorts outcomes by offset, and joins neighbours of the same type. */
export function inOrder(outcomes: readonly Outcome[]): readonly Outcome[] {
  const joined: Outcome[] = [];
  for (const each of [...outcomes].sort((a, b) => a.firstOffset - b.firstOffset)) {
    const last = joined.at(-1);
    if (last?.type === each.type && last.lastOffset + 1 === each.firstOffset)
      joined[joined.length - 1] = { ...last, lastOffset: each.lastOffset };
    else joined.push(each);
  }
  return joined;
}

/**
 * Splits a refused group of outcomes in two, or returns nothing if it covers only one record. The leader accepts or
 * refuses a request's acknowledgements for a partition as a whole, so one record whose lock has ended makes it refuse
 * them all. To get the valid ones through, the client sends each half in a separate request, and splits a refused half
 * again. Otherwise all records of the group would be delivered again.
 */
export const halvesOf = ({ outcomes, untilMs }: OutcomeGroup): readonly OutcomeGroup[] =>
  halve(outcomes).map((half) => ({ outcomes: half, untilMs }));

function halve(outcomes: readonly Outcome[]): (readonly Outcome[])[] {
  const [first] = outcomes;
  if (first === undefined) return [];
  if (outcomes.length > 1) {
    const middle = Math.ceil(outcomes.length / 2);
    return [outcomes.slice(0, middle), outcomes.slice(middle)];
  }
  const { firstOffset, lastOffset, type } = first;
  if (firstOffset === lastOffset) return [];
  const middle = Math.floor((firstOffset + lastOffset) / 2);
  return [
    [{ firstOffset, lastOffset: middle, type }],
    [{ firstOffset: middle + 1, lastOffset, type }],
  ];
}
