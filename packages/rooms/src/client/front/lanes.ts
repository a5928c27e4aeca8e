import { laneKeyOf, type StoredWrite } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';

export type Lane = Pick<StoredWrite, 'room' | 'topic'>;

/** A view of one topic in one room. */
export interface LaneWatcher {
  invalidate(): void;
  /** This tab is making the write, which is in the lane already. */
  showNow(write: StoredWrite): void;
  /** Resolves when the view shows all that it was told. */
  rendered(): Promise<void>;
}

/** The writes that views may have to show, for each topic of each room by sequence number. */
export class Lanes {
  /** Called after a change of any lane, or of why writes wait. */
  readonly listeners = new Set<() => void>();
  readonly all = new Map<string, OrderedMap<number, StoredWrite>>();
  readonly #watchers = new Map<string, Set<LaneWatcher>>();

  snapshot(lane: Lane): OrderedMap<number, StoredWrite> {
    return this.all.get(laneKeyOf(lane))?.snapshot() ?? new OrderedMap();
  }

  add(write: StoredWrite): void {
    const writes = this.all.get(laneKeyOf(write)) ?? new OrderedMap();
    this.all.set(laneKeyOf(write), writes);
    writes.set(write.sequence, write);
    this.#changed(write);
  }

  /** Does nothing if another write has taken its sequence number. */
  remove(write: StoredWrite): void {
    const writes = this.all.get(laneKeyOf(write));
    if (writes?.get(write.sequence) !== write) return;
    writes.set(write.sequence, undefined);
    if (writes.size === 0) this.all.delete(laneKeyOf(write));
    this.#changed(write);
  }

  watch(lane: Lane, watcher: LaneWatcher): () => void {
    const watchers = this.#watchers.get(laneKeyOf(lane)) ?? new Set();
    this.#watchers.set(laneKeyOf(lane), watchers.add(watcher));
    return () => {
      if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(laneKeyOf(lane));
    };
  }

  watchersOf(lane: Lane): Iterable<LaneWatcher> {
    return this.#watchers.get(laneKeyOf(lane)) ?? [];
  }

  rendered(lane: Lane): Promise<unknown> {
    return Promise.all(Array.from(this.watchersOf(lane), (it) => it.rendered()));
  }

  tellListeners(): void {
    for (const listener of this.listeners) listener();
  }

  #changed(lane: Lane): void {
    for (const watcher of this.watchersOf(lane)) watcher.invalidate();
    this.tellListeners();
  }
}
