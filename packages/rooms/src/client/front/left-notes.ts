/** Gives `keepUnstored` a note of each write, from which another tab can store the write if this one ends first. */
import { NOT_STORED } from '../../wire/premises.ts';
import type { Head, NewWrite, Unstored } from '../storage/format.ts';
import { isStored } from './append.ts';
import { withFinalNumbers, withNames, type NamedWrites } from './named-writes.ts';
import { withFailedRange } from './ranges.ts';
import { hasNoNumber, type UnstoredWrite } from './unstored-writes.ts';

/** Tells that something need not be kept any more, because it is stored or because storing it has failed. */
export type Release = (hasFailed?: boolean) => void;

export type KeepUnstored = (unstored: Unstored) => Release | undefined;

export interface NotedWrite extends UnstoredWrite {
  release?: Release | undefined;
  /** What its note has, if that names unstored writes or has a range. */
  kept?: readonly [NewWrite, NamedWrites | undefined] | undefined;
  /** The writes whose `kept` names this one. */
  namedBy?: Set<NotedWrite> | undefined;
}

export class LeftNotes {
  /** The numbers of the writes that a schema is checking, in ascending order. */
  readonly checking = new Set<number>();
  readonly #front: string | undefined;
  readonly #keepUnstored: KeepUnstored | undefined;

  constructor(front: string | undefined, keepUnstored: KeepUnstored | undefined) {
    this.#front = front;
    this.#keepUnstored = keepUnstored;
  }

  /** Replaces the write's earlier note. */
  keep(noted: NotedWrite, write: NewWrite, named: NamedWrites | undefined): void {
    if (!this.#keepUnstored) return;
    const releaseEarlier = noted.release;
    noted.release = this.#keepUnstored({
      front: this.#front!,
      writes: [[noted.number, withNames(write, named)]],
      checking: this.checking.values().next().value,
    });
    releaseEarlier?.();
    noted.kept = named || write.counted ? [write, named] : undefined;
    for (const it of named?.values() ?? []) ((it as NotedWrite).namedBy ??= new Set()).add(noted);
  }

  /**
   * A tab that adopts a later write cannot find out which sequence numbers these have got, nor which writes have got none. So this
   * comes before they are stored.
   *
   * @param behindFailure - the later writes that were made before an earlier one has failed
   */
  keepRenumbered(batch: readonly NotedWrite[], behindFailure: readonly NotedWrite[]): void {
    const failing = new Set(behindFailure);
    for (const later of new Set([...failing, ...batch.flatMap((it) => [...(it.namedBy ?? [])])])) {
      if (later.number <= batch.at(-1)!.number || !later.kept) continue;
      const [write, named = new Map<number, UnstoredWrite>()] = later.kept;
      const hasFailed = write.counted && failing.has(later);
      const numberOf = (it: UnstoredWrite): number => (hasNoNumber(it) ? NOT_STORED : it.sequence);
      if (!hasFailed && [...named].every(([sequence, it]) => sequence === numberOf(it))) continue;
      const left = [...named.values()].filter(numberOf);
      this.keep(
        later,
        withFinalNumbers(hasFailed ? withFailedRange(write) : write, (sequence) => {
          const it = named.get(sequence);
          return it && numberOf(it);
        }),
        new Map(left.map((it) => [it.sequence, it])),
      );
    }
  }
}

/**
 * Gives the writes of a front that has ended the numbers that they are about to get. An earlier write that neither is stored nor has a
 * note has failed, and its number may have gone to another one. Only drafts are meant to leave gaps.
 */
export function completedLeft(
  head: Head,
  front: string,
  writes: Unstored['writes'],
  areDrafts: boolean,
): NewWrite[] {
  const left = writes.filter(([number]) => !isStored(head, front, number));
  const sequences = new Map(left.map(([number], at) => [number, head.sequence + 1 + at]));
  const isMissing = (number: number): boolean =>
    !sequences.has(number) && !isStored(head, front, number);
  let hasGap = false;
  return left.map(([number, it]) => {
    hasGap ||= !areDrafts && isMissing(number - 1);
    const write = hasGap && it.counted ? withFailedRange(it) : it;
    const named = it.named && new Map(it.named);
    if (!named) return write;
    return withFinalNumbers(write, (sequence) => {
      const premise = named.get(sequence);
      return premise && (isMissing(premise) ? NOT_STORED : sequences.get(premise));
    });
  });
}
