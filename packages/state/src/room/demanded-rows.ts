/** The rows that the subsets of an `on-demand` collection need. Only such a collection downloads this code. */
import type { Query, QueryOptions } from '@odradek/rooms';
import type { Loading, RoomMessage, Rows } from '@odradek/rooms/client';
import { query } from '@odradek/rooms/client/query';
import type { LoadSubsetOptions } from '@tanstack/db';
import type { Messages, RowStore } from './room-table.ts';
import type { Decoded, RoomTopic } from './room-topic.ts';
import type { RowShape } from './row-shape.ts';
import { ROWS_MAX, queriesFor } from './subset-plan.ts';
import { alternativesOf } from './subset-terms.ts';

export { shapeOf } from './row-shape.ts';

type Message = RoomMessage<Decoded>;

/** A join that looks up more rows than this has most likely loaded a whole table on its other side. */
const JOINED_MAX = 1000;

interface Part {
  readonly store: Query<Decoded>;
  readonly isWindow: boolean;
  readonly hasFilter: boolean;
  readonly release: () => void;
}

interface Demand {
  /** Undefined if it needs all rows. */
  parts: Part[] | undefined;
  readonly resolve: (isNeeded: boolean) => void;
  readonly reject: (error: Error) => void;
}

export class DemandedRows implements RowStore {
  readonly #source: RoomTopic;
  readonly #shape: RowShape;
  readonly #warn: (reason: string, isOfJoin?: boolean) => void;
  readonly #demands = new Map<LoadSubsetOptions, Demand>();
  /** The answers to the queries of all demands. */
  #found = new Map<string, Message>();
  #whole: { readonly store: Rows<Decoded>; readonly release: () => void } | undefined;
  readonly #changed = new Set<string>();
  #listener: ((keys: readonly string[]) => void) | undefined;
  #error: Loading['error'];
  #isDue = false;

  /** `warn` hears once of each reason to load all rows, and of a join that loads many. */
  constructor(
    source: RoomTopic,
    shape: RowShape,
    warn: (reason: string, isOfJoin?: boolean) => void,
  ) {
    this.#source = source;
    this.#shape = shape;
    const told = new Set<string>();
    this.#warn = (reason, isOfJoin) => {
      if (!told.has(reason)) warn(reason, isOfJoin);
      told.add(reason);
    };
  }

  /** Resolves when the listener has heard of the subset's rows, or with false if it was released before. */
  need(subset: LoadSubsetOptions): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const parts = this.#partsOf(subset);
      this.release(subset);
      this.#demands.set(subset, { parts, resolve, reject });
    });
  }

  release(subset: LoadSubsetOptions): void {
    const demand = this.#demands.get(subset);
    this.#demands.delete(subset);
    for (const { release } of demand?.parts ?? []) release();
    demand?.resolve(false);
    this.#invalidate();
  }

  get(key: string): Message | undefined {
    return this.getSnapshot().rows.get(key);
  }

  isPending(key: string): boolean {
    const parts = [...this.#demands.values()].flatMap((it) => it.parts ?? []);
    return [this.#whole, ...parts].some((it) => it?.store.isPending(key));
  }

  getLoading(): Loading {
    return { isReady: true, error: this.#error };
  }

  getSnapshot(): { readonly rows: Messages } {
    const [found, whole] = [this.#found, this.#whole?.store.getSnapshot().rows];
    return {
      rows: {
        get: (key) => whole?.get(key) ?? found.get(key),
        *[Symbol.iterator]() {
          yield* whole ?? [];
          for (const entry of found) if (!whole?.has(entry[0])) yield entry;
        },
      },
    };
  }

  /** It takes one listener, and ends with it. */
  onChange(listener: (keys: readonly string[]) => void): () => void {
    this.#listener = listener;
    this.#invalidate();
    return () => {
      this.#listener = undefined;
      for (const subset of this.#demands.keys()) this.release(subset);
    };
  }

  #partsOf(subset: LoadSubsetOptions, shape = this.#shape): Part[] | undefined {
    const { room, raw } = this.#source;
    const queries = queriesFor(subset, shape);
    const terms = alternativesOf(subset.where).flat();
    if (terms.some((it) => it && it.values.length > JOINED_MAX))
      this.#warn(`it looks up more than ${JOINED_MAX} values`, true);
    if (!queries && 'indexes' in raw && (subset.where || subset.limit))
      this.#warn('no index serves its condition and order');
    const storeOf = (options: QueryOptions): Query<Decoded> =>
      query<Uint8Array, Decoded, {}>(room, raw, { limit: ROWS_MAX, ...options } as never);
    try {
      return queries?.map(storeOf).map((store, at) => ({
        store,
        isWindow: 'limit' in queries[at]!,
        hasFilter: 'filter' in queries[at]!,
        release: store.subscribe(this.#invalidate),
      }));
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      if (queries?.some((it) => it.filter)) return this.#partsWithoutFilters(subset);
      return void this.#warn(error.message);
    }
  }

  /** The page can check each condition, also one that the schema or an earlier server rules out. */
  #partsWithoutFilters(subset: LoadSubsetOptions): Part[] | undefined {
    return this.#partsOf(subset, { ...this.#shape, isFilterable: false });
  }

  #replaceRefusedFilters(): void {
    for (const [subset, demand] of this.#demands) {
      const { parts = [] } = demand;
      const isRefused = ({ store, hasFilter }: Part): boolean =>
        hasFilter && Object(store.getSnapshot().error).errorName === 'InvalidRequest';
      if (!parts.some(isRefused)) continue;
      demand.parts = this.#partsWithoutFilters(subset);
      for (const { release } of parts) release();
    }
  }

  /** Waits for the other stores, so that a row which goes from one to another is not deleted in between. */
  readonly #invalidate = (): void => {
    if (!this.#isDue) void Promise.resolve().then(() => this.#update());
    this.#isDue = true;
  };

  #update(): void {
    this.#isDue = false;
    this.#replaceRefusedFilters();
    this.#collect();
    const demands = [...this.#demands.values()];
    const needingAll = demands.filter((it) => this.#needsAll(it));
    this.#holdWhole(needingAll.length > 0);
    const hasLeft = this.#source.room.getSnapshot().state === 'left';
    this.#error = undefined;
    for (const demand of demands) {
      const states: Loading[] = needingAll.includes(demand)
        ? [this.#whole!.store.getLoading()]
        : demand.parts!.map(({ store }) => store.getSnapshot());
      const error = states.find((it) => it.error)?.error;
      this.#error ??= error;
      if (hasLeft) demand.reject(new Error('the room was left, or the bus was closed'));
      else if (error) demand.reject(error);
      else if (states.every((it) => it.isReady)) demand.resolve(true);
    }
    const keys = [...this.#changed];
    this.#changed.clear();
    this.#listener?.(keys);
  }

  #collect(): void {
    const [before, found] = [this.#found, new Map<string, Message>()];
    for (const { parts = [] } of this.#demands.values())
      for (const { store } of parts)
        for (const row of store.getSnapshot().rows)
          if (!found.has(row.key!)) found.set(row.key!, row);
    for (const key of before.keys()) if (!found.has(key)) this.#changed.add(key);
    for (const [key, row] of found) if (row !== before.get(key)) this.#changed.add(key);
    this.#found = found;
  }

  #needsAll({ parts }: Demand): boolean {
    if (!parts) return true;
    const isCut = parts.some(({ store, isWindow }) => !isWindow && store.getSnapshot().hasMore);
    if (isCut) this.#warn(`it has more than ${ROWS_MAX} rows`);
    return isCut;
  }

  #holdWhole(isNeeded: boolean): void {
    if (isNeeded === !!this.#whole) return;
    const store = this.#whole?.store ?? this.#source.room.rows(this.#source.raw);
    const note = (keys: Iterable<string>): void => {
      for (const key of keys) this.#changed.add(key);
      this.#invalidate();
    };
    note(store.getSnapshot().rows.keys());
    this.#whole?.release();
    this.#whole = isNeeded ? { store, release: store.onChange(note) } : undefined;
  }
}
