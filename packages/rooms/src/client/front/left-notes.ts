/** Gives `keepUnstored` a note of each write, from which another tab can store the write if this one ends first. */
import type { NewWrite, Unstored } from '../storage/format.ts';
import { withFinalNumbers, withNames, type NamedWrites } from './named-writes.ts';
import type { UnstoredWrite } from './unstored-writes.ts';

/** Tells that something need not be kept any more, because it is stored or because storing it has failed. */
export type Release = (hasFailed?: boolean) => void;

export type KeepUnstored = (unstored: Unstored) => Release | undefined;

export interface NotedWrite extends UnstoredWrite {
  release?: Release | undefined;
  /** What its note has, if that names unstored writes. */
  kept?: readonly [NewWrite, NamedWrites] | undefined;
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
    noted.kept = named && [write, named];
    for (const it of named?.values() ?? []) ((it as NotedWrite).namedBy ??= new Set()).add(noted);
  }

  /** A tab that adopts a later write cannot find out which sequence numbers these have got. So this comes before they are stored. */
  keepRenumbered(batch: readonly NotedWrite[]): void {
    for (const later of new Set(batch.flatMap(({ namedBy }) => [...(namedBy ?? [])]))) {
      if (later.number <= batch.at(-1)!.number) continue;
      const [write, named] = later.kept!;
      if ([...named].every(([sequence, it]) => sequence === it.sequence)) continue;
      this.keep(
        later,
        withFinalNumbers(write, (sequence) => named.get(sequence)?.sequence),
        new Map(Array.from(named.values(), (it) => [it.sequence, it])),
      );
    }
  }
}
