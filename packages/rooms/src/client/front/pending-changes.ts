/** Knows which unanswered writes of a lane change each field of a row. These are the premises of a new write (wire/premises.ts). */
import { versionOf } from '@odradek/client/versions';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { fieldsOf } from '../../records/patch.ts';
import type { Content } from '../../records/room-record.ts';
import { AUTHOR_FIELD, WITHDRAWN_MAX, hashOfName } from '../../wire/premises.ts';
import type { RangePremise, RowPremise, Withdrawn, WithdrawnSpan } from '../../wire/premises.ts';
import type { NewWrite, StoredWrite } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';
import { contentOf } from './messages.ts';
import type { View } from './view.ts';

type Writes = OrderedMap<number, StoredWrite>;
type Sequences = OrderedMap<number, number>;

/** What a tab has of a lane at one moment. */
export interface LaneState {
  readonly writes: Writes;
  /** The cancelled writes that the server has yet to answer. */
  readonly withdrawn: Writes;
  readonly views: readonly View<unknown, unknown>[];
  readonly author: string | null;
  /** As in `OutboxMirror`. */
  readonly heard: number;
}

interface Place {
  readonly key: string;
  readonly version: number;
  /** Null stands for all fields. */
  readonly name: string | null;
}

/** A field of a row, with the writes that change it. */
interface Field extends Place {
  readonly pending: Sequences;
  readonly withdrawn: Sequences;
}

/** The rows on which a write may depend. */
export interface Reach {
  /** Their stored keys. A row with the same key in another table counts too, because a field does not tell to which table it refers. */
  readonly keys: ReadonlySet<string>;
  /** Whether any row of that table may be one as well. Undefined if that holds for none. */
  readonly hasTable?: ((table: string) => boolean) | undefined;
}

/** The changed fields of a row, by `idOf`. */
type Row = Map<string, Field>;

export interface Premises {
  readonly pending: RowPremise[];
  readonly withdrawn: Withdrawn[];
}

/** The last two are as in `Counted`. */
export interface CountedRange {
  readonly range: RangePremise;
  readonly heardCount: number;
  readonly isChained?: boolean;
}

/** The premises of more rows would not fit into an `origin`. */
const ROWS_MAX = 100;
/** It would take too long to look at more changed fields for each write. */
const FIELDS_MAX = 1000;
/** So many of the latest calls whose predictions had written nothing are looked at again for a write that may depend on any row. */
const LATE_CALLS_MAX = 100;

const idOf = ({ key, version, name }: Place): string => JSON.stringify([key, version, name]);

const namesInUpdate = (write: NewWrite): string[] => [
  ...fieldsOf(contentOf(write).value!).keys(),
  ...write.removed!,
];

/** Null if the two cannot be compared. */
function differingNames(row: Content, before: Content | undefined): string[] | null {
  if (!before?.value || versionOf(before) !== versionOf(row)) return null;
  try {
    const one = fieldsOf(row.value!);
    const other = fieldsOf(before.value);
    return [...one.keys(), ...other.keys()].filter((name) => one.get(name) !== other.get(name));
  } catch {
    return null;
  }
}

/** Adds a field to the premise of its write and row. */
function addTo(premises: Map<string, [...RowPremise]>, sequence: number, field: Place): void {
  const { key, version, name } = field;
  const id = `${sequence} ${key}`;
  if (!premises.has(id))
    premises.set(id, [sequence, hashOfText(key), hashOfName(tableOfKey(key)), version]);
  if (name !== null) premises.get(id)!.push(hashOfName(name));
}

/** Names the cancelled writes between two sequence numbers. The map has them, or their numbers. */
export function withdrawnIn(
  cancelled: Sequences | Writes,
  before: number,
  after?: number,
): WithdrawnSpan[] {
  const scan = (count: number, isReversed?: boolean): number[] =>
    cancelled
      .scan({ after, before, isReversed }, count)
      .map((it) => (typeof it === 'number' ? it : it.sequence));
  return scan(WITHDRAWN_MAX + 1).map((it, at) =>
    at < WITHDRAWN_MAX ? [it] : [it, scan(1, true)[0]!],
  );
}

export class PendingChanges {
  /** By table, and then by the key that a row has there. */
  readonly #tables = new Map<string, Map<string, Row>>();
  /** What each write changes, by its sequence number. A call that this tab has not predicted is missing. */
  readonly #changes = new Map<number, Field[]>();
  /** The withdrawn calls that are missing there. */
  readonly #unknown: Sequences = new OrderedMap();
  /** The pending calls that have no changes so far. */
  readonly #late: Sequences = new OrderedMap();
  /** The writes that are neither answered nor withdrawn. */
  readonly #open: Sequences = new OrderedMap();
  /** Those of them behind `heard`. */
  readonly #unheard: Sequences = new OrderedMap();
  #writes: Writes = new OrderedMap();
  #withdrawn: Writes = new OrderedMap();

  /** The work depends only on what has changed since the last call. */
  catchUp(state: LaneState): void {
    const { writes, withdrawn } = state;
    const changed = [...writes.diff(this.#writes), ...withdrawn.diff(this.#withdrawn)];
    for (const [sequence] of changed) {
      const write = writes.get(sequence) ?? withdrawn.get(sequence);
      const before = this.#writes.get(sequence) ?? this.#withdrawn.get(sequence);
      const isOpen = write !== undefined && !write.outcome;
      // The store that has predicted a call may have closed, so a call that is only stored anew keeps its changes.
      if (!isOpen || write.timestampMs !== before?.timestampMs) this.#forget(sequence);
      if (!isOpen) continue;
      for (const all of [this.#open, this.#unheard]) all.set(sequence, sequence);
      this.#learn(write, state);
      if (withdrawn.get(sequence)) this.#withdraw(sequence);
    }
    for (const sequence of this.#unheard.scan({ before: state.heard + 1 }))
      this.#unheard.set(sequence, undefined);
    this.#writes = writes;
    this.#withdrawn = withdrawn;
  }

  /** Only the writes in front of the sequence number `before` count. Undefined if they are too many to list. */
  premisesOf(
    write: NewWrite,
    before: number,
    reach: Reach,
    state: LaneState,
  ): Premises | undefined {
    const pending = new Map<string, [...RowPremise]>();
    const withdrawn = new Map<string, [...RowPremise]>();
    const spans: WithdrawnSpan[] = [];
    let ownNames: string[] | undefined;
    const overwrites = ({ key, name }: Place): boolean =>
      key === write.key &&
      (!write.removed || (ownNames ??= [AUTHOR_FIELD, ...namesInUpdate(write)]).includes(name!));
    const rows = this.#rowsIn(reach, state);
    if (rows === undefined) return undefined;
    for (const row of rows)
      for (const field of row.values()) {
        if (overwrites(field)) continue;
        const [last] = field.pending.scan({ before, isReversed: true }, 1);
        if (last !== undefined) addTo(pending, last, field);
        for (const it of withdrawnIn(field.withdrawn, before, last))
          if (it[1]) spans.push(it);
          else addTo(withdrawn, it[0], field);
      }
    return {
      pending: [...pending.values()],
      withdrawn: [...withdrawn.values(), ...spans, ...withdrawnIn(this.#unknown, before)],
    };
  }

  /** Stands for all pending writes in front of that sequence number. */
  rangeBefore(before: number): CountedRange | undefined {
    const [first] = this.#open.scan({ before }, 1);
    if (first === undefined) return undefined;
    const count = this.#open.size - this.#open.scan({ after: before - 1 }).length;
    return { range: [-first, count], heardCount: this.#open.size - this.#unheard.size };
  }

  /** Undefined if they are too many. */
  #rowsIn({ keys, hasTable }: Reach, state: LaneState): Set<Row> | undefined {
    if (this.#writes.size > 0) for (const key of keys) this.#learnLateCalls(key, state);
    if (hasTable)
      for (const sequence of this.#late.scan({ isReversed: true }, LATE_CALLS_MAX))
        this.#learn(this.#writes.get(sequence)!, state);
    const rows = new Set<Row>();
    for (const [table, byKey] of this.#tables) {
      const isWhole = hasTable?.(table);
      if (isWhole && byKey.size > ROWS_MAX) return undefined;
      for (const key of isWhole ? byKey.keys() : keys) {
        const row = byKey.get(keyInTable(key));
        if (row && row.size > FIELDS_MAX) return undefined;
        if (row) rows.add(row);
      }
    }
    return rows;
  }

  #rowAt(key: string): Row | undefined {
    return this.#tables.get(tableOfKey(key))?.get(keyInTable(key));
  }

  /** A prediction may have had to wait for its rows. */
  #learnLateCalls(key: string, state: LaneState): void {
    for (const { shown } of state.views)
      for (const { write } of shown.table.entries.get(key)?.writers ?? []) {
        const call = this.#writes.get(write.sequence);
        if (call?.key === null && !call.outcome) this.#learn(call, state, key);
      }
  }

  /** For a call, `onlyKey` selects one of its rows. */
  #learn(write: StoredWrite, { views, author }: LaneState, onlyKey?: string): void {
    const { key, sequence } = write;
    const add = (rowKey: string, row: Content, names: string[] | null): void => {
      const isOwn = views.some(({ store }) => store.confirmed(rowKey)?.author === author);
      const all = names ? [...names, ...(isOwn ? [] : [AUTHOR_FIELD])] : [null];
      for (const name of all) this.#add(sequence, { key: rowKey, version: versionOf(row), name });
    };
    if (key === null) {
      for (const { store } of views) {
        const layer = store.layers.get(sequence);
        if (layer?.write.timestampMs !== write.timestampMs) continue;
        if (!this.#changes.has(sequence)) this.#changes.set(sequence, []);
        for (const rowKey of onlyKey === undefined ? layer.written.keys() : [onlyKey]) {
          const row = layer.written.get(rowKey);
          if (row) add(rowKey, row, differingNames(row, store.before(rowKey, sequence)));
        }
      }
      this.#late.set(sequence, this.#changes.get(sequence)?.length ? undefined : sequence);
      return;
    }
    if (this.#changes.has(sequence)) return;
    this.#changes.set(sequence, []);
    const row = contentOf(write);
    if (row.value === null) return;
    add(key, row, write.removed ? namesInUpdate(write) : this.#namesInWhole(key, row, views));
  }

  /** A whole row also decides about the fields that earlier writes have changed. */
  #namesInWhole(key: string, row: Content, views: LaneState['views']): string[] | null {
    const confirmed = views.map(({ store }) => store.confirmed(key)).find(Boolean);
    const names = differingNames(row, confirmed);
    for (const earlier of this.#rowAt(key)?.values() ?? []) {
      if (earlier.name === null) return null;
      names?.push(earlier.name);
    }
    return names;
  }

  #add(sequence: number, place: Place): void {
    const table = tableOfKey(place.key);
    const byKey = this.#tables.get(table) ?? new Map<string, Row>();
    const row = this.#rowAt(place.key) ?? new Map<string, Field>();
    const field = row.get(idOf(place)) ?? {
      ...place,
      pending: new OrderedMap(),
      withdrawn: new OrderedMap(),
    };
    if (field.pending.get(sequence) ?? field.withdrawn.get(sequence)) return;
    field.pending.set(sequence, sequence);
    byKey.set(keyInTable(place.key), row.set(idOf(place), field));
    this.#tables.set(table, byKey);
    this.#changes.get(sequence)!.push(field);
  }

  #withdraw(sequence: number): void {
    for (const all of [this.#late, this.#open, this.#unheard]) all.set(sequence, undefined);
    if (!this.#changes.has(sequence)) this.#unknown.set(sequence, sequence);
    for (const { pending, withdrawn } of this.#changes.get(sequence) ?? []) {
      pending.set(sequence, undefined);
      withdrawn.set(sequence, sequence);
    }
  }

  #forget(sequence: number): void {
    for (const field of this.#changes.get(sequence) ?? []) {
      const table = tableOfKey(field.key);
      const byKey = this.#tables.get(table)!;
      const row = this.#rowAt(field.key)!;
      field.pending.set(sequence, undefined);
      field.withdrawn.set(sequence, undefined);
      if (field.pending.size + field.withdrawn.size === 0) row.delete(idOf(field));
      if (row.size === 0) byKey.delete(keyInTable(field.key));
      if (byKey.size === 0) this.#tables.delete(table);
    }
    this.#changes.delete(sequence);
    for (const all of [this.#unknown, this.#late, this.#open, this.#unheard])
      all.set(sequence, undefined);
  }
}
