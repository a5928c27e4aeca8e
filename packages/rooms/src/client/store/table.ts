import type { RoomMessage } from '../api.ts';
import type { CopiedRecord, StoredWrite } from '../storage/format.ts';
import { OrderedMap } from './ordered-map.ts';

/** All that a tab knows of one row or event. */
export interface Entry<V = unknown> {
  /** As the server has it. */
  readonly confirmed: CopiedRecord | undefined;
  /** With the pending writes applied. */
  readonly record: CopiedRecord | undefined;
  /** Undefined if there is no record, or it does not fit the topic. */
  readonly message: RoomMessage<V> | undefined;
  readonly isPending: boolean;
  /** As a result of `writersOf`, also with the writes that are only previewed. */
  readonly writers?: readonly { readonly write: StoredWrite }[] | undefined;
  /** Orders the messages. */
  readonly place: number;
}

/** The rows or events of one topic in one room. */
export class Table<V = unknown> {
  /** By the id of their message. */
  entries = new OrderedMap<string, Entry<V>>();
  /** An index of the entries by `place`. */
  messages = new OrderedMap<number, RoomMessage<V>>();

  set(id: string, entry: Entry<V>): void {
    const before = this.entries.get(id);
    // Another entry may have taken the place already.
    if (before?.message && this.messages.get(before.place) === before.message)
      this.messages.set(before.place, undefined);
    if (entry.message) this.messages.set(entry.place, entry.message);
    this.entries.set(id, entry.confirmed || entry.isPending ? entry : undefined);
  }

  ids(): string[] {
    return this.entries.diff(new OrderedMap()).map(([id]) => id);
  }

  snapshot(): Table<V> {
    const copy = new Table<V>();
    copy.entries = this.entries.snapshot();
    copy.messages = this.messages.snapshot();
    return copy;
  }

  /** The ids that the app sees otherwise than in an earlier snapshot, in the order of their places. */
  changedSince(earlier: Table<V>): string[] {
    return this.entries
      .diff(earlier.entries)
      .filter(
        ([, now, then]) =>
          now?.message !== then?.message || (now?.message && now.isPending !== then!.isPending),
      )
      .sort((one, other) => (one[1] ?? one[2]!).place - (other[1] ?? other[2]!).place)
      .map(([id]) => id);
  }
}
