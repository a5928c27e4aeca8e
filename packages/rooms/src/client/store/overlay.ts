/**
 * Pending writes on top of confirmed records. Each write knows the ids that it has read and written. So a change reaches
 * only the writes that can see it, and ends at the first whose result stays the same.
 */
import { SEEN_WRITES_MAX } from '../../wire/seen.ts';
import type { CopiedRecord, StoredWrite } from '../storage/format.ts';
import { OrderedMap } from './ordered-map.ts';
import type { Table } from './table.ts';

/** By id. Undefined stands for no record. */
export type Records = Map<string, CopiedRecord | undefined>;

/** What one pending write does. */
export interface Layer {
  write: StoredWrite;
  readonly read: Set<string | typeof ALL>;
  written: Records;
  /** What it has seen of the records that may have changed since. Undefined before its first run. */
  seen: Records | undefined;
}

/** The records below a layer. */
export interface Below {
  get(id: string): CopiedRecord | undefined;
  /** All that may have a record. */
  ids(): string[];
}

/** The layers that use an id, by sequence number. */
type Uses = Map<string | typeof ALL, OrderedMap<number, Layer>>;

/** Read by a layer that has listed the records. */
const ALL = 0;

function use(uses: Uses, id: string | typeof ALL, layer: Layer, isUsed: boolean): void {
  const layers = uses.get(id) ?? new OrderedMap();
  layers.set(layer.write.sequence, isUsed ? layer : undefined);
  if (layers.size > 0) uses.set(id, layers);
  else uses.delete(id);
}

export class Overlay {
  /** By sequence number. */
  readonly layers = new OrderedMap<number, Layer>();
  /** The ids whose entries are out of date, with their confirmed records. Whoever updates the table clears it. */
  readonly touched: Records = new Map();
  readonly #table: Table;
  readonly #readers: Uses = new Map();
  readonly #writers: Uses = new Map();
  readonly #due = new OrderedMap<number, Layer>();

  constructor(table: Table) {
    this.#table = table;
  }

  confirmed(id: string): CopiedRecord | undefined {
    return this.touched.has(id) ? this.touched.get(id) : this.#table.entries.get(id)?.confirmed;
  }

  /** With the writes in front of a sequence number, or with all. */
  get(id: string, before?: number): CopiedRecord | undefined {
    const layer = this.#writers.get(id)?.scan({ before, isReversed: true }, 1)[0];
    return layer ? layer.written.get(id) : this.confirmed(id);
  }

  /** The latest layers that write it, in reverse order, and then the first if there are more. */
  writersOf(id: string): Layer[] | undefined {
    const layers = this.#writers.get(id);
    return (
      layers && [
        ...new Set([...layers.scan({ isReversed: true }, SEEN_WRITES_MAX), ...layers.scan({}, 1)]),
      ]
    );
  }

  confirm(id: string, record: CopiedRecord | undefined): void {
    this.#touch(id, 0);
    this.touched.set(id, record);
  }

  add(write: StoredWrite): void {
    const layer: Layer = { write, read: new Set(), written: new Map(), seen: undefined };
    for (const all of [this.layers, this.#due]) all.set(write.sequence, layer);
  }

  remove(layer: Layer): void {
    this.#forgetReads(layer);
    this.finish(layer, new Map());
    for (const all of [this.layers, this.#due]) all.set(layer.write.sequence, undefined);
  }

  /** The first layer that has to run, with `begin` and `finish`, because it is new or its records are not the same. */
  next(
    isSame: (one: CopiedRecord | undefined, other: CopiedRecord | undefined) => boolean,
  ): Layer | undefined {
    for (let layer; (layer = this.#due.scan({}, 1)[0]);) {
      const { seen, write } = layer;
      this.#due.set(write.sequence, undefined);
      layer.seen = new Map();
      if (!seen || [...seen].some(([id, record]) => !isSame(record, this.get(id, write.sequence))))
        return layer;
    }
    return undefined;
  }

  begin(layer: Layer): Below {
    const { sequence } = layer.write;
    const read = (id: string | typeof ALL): void => {
      if (layer.read.has(ALL)) return;
      layer.read.add(id);
      use(this.#readers, id, layer, true);
    };
    this.#forgetReads(layer);
    return {
      get: (id) => (read(id), this.get(id, sequence)),
      ids: () => (read(ALL), [...this.#table.ids(), ...this.touched.keys()]),
    };
  }

  finish(layer: Layer, written: Records): void {
    for (const id of new Set([...layer.written.keys(), ...written.keys()])) {
      this.#touch(id, layer.write.sequence);
      use(this.#writers, id, layer, written.has(id));
    }
    layer.written = written;
  }

  #forgetReads(layer: Layer): void {
    for (const id of layer.read) use(this.#readers, id, layer, false);
    layer.read.clear();
  }

  /** Call it before the record changes that the layers behind `after` see. The next one that writes it hides the change. */
  #touch(id: string, after: number): void {
    this.touched.set(id, this.confirmed(id));
    if (this.#readers.size === 0) return;
    const next = this.#writers.get(id)?.scan({ after }, 1)[0];
    const range = { after, before: next && next.write.sequence + 1 };
    const record = this.get(id, after + 1);
    for (const name of [id, ALL] as const)
      for (const layer of this.#readers.get(name)?.scan(range) ?? []) {
        if (!layer.seen!.has(id)) layer.seen!.set(id, record);
        this.#due.set(layer.write.sequence, layer);
      }
  }
}
