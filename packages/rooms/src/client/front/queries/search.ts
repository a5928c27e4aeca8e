/** What the device has for a selection that the server has not answered. The session reads the rows (session/row-search.ts). */
import { ABOVE, valueOfPart } from '../../../queries/index-key.ts';
import { mayHaveRowsOf } from '../../../queries/overlap.ts';
import { isWithin, needsValues, type Selection } from '../../../queries/selection.ts';
import { storedKeyOf, tableOfKey } from '../../../queries/tables.ts';
import { SUMMARY_KEY, lastIn, nameOf, summaryIn } from '../../../queries/virtual-topic.ts';
import type { SearchUpdate, SearchedCopy } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { SharedRow } from '../../storage/row-set-format.ts';
import { isSameRecord } from '../../store/same-record.ts';
import { isClearlyBefore, type Reached } from '../../undone.ts';
import type { RoomContext } from '../lazy-store.ts';
import { isNewer, type AnyTopic } from '../messages.ts';
import type { Wanted } from '../wants.ts';
import { coveredBy, coveredPartOf, rangesUpTo, type Known, type Span } from './coverage.ts';
import { floorsOf } from './floors.ts';
import { Proofs, hasPlace, placeOf, type Disprover } from './proofs.ts';
import type { PreloadedAnswer } from './ties.ts';

/** So many rows behind a window are kept, which fill it when pending writes delete others. */
const SPARE_ROWS = 1000;

/** A version of a row, with its rank (proofs.ts). Without `row`, earlier versions are known to be outdated. */
export interface Version {
  readonly row: CopiedRecord | undefined;
  readonly rank: number;
}

interface FoundRow extends Version {
  /** It contains the effects of this browser's writes up to this one. */
  readonly ownSequence: number;
  /** As in `Span`. */
  readonly until: number;
  /** When a source of this rank has last had it. */
  readonly atMs: number;
}

export interface Found {
  readonly rows: Map<string, FoundRow>;
  /** In which ranges these are all rows. */
  readonly known: readonly Known[];
  /** Of all stored answers of the table. They apply only within the search's ranges, because only there it tells who holds a row. */
  readonly proofs: Disprover;
  readonly isPartial: boolean;
  /** Whether a view has made one of the searched copies. Undefined if none of them has rows. */
  readonly hasView?: boolean | undefined;
  readonly marks: {
    readonly lastOffset: number;
    readonly writer: string;
    readonly ownSequence: number;
  };
  /** The stored rows that later stored answers disprove. */
  readonly outdated: readonly CopiedRecord[];
  /** What a release that knew no `indexing` has stored as the answer to the same query. */
  readonly earlier: Known | undefined;
  /** Set if this is a preloaded answer. */
  readonly reached?: Reached | undefined;
  /** Set if this is a preloaded answer under a view. */
  readonly preloaded?: PreloadedAnswer | undefined;
  /** The time of the latest stored answer with this offset that lacks the row although it covers its place (ties.ts). */
  lackedAtMs?(row: CopiedRecord, offset: number): number | undefined;
}

interface Match extends FoundRow {
  readonly row: CopiedRecord;
  readonly place: string;
  readonly holders: readonly number[];
}

type Findings = { -readonly [Field in keyof Known]: Known[Field] };

/** Undefined unless the selection names single rows. */
export function keysOf({ table, fields, ranges }: Selection): string[] | undefined {
  const areSingle = ranges.every(([from, to]) => from.endsWith(' ') && to === from + ABOVE);
  if (fields.length > 0 || !areSingle) return undefined;
  return ranges.map(([from]) => storedKeyOf(table, valueOfPart(from) as string));
}

const hasServerTime = ({ reached }: SearchedCopy): boolean =>
  (reached?.atMs ?? Infinity) < Infinity;

/** As `viewedAtMs` in `CopyChange`. */
const atMsOf = (copy: SearchedCopy): number =>
  hasServerTime(copy) ? copy.reached!.atMs : copy.completeAtMs;

/** The tab may show rows of these copies. */
export function noteCopies(
  room: RoomContext,
  topic: AnyTopic,
  copies: readonly SearchedCopy[],
): void {
  const lane = { room: room.name, topic: topic.name };
  for (const { offset, reached } of copies) room.shownOffsets.reach(lane, offset, reached);
}

/** One pass over the stored rows. */
export class Pass {
  readonly #topic: AnyTopic;
  readonly #selection: Selection;
  readonly #writer: string;
  readonly #copies = new Map<
    number,
    { readonly copy: SearchedCopy; readonly known: Findings; readonly rank: number }
  >();
  /** Of the keys that may come again. Copies with tables of their own come first, and the row set then has each key once. */
  readonly #ranks = new Map<string, number>();
  readonly #matches = new Map<string, Match>();
  readonly #disproved = new Set<string>();

  constructor(
    topic: AnyTopic,
    selection: Selection,
    writer: string,
    copies: readonly SearchedCopy[],
  ) {
    this.#topic = topic;
    this.#selection = selection;
    this.#writer = writer;
    // Times by two different clocks have no order.
    const timeOf = copies.every(hasServerTime) ? atMsOf : (it: SearchedCopy) => it.completeAtMs;
    const byTime = [...copies].sort((one, other) => timeOf(one) - timeOf(other));
    for (const [at, copy] of byTime.entries()) {
      // A view can hide a row without a new offset. The fraction orders such copies, and counts only within this pass.
      const rank = copy.offset + at / (2 * copies.length);
      const loading = { isReady: true, error: undefined, completeAtMs: copy.completeAtMs };
      const span: Span = [copy.offset, copy.heardOffset];
      this.#copies.set(copy.id, {
        copy,
        rank,
        known: { selection: copy.selection, loading, span },
      });
    }
  }

  add({ key, row, holders, offset, ownSequence }: SharedRow): void {
    const copies = holders.flatMap((id) => this.#copies.get(id) ?? []);
    if (copies.length === 0) return;
    if (row === undefined) this.#disproved.add(key);
    const table = this.#topic.tables?.get(this.#selection.table) ?? this.#topic;
    const isOfTable = tableOfKey(key) === this.#selection.table;
    const isUnreadable = row && isOfTable && needsValues(this.#selection) && isNewer(table, row);
    let rank = Math.max(offset, row?.offset ?? -1);
    let until = rank;
    let atMs = 0;
    for (const { copy, known, rank: copyRank } of copies) {
      const { selection } = copy;
      rank = Math.max(rank, copyRank);
      until = Math.max(until, copy.heardOffset);
      atMs = Math.max(atMs, atMsOf(copy));
      ownSequence = Math.max(ownSequence, copy.ownSequence);
      if (row === undefined || isUnreadable) known.lacksRow = true;
      else if (key === SUMMARY_KEY && selection.limit < Infinity) {
        const summary = summaryIn(row.value!);
        Object.assign(known, summary, { last: lastIn(summary, selection) });
      } else if (selection.indexing === 'output' && row.offset <= copy.offset)
        known.isForeign ||=
          hasPlace(this.#topic, selection, row) &&
          !isWithin(selection.ranges, placeOf(this.#topic, selection, row));
    }
    if (key === SUMMARY_KEY || rank < (this.#ranks.get(key) ?? -1)) return;
    const place = placeOf(this.#topic, this.#selection, row);
    const isMatch = isWithin(this.#selection.ranges, place);
    const isOfRowSet = holders[0]! >= 0;
    if (isMatch || !isOfRowSet) this.#ranks.set(key, rank);
    if (!isMatch) return void this.#matches.delete(key);
    holders = [...holders, ...(this.#matches.get(key)?.holders ?? [])];
    this.#matches.set(key, { row: row!, rank, until, atMs, ownSequence, place: place!, holders });
  }

  /** After a pass over a whole table: whether the device knows better than a row of an answer with this offset. */
  outdates({ rows, proofs }: Found, row: CopiedRecord, offset: number): boolean {
    if (isSameRecord(rows.get(row.key!)?.row, row)) return false;
    const rank = Math.max(offset, row.offset);
    const hasLater = Math.floor(this.#ranks.get(row.key!) ?? -1) > rank;
    return hasLater || this.#disproved.has(row.key!) || proofs.against(row, rank) !== undefined;
  }

  end({ torn, isPartial }: SearchUpdate & { type: 'end' }, earlierName?: string): Found {
    const selection = this.#selection;
    for (const id of torn) this.#copies.delete(id);
    const copies = [...this.#copies.values()];
    const proofs = new Proofs(this.#topic, copies);
    const outdated: CopiedRecord[] = [];
    const matches = [...this.#matches.values()].filter(({ row, rank, holders }) => {
      if (proofs.against(row, rank) === undefined) return true;
      outdated.push(row);
      this.#disproved.add(row.key!);
      for (const id of holders)
        Object.assign(this.#copies.get(id)?.known ?? {}, { lacksRow: true });
      return false;
    });
    const count = (selection.limit || Infinity) + SPARE_ROWS;
    if (matches.length > count)
      matches.sort((one, other) => (one.place < other.place === selection.isDescending ? 1 : -1));
    const last = matches.splice(count).length > 0 ? matches.at(-1)!.place : undefined;
    // An answer from before a lacking row has entered its range cannot stand in for the one that has held it.
    const lackedAt = copies
      .filter(({ known }) => known.lacksRow && mayHaveRowsOf(selection, known.selection))
      .reduce((highest, { copy }) => Math.max(highest, copy.offset), -1);
    for (const { copy, known } of copies) known.lacksRow ||= copy.heardOffset < lackedAt;
    const all = copies.map(({ known }) => known);
    const searched = rangesUpTo(selection, last);
    const loading = { isReady: true, error: undefined, completeAtMs: 0 };
    const partsOf = (it: Known): Known[] => {
      const ranges = coveredPartOf([it], { ...selection, ranges: searched });
      const part = { ...selection, ranges, limit: Infinity };
      return ranges.length > 0 ? [{ selection: part, loading, span: it.span }] : [];
    };
    const topic = this.#topic;
    const signs = copies.flatMap(({ copy }) =>
      copy.selection.limit > 0 ? (copy.hasView ?? true) : [],
    );
    const rows = new Map(
      matches.map((match) => [match.row.key!, { ...match, rank: Math.floor(match.rank) }]),
    );
    return {
      rows,
      // With all rows of the table, each stored answer holds as it is.
      known: selection.limit === Infinity ? all : all.flatMap(partsOf),
      proofs: {
        against: (row, rank) =>
          isWithin(searched, placeOf(topic, selection, row))
            ? proofs.against(row, Math.floor(rank) + 0.5)
            : undefined,
      },
      lackedAtMs: (row, offset) => {
        if (!isWithin(searched, placeOf(topic, selection, row))) return undefined;
        const holders = rows.get(row.key!)?.holders;
        const times = copies.flatMap(({ copy, known }) =>
          copy.offset === offset &&
          !holders?.includes(copy.id) &&
          isWithin(coveredBy(known), placeOf(topic, copy.selection, row))
            ? atMsOf(copy)
            : [],
        );
        return times.length > 0 ? Math.max(...times) : undefined;
      },
      isPartial,
      hasView: signs.length > 0 ? signs.includes(true) : undefined,
      outdated,
      earlier: copies.find(({ copy }) => copy.name === earlierName)?.known,
      marks: {
        writer: this.#writer,
        lastOffset: copies.reduce((highest, { copy }) => Math.max(highest, copy.offset), -1),
        ownSequence: copies.reduce((highest, { copy }) => Math.max(highest, copy.ownSequence), 0),
      },
    };
  }
}

export class Search {
  readonly selection: Selection;
  readonly wanted: Wanted;
  users = 0;
  /** As of the last render. */
  found: Found | undefined;
  /** It waits for the next render. */
  arrived: Found | undefined;
  /** Whether `found` is from before `restart`. */
  isRestarted = false;
  #after: number;

  /** `after` is the offset of the tab's own answer, or -Infinity. */
  constructor(
    room: RoomContext,
    topic: AnyTopic,
    selection: Selection,
    after: number,
    onFound: () => void,
  ) {
    const keys = keysOf(selection);
    const earlierName =
      selection.indexing && nameOf(topic.name, { ...selection, indexing: undefined });
    let pass: Pass | undefined;
    const onUpdate = (update: SearchUpdate): void => {
      if (update.type === 'begin') {
        noteCopies(room, topic, update.copies);
        const { undoneBy } = floorsOf(room, topic);
        const copies = update.copies.filter(
          ({ reached }) => !(undoneBy && reached && isClearlyBefore(reached, undoneBy)),
        );
        pass = new Pass(topic, selection, update.writer, copies);
      } else if (update.type === 'rows') for (const row of update.rows) pass!.add(row);
      else {
        this.arrived = pass!.end(update, earlierName);
        pass = undefined;
        onFound();
      }
    };
    const want = { room: room.name, topic: topic.name, selection, keys, earlierName };
    this.#after = after;
    this.selection = selection;
    this.wanted = room.wants.add<'search'>({
      since: 2,
      want: () => ({ kind: 'search', ...want, after: this.#after }),
      onUpdate,
    });
  }

  restart(after = this.#after): void {
    this.#after = after;
    this.isRestarted = true;
    this.wanted.refresh();
  }
}
