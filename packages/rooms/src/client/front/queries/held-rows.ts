/**
 * The rows of one topic in one room that a tab has for its queries and tables, with the pending writes on top. Each write is
 * predicted once, and all readers change in one render.
 */
import { whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import type { Table as Described } from '../../../queries/api.ts';
import {
  needsValues,
  selectionOf,
  wholeTable,
  type Selection,
} from '../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../queries/tables.ts';
import { chainIn, nameOf } from '../../../queries/virtual-topic.ts';
import type { Loading, Room, RoomMessage } from '../../api.ts';
import { OfferingCopy } from '../../session/offering-copy.ts';
import { withRowCopy } from '../../session/row-copy.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { Below, Layer, Records } from '../../store/overlay.ts';
import type { Table } from '../../store/table.ts';
import { HELD, type AnyTopic, type Holdings } from '../messages.ts';
import type { FrontRoom } from '../room.ts';
import { RowsStore, withRowsCheck } from '../rows.ts';
import type { Wanted } from '../wants.ts';
import { Answers } from './answers.ts';
import { covers, isSettled, sinceOf, type Known } from './coverage.ts';
import { checkAndFloorRows } from './floored-rows.ts';
import { floorsOf } from './floors.ts';
import { LastPredictions } from './last-predictions.ts';
import type { LocalIndex } from './local-index.ts';
import { LocalIndexes } from './local-indexes.ts';
import { Proofs } from './proofs.ts';
import { RenderPause } from './render-pause.ts';

/** If the pending calls need more searches, one for each whole table serves the rest. */
const SEARCHES_MAX = 64;

export interface Reader {
  readonly selection: Selection;
  /** Takes the present rows. It returns a function that tells its listeners, if its snapshot has changed. */
  refresh(): (() => void) | undefined;
}

export class HeldRows extends RowsStore<unknown> implements Holdings {
  readonly answers: Answers;
  readonly readers = new Set<Reader>();
  /** The answers that `table` has come from. */
  known: ReadonlyMap<string, Known> = new Map();
  #indexes = new LocalIndexes();
  readonly #pause = new RenderPause(this.room.clock, () => this.invalidate());
  /** The searches for the rows that predictions lack, by name, each with its release. */
  readonly #sought = new Map<string, () => void>();
  #isLacking = false;
  /** The pending updates of rows that the tab lacks, although the server may have them. */
  readonly #blindUpdates = new Set<Layer>();
  /** How often a call has needed rows for which the device was still being searched. */
  #misses = 0;
  readonly #lastPredictions: LastPredictions;
  /** Whether a call has kept its last prediction, and so must run again when the searches have ended. */
  #hasKept = false;
  #refreshedFor: unknown;
  readonly #untold = new Map<Reader, () => void>();

  constructor({ presence }: FrontRoom, topic: AnyTopic) {
    super(presence.room, topic);
    this.answers = new Answers(this.room, topic, () => this.#pause.request());
    const confirmed = (key: string): CopiedRecord | undefined => this.store.confirmed(key);
    this.#lastPredictions = new LastPredictions(this.answers.floors, confirmed);
  }

  get table(): Table {
    return this.shown.table;
  }

  /** Whether a pending call has needed rows that the tab lacked. */
  get hasSought(): boolean {
    return this.#sought.size > 0;
  }

  /** Whether the device is still searched for such rows. */
  get isSeeking(): boolean {
    return [...this.#sought.keys()].some((name) => this.answers.searches.isSearching(name));
  }

  override loadingForCalls(): Loading {
    const isReady =
      !this.isSeeking &&
      [...this.answers.all.keys()].every((name) => isSettled(this.known.get(name)));
    return { isReady, error: undefined, completeAtMs: 1 };
  }

  /** The root topic, whose tables share these rows. */
  get described(): AnyTopic {
    return this.topic;
  }

  indexOf(described: AnyTopic, selection: Selection): LocalIndex {
    const index = this.#indexes.of(described, selection);
    index.update(this.table);
    return index;
  }

  /** As `sinceOf`. Only a live answer can tell what the server has made of a prediction. */
  sinceOf(rows: readonly (readonly [unknown, CopiedRecord])[]): number {
    const isPredicted = ({ key, offset }: CopiedRecord): boolean =>
      offset < 0 && (this.store.confirmed(key!)?.offset ?? 0) < 0;
    return rows.some(([, row]) => isPredicted(row)) ? Infinity : sinceOf(rows);
  }

  has(key: string): boolean {
    return !!this.store.confirmed(key);
  }

  /** Whether the tab knows that one of these rows has changed or gone since an offset. */
  hasLaterThan(rows: readonly CopiedRecord[], offset: number): boolean {
    if (rows.some((row) => row.key && this.answers.floors.doubts(row, offset))) return true;
    const later = [...this.answers.all.values()].filter(({ marks }) => marks.lastOffset > offset);
    if (later.length === 0) return false;
    const proofs = new Proofs(this.topic, later);
    return rows.some((row) => {
      const known = row.key ? this.store.confirmed(row.key) : undefined;
      return known
        ? known.offset > row.offset
        : !!row.key && proofs.against(row, offset) !== undefined;
    });
  }

  need(selection: Selection, last?: string): boolean {
    if (covers(this.answers.known.values(), selection, last)) return true;
    this.#isLacking = true;
    const sought = this.#sought.size < SEARCHES_MAX ? selection : wholeTable(selection.table);
    const name = nameOf(this.topic.name, sought);
    if (!this.#sought.has(name)) this.#sought.set(name, this.answers.searches.use(sought));
    if (this.answers.searches.isSearching(name)) this.#misses++;
    return false;
  }

  override run(layer: Layer, below: Below): MaybePromise<Records> {
    const { key, sequence, outcome } = layer.write;
    const { floors } = this.answers;
    const misses = this.#misses;
    if (layer.write.removed && this.store.layers.get(sequence) === layer)
      this.#seekRow(layer, below);
    return whenKnown(super.run(layer, below, this), (written) => {
      // The layer of a preview is not one of the store's.
      if (key === null && this.store.layers.get(sequence) === layer) {
        const isKept = this.#misses > misses && this.#lastPredictions.holds(layer, below);
        if (isKept) written = layer.written;
        else this.#lastPredictions.note(layer, below, written);
        this.#hasKept ||= isKept;
      }
      if (key === null) floors.notePrediction(sequence, [...written.keys()]);
      if (outcome?.state !== 'sent') return written;
      // The storage may be behind the tab, and then takes an old write for one that has yet to come back.
      return new Map([...written].filter(([id]) => !floors.isAbove(id, outcome.offset)));
    });
  }

  #seekRow(update: Layer, below: Below): void {
    const key = update.write.key!;
    const table = this.tableOf(key);
    const isLacking = table && !below.get(key) && !this.has(key);
    if (isLacking && !this.need(selectionOf(table, { key: keyInTable(key) })))
      this.#blindUpdates.add(update);
    else this.#blindUpdates.delete(update);
  }

  /** Whether an update may move a row into a selection, and the page can neither predict that nor ask the server. */
  mayGainRow(selection: Selection): boolean {
    if (this.#blindUpdates.size === 0 || this.room.status().connection !== 'offline') return false;
    const isOfTable = ({ write }: Layer): boolean => tableOfKey(write.key) === selection.table;
    return (
      !!chainIn(selection) || (needsValues(selection) && [...this.#blindUpdates].some(isOfTable))
    );
  }

  /** Each reader decodes the rows that it shows, with its own description. */
  override decode(_: string, record: CopiedRecord): RoomMessage<unknown> {
    this.reportIfNewer(record);
    return record as never;
  }

  /** Listeners hear late of the writes of a loop or of a listener, but a snapshot has them at once. */
  refreshReaders(): void {
    if (this.#refreshedFor === this.shown) return;
    this.#refreshedFor = this.shown;
    this.#indexes.trim();
    for (const reader of this.readers) {
      const tell = reader.refresh();
      if (tell) this.#untold.set(reader, tell);
    }
  }

  override review(): void {
    this.answers.review();
  }

  override changed(): void {
    this.#refreshedFor = undefined;
    this.#pause.after(this.answers.all.size, () => this.refreshReaders());
    const untold = [...this.#untold.values()];
    this.#untold.clear();
    for (const tell of untold) tell();
    super.changed();
  }

  /** At `leave` the last reader ends it, because a listener may open another meanwhile. */
  override end(): void {
    if (this.readers.size === 0) super.end();
  }

  protected override tableOf(key: string): AnyTopic | undefined {
    return super.tableOf(key) ?? this.topic.tables?.get(tableOfKey(key));
  }

  protected override follow(): Wanted {
    return { release: this.answers.use(), refresh() {} };
  }

  protected override prepare(): () => boolean {
    const { answers } = this;
    const before = answers.known;
    answers.merge(this.store);
    const { known } = answers;
    this.marks = answers.marks;
    if (
      this.#isLacking &&
      [...known].some(([name, it]) => it.loading !== before.get(name)?.loading)
    ) {
      this.#isLacking = false;
      this.reruns++;
    }
    if (this.#hasKept && !this.isSeeking) {
      this.#hasKept = false;
      this.reruns++;
    }
    const report = super.prepare(true);
    return () => {
      report();
      if (this.store.layers.size === 0) this.#endSearches();
      for (const it of this.#blindUpdates)
        if (this.store.layers.get(it.write.sequence) !== it) this.#blindUpdates.delete(it);
      this.known = known;
      return true;
    };
  }

  protected override clear(): void {
    super.clear();
    this.#endSearches();
    this.#blindUpdates.clear();
    this.answers.clear();
    this.known = new Map();
    this.#indexes = new LocalIndexes();
    this.#refreshedFor = undefined;
    this.#untold.clear();
  }

  #endSearches(): void {
    for (const release of this.#sought.values()) release();
    this.#sought.clear();
  }
}

/** Copies of a description share its codec for keys, and so they share the rows. */
function rowsOf(room: Room, of: AnyTopic): HeldRows {
  const { topic = of } = of as Described;
  return (room as FrontRoom).storeOf(topic.key, HELD, () => new HeldRows(room as FrontRoom, topic));
}

export const heldRowsOf: typeof rowsOf = /*@__PURE__*/ withRowCopy(
  OfferingCopy,
  /*@__PURE__*/ withRowsCheck(checkAndFloorRows, floorsOf, rowsOf),
);
