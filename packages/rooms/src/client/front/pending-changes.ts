/** Knows which pending write of a lane has last changed each field of a row. These are the premises of a new write (wire/premises.ts). */
import { versionOf } from '@odradek/client/versions';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { fieldsOf } from '../../records/patch.ts';
import type { Content } from '../../records/room-record.ts';
import { AUTHOR_FIELD, hashOfName, type RowPremise } from '../../wire/premises.ts';
import { laneKeyOf, type NewWrite, type StoredWrite } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';
import type { Lane, Lanes } from './lanes.ts';
import { contentOf } from './messages.ts';
import type { View } from './view.ts';

type Views = readonly View<unknown, unknown>[];

/** A field of a row, with the pending writes that change it. */
interface Field {
  readonly key: string;
  readonly version: number;
  /** Null stands for all fields. */
  readonly name: string | null;
  readonly writes: OrderedMap<number, number>;
}

const idOf = ({ key, version, name }: Omit<Field, 'writes'>): string =>
  JSON.stringify([key, version, name]);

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

const changesOfTabs = /*@__PURE__*/ new WeakMap<Lanes, Map<string, PendingChanges>>();

export function pendingChangesIn(lanes: Lanes, lane: Lane): PendingChanges {
  const byLane = changesOfTabs.get(lanes) ?? new Map<string, PendingChanges>();
  changesOfTabs.set(lanes, byLane);
  // Those of empty lanes go when they are the majority, so that each write has a constant share of this work.
  if (byLane.size > 2 * lanes.all.size)
    for (const key of byLane.keys()) if (!lanes.all.has(key)) byLane.delete(key);
  const changes = byLane.get(laneKeyOf(lane)) ?? new PendingChanges();
  byLane.set(laneKeyOf(lane), changes);
  return changes;
}

export class PendingChanges {
  /** By the key that a row has in its table, which is what other rows refer to, and then by `idOf`. */
  readonly #rows = new Map<string, Map<string, Field>>();
  /** What each write changes, by its sequence number. */
  readonly #changes = new Map<number, Field[]>();
  #lane = new OrderedMap<number, StoredWrite>();

  /** Takes a snapshot of the lane. The work depends only on what has changed since the last one. */
  catchUp(lane: OrderedMap<number, StoredWrite>, views: Views, author: string | null): void {
    for (const [sequence, write, before] of lane.diff(this.#lane)) {
      const isPending = write !== undefined && !write.outcome;
      // The store that has predicted a call may have closed, so a call that is only stored anew keeps its changes.
      if (!isPending || write.timestampMs !== before?.timestampMs) this.#forget(sequence);
      if (isPending) this.#learn(write, views, author);
    }
    this.#lane = lane;
  }

  /** `keys` are the stored keys of the rows that the write may depend on. A call has a `sequence` if it is in the lane already. */
  premisesOf(
    write: NewWrite,
    sequence: number,
    keys: Iterable<string>,
    views: Views,
    author: string | null,
  ): RowPremise[] {
    if (this.#lane.size === 0) return [];
    const ids = new Set<string>();
    for (const key of keys) {
      ids.add(keyInTable(key));
      // A prediction may have had to wait for its rows.
      for (const { shown } of views)
        for (const { write: earlier } of shown.table.entries.get(key)?.writers ?? []) {
          const call = this.#lane.get(earlier.sequence);
          if (call?.key === null && !call.outcome) this.#learn(call, views, author, key);
        }
    }
    const range = { isReversed: true, before: sequence || undefined };
    const ownNames = write.removed && [AUTHOR_FIELD, ...namesInUpdate(write)];
    const premises = new Map<string, [...RowPremise]>();
    for (const id of ids)
      for (const { key, version, name, writes } of this.#rows.get(id)?.values() ?? []) {
        const [last] = writes.scan(range, 1);
        const isOverwritten = key === write.key && (!ownNames || ownNames.includes(name!));
        if (last === undefined || isOverwritten) continue;
        const group = `${last} ${key}`;
        if (!premises.has(group))
          premises.set(group, [last, hashOfText(key), hashOfName(tableOfKey(key)), version]);
        if (name !== null) premises.get(group)!.push(hashOfName(name));
      }
    return [...premises.values()];
  }

  /** How many pending writes there are from `first` on, in front of a sequence number or at all. */
  countFrom(first: number, sequence: number): number {
    const writes = this.#lane.scan({ after: first - 1, before: sequence || undefined });
    return writes.filter(({ outcome }) => !outcome).length;
  }

  /** For a call, `onlyKey` selects one of its rows. */
  #learn(write: StoredWrite, views: Views, author: string | null, onlyKey?: string): void {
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
        for (const rowKey of onlyKey === undefined ? layer.written.keys() : [onlyKey]) {
          const row = layer.written.get(rowKey);
          if (row) add(rowKey, row, differingNames(row, store.before(rowKey, sequence)));
        }
      }
      return;
    }
    const row = contentOf(write);
    if (row.value === null) return;
    add(key, row, write.removed ? namesInUpdate(write) : this.#namesInWhole(key, row, views));
  }

  /** A whole row also decides about the fields that earlier pending writes have changed. */
  #namesInWhole(key: string, row: Content, views: Views): string[] | null {
    const confirmed = views.map(({ store }) => store.confirmed(key)).find(Boolean);
    const names = differingNames(row, confirmed);
    for (const earlier of this.#rows.get(keyInTable(key))?.values() ?? []) {
      if (earlier.key !== key) continue;
      if (earlier.name === null) return null;
      names?.push(earlier.name);
    }
    return names;
  }

  #add(sequence: number, place: Omit<Field, 'writes'>): void {
    const id = keyInTable(place.key);
    const row = this.#rows.get(id) ?? new Map<string, Field>();
    const field = row.get(idOf(place)) ?? { ...place, writes: new OrderedMap() };
    if (field.writes.get(sequence) !== undefined) return;
    field.writes.set(sequence, sequence);
    this.#rows.set(id, row.set(idOf(place), field));
    if (!this.#changes.has(sequence)) this.#changes.set(sequence, []);
    this.#changes.get(sequence)!.push(field);
  }

  #forget(sequence: number): void {
    for (const field of this.#changes.get(sequence) ?? []) {
      const id = keyInTable(field.key);
      const row = this.#rows.get(id)!;
      field.writes.set(sequence, undefined);
      if (field.writes.size === 0) row.delete(idOf(field));
      if (row.size === 0) this.#rows.delete(id);
    }
    this.#changes.delete(sequence);
  }
}
