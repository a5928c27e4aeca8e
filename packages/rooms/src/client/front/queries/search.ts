/** What the device has for a selection that the server has not answered. The session reads the rows (session/row-search.ts). */
import { serdes } from '@odradek/client/serdes';
import { ABOVE, valueOfPart } from '../../../queries/index-key.ts';
import { isWithin, type Selection } from '../../../queries/selection.ts';
import { storedKeyOf } from '../../../queries/tables.ts';
import { SUMMARY_KEY, nameOf, type Summary } from '../../../queries/virtual-topic.ts';
import type { SearchUpdate, SearchedCopy } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { SharedRow } from '../../storage/row-set-format.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import type { Wanted } from '../wants.ts';
import { coveredPartOf, rangesUpTo, type Known } from './coverage.ts';
import { Proofs, hasPlace, placeOf } from './proofs.ts';

/** So many rows behind a window are kept, which fill it when pending writes delete others. */
const SPARE_ROWS = 1000;

/** A version of a row, with its rank (proofs.ts). Without `row`, earlier versions are known to be outdated. */
export interface Version {
  readonly row: CopiedRecord | undefined;
  readonly rank: number;
}

export interface FoundRow extends Version {
  /** It contains the effects of this browser's writes up to this one. */
  readonly ownSequence: number;
}

export interface Found {
  readonly rows: Map<string, FoundRow>;
  /** In which ranges these are all rows. */
  readonly known: readonly Known[];
  /** Of all stored answers of the table. */
  readonly proofs: Proofs;
  readonly marks: {
    readonly lastOffset: number;
    readonly writer: string;
    readonly ownSequence: number;
  };
  /** The stored rows that later stored answers disprove. */
  readonly outdated: readonly CopiedRecord[];
  /** What a release that knew no `indexing` has stored as the answer to the same query. */
  readonly earlier: Known | undefined;
}

interface Match extends FoundRow {
  readonly row: CopiedRecord;
  readonly place: string;
  readonly holders: readonly number[];
}

type Findings = { -readonly [Field in keyof Known]: Known[Field] };

/** Undefined unless the selection names single rows. */
function keysOf({ table, fields, ranges }: Selection): string[] | undefined {
  const areSingle = ranges.every(([from, to]) => from.endsWith(' ') && to === from + ABOVE);
  if (fields.length > 0 || !areSingle) return undefined;
  return ranges.map(([from]) => storedKeyOf(table, valueOfPart(from) as string));
}

/** One pass over the stored rows. */
class Pass {
  readonly #topic: AnyTopic;
  readonly #selection: Selection;
  readonly #writer: string;
  readonly #copies = new Map<number, { readonly copy: SearchedCopy; readonly known: Findings }>();
  /** Of all keys so far, because a copy with a table of its own may have another version. */
  readonly #ranks = new Map<string, number>();
  readonly #matches = new Map<string, Match>();

  constructor(
    topic: AnyTopic,
    selection: Selection,
    writer: string,
    copies: readonly SearchedCopy[],
  ) {
    this.#topic = topic;
    this.#selection = selection;
    this.#writer = writer;
    for (const copy of copies) {
      const loading = { isReady: true, error: undefined, completeAtMs: copy.completeAtMs };
      this.#copies.set(copy.id, { copy, known: { selection: copy.selection, loading } });
    }
  }

  add({ key, row, holders, offset, ownSequence }: SharedRow): void {
    const copies = holders.flatMap((id) => this.#copies.get(id) ?? []);
    if (copies.length === 0) return;
    let rank = Math.max(offset, row?.offset ?? -1);
    for (const { copy, known } of copies) {
      const { selection } = copy;
      rank = Math.max(rank, copy.offset);
      ownSequence = Math.max(ownSequence, copy.ownSequence);
      if (row === undefined) known.lacksRow = true;
      else if (key === SUMMARY_KEY && selection.limit < Infinity)
        Object.assign(known, serdes.json.deserialize(row.value!) as Summary);
      else if (selection.indexing === 'output' && row.offset <= copy.offset)
        known.isForeign ||=
          hasPlace(this.#topic, selection, row) &&
          !isWithin(selection.ranges, placeOf(this.#topic, selection, row));
    }
    if (key === SUMMARY_KEY || rank < (this.#ranks.get(key) ?? -1)) return;
    this.#ranks.set(key, rank);
    const place = placeOf(this.#topic, this.#selection, row);
    if (!isWithin(this.#selection.ranges, place)) return void this.#matches.delete(key);
    holders = [...holders, ...(this.#matches.get(key)?.holders ?? [])];
    this.#matches.set(key, { row: row!, rank, ownSequence, place: place!, holders });
  }

  end(torn: readonly number[], earlierName: string | undefined): Found {
    const selection = this.#selection;
    for (const id of torn) this.#copies.delete(id);
    const copies = [...this.#copies.values()];
    const ranked = copies.map(({ copy, known }) => ({ known, rank: copy.offset }));
    const proofs = new Proofs(this.#topic, ranked);
    const outdated: CopiedRecord[] = [];
    const matches = [...this.#matches.values()].filter(({ row, rank, holders }) => {
      if (proofs.against(row, rank) === undefined) return true;
      outdated.push(row);
      for (const id of holders)
        Object.assign(this.#copies.get(id)?.known ?? {}, { lacksRow: true });
      return false;
    });
    const count = (selection.limit || Infinity) + SPARE_ROWS;
    if (matches.length > count)
      matches.sort((one, other) => (one.place < other.place === selection.isDescending ? 1 : -1));
    const last = matches.splice(count).length > 0 ? matches.at(-1)!.place : undefined;
    const all = copies.map(({ known }) => known);
    const ranges = coveredPartOf(all, { ...selection, ranges: rangesUpTo(selection, last) });
    const loading = { isReady: true, error: undefined, completeAtMs: 0 };
    const own = { selection: { ...selection, ranges, limit: Infinity }, loading };
    return {
      rows: new Map(matches.map((match) => [match.row.key!, match])),
      // With all rows of the table, each stored answer holds as it is.
      known: selection.limit === Infinity ? all : [own],
      proofs,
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
      if (update.type === 'begin') pass = new Pass(topic, selection, update.writer, update.copies);
      else if (update.type === 'rows') for (const row of update.rows) pass!.add(row);
      else {
        this.arrived = pass!.end(update.torn, earlierName);
        pass = undefined;
        onFound();
      }
    };
    const want = { room: room.name, topic: topic.name, selection, keys, after, earlierName };
    this.selection = selection;
    this.wanted = room.wants.add<'search'>({
      since: 2,
      want: () => ({ kind: 'search', ...want }),
      onUpdate,
    });
  }
}
