/**
 * A view can hide or reveal a row without a new offset. So two answers with one offset can differ, which is a *tie*. Only their
 * times order them. These are by the server's clock, but an answer of an earlier release has only the device's. The times decide
 * whether a row is shown. Since they can be wrong, an answer that lacks a preloaded row is not complete in either case.
 */
import { isWithin, type Selection } from '../../../queries/selection.ts';
import { SUMMARY_KEY, nameOf } from '../../../queries/virtual-topic.ts';
import { mayHidePartOf } from '../../../records/hidden-fields.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { isSameRecord } from '../../store/same-record.ts';
import type { AnyTopic } from '../messages.ts';
import { coveredBy, type Known } from './coverage.ts';
import { placeOf } from './proofs.ts';

/** The tab remembers at most so many closed answers, and so many of their keys. */
const CLOSED_MAX = 100;
const KEYS_MAX = 20_000;

/** An answer under a view, without the values of its rows. */
export interface Dated {
  readonly known: Known;
  readonly offset: number;
  /** When it was last known to be right. */
  readonly atMs: number;
  readonly keys: ReadonlySet<string> | ReadonlyMap<string, unknown>;
  readonly isPreloaded?: boolean;
}

export interface PreloadedAnswer extends Dated {
  readonly rows: readonly CopiedRecord[];
}

/** What this file needs of answer.ts. */
interface Answer {
  readonly known: Known;
  readonly marks: { readonly lastOffset: number };
  readonly rank: number;
  readonly viewedAtMs: number | undefined;
  readonly rows: ReadonlyMap<string, CopiedRecord>;
}

export const datedOf = ({ known, marks, rank, rows, viewedAtMs }: Answer): Dated => ({
  known,
  offset: marks.lastOffset,
  atMs: rank === Infinity ? Infinity : (viewedAtMs ?? known.loading.completeAtMs ?? 0),
  keys: rows,
});

const idOf = (selection: Selection): string => nameOf('', selection);

/** Whether the answer would have this row if the user had been able to see it. */
export const lacks = (topic: AnyTopic, { known, keys }: Dated, row: CopiedRecord): boolean =>
  !keys.has(row.key!) && isWithin(coveredBy(known), placeOf(topic, known.selection, row));

/** For two answers to one query. */
const lacksKeyOf = (one: Dated, other: Dated): boolean =>
  [...other.keys.keys()].some((key) => key !== SUMMARY_KEY && !one.keys.has(key));

/** The answers under a view that a tab has shown at its latest offset. They outlive their stores, as its floors do. */
export class Ties {
  readonly #topic: AnyTopic;
  /** By their selections, the oldest first. */
  readonly #closed = new Map<string, Dated>();

  constructor(topic: AnyTopic) {
    this.#topic = topic;
  }

  add({ known, offset, atMs, keys, isPreloaded = false }: Dated): void {
    const closed = this.#closed;
    const id = idOf(known.selection);
    const latestOffset = closed.values().next().value?.offset ?? -1;
    if (offset < latestOffset) return;
    if (offset > latestOffset) closed.clear();
    closed.delete(id);
    closed.set(id, { known, offset, atMs, keys: new Set(keys.keys()), isPreloaded });
    let size = [...closed.values()].reduce((sum, it) => sum + it.keys.size, 0);
    for (const [oldest, it] of closed) {
      if (closed.size <= CLOSED_MAX && size <= KEYS_MAX) break;
      closed.delete(oldest);
      size -= it.keys.size;
    }
  }

  /** As in `Floors`. */
  endAt(offset: number): void {
    for (const [id, it] of this.#closed) if (it.offset > offset) this.#closed.delete(id);
  }

  /** The rows of a preloaded answer that a later one lacks. */
  hiddenSince(preloaded: PreloadedAnswer, open: readonly Answer[]): CopiedRecord[] {
    const later = [...this.#closed.values(), ...open.map(datedOf)].filter((it) =>
      isLater(it, preloaded),
    );
    return preloaded.rows.filter((row) => later.some((it) => lacks(this.#topic, it, row)));
  }

  /** Whether a later answer lacks one of the preloaded rows or a field of it, or has a further row. */
  contradicts(preloaded: PreloadedAnswer, open: readonly Answer[]): boolean {
    const closed = this.#closed.get(idOf(preloaded.known.selection));
    const hasFurtherRow = (answer: Answer): boolean =>
      isLater(datedOf(answer), preloaded) &&
      [...answer.rows.values()].some(
        (row) => row.key !== SUMMARY_KEY && lacks(this.#topic, preloaded, row),
      );
    const lacksField = (answer: Answer): boolean =>
      isLater(datedOf(answer), preloaded) &&
      preloaded.rows.some((row) => {
        const later = answer.rows.get(row.key!);
        return (
          later?.offset === row.offset && !isSameRecord(later, row) && mayHidePartOf(later, row)
        );
      });
    return (
      open.some(lacksField) ||
      (closed !== undefined && isLater(closed, preloaded) && lacksKeyOf(preloaded, closed)) ||
      open.some(hasFurtherRow) ||
      this.hiddenSince(preloaded, open).length > 0
    );
  }

  /** Whether the tab has shown a further row for the query of a stored answer, which may have been revealed since. */
  hasMoreThan(stored: Dated): boolean {
    const closed = this.#closed.get(idOf(stored.known.selection));
    if (closed === undefined) return false;
    const mayBeLater =
      isLater(closed, stored) || (closed.offset === stored.offset && closed.isPreloaded);
    return !!mayBeLater && lacksKeyOf(stored, closed);
  }
}

const isLater = (one: Dated, other: Dated): boolean =>
  one.offset > other.offset || (one.offset === other.offset && one.atMs > other.atMs);
