import { isThenable, whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import { editOf, targetOf } from '../../records/changes.ts';
import type { ReplayChange, RoomMessage } from '../api.ts';
import type { CopyUpdate, Want } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import type { Below, Layer, Records } from '../store/overlay.ts';
import { EventView } from './event-view.ts';
import { contentOf, eventIdOf } from './messages.ts';

/** Passes on each event of a topic once, and keeps none. Its snapshot is the last change, so it has one listener. */
export class Replay<V> extends EventView<V, ReplayChange<V>> {
  /** How many events have arrived, and the last of them. */
  #count = 0;
  #last: CopiedRecord | undefined;
  /** Tells whether any of them has been edited since. */
  #edits = '';
  #isFirst = false;
  #added: { readonly id: string; readonly record: CopiedRecord }[] = [];
  /** What the listener has not heard yet. */
  #untold = { isFirst: false, added: [] as RoomMessage<V>[] };

  /** An edit shows when it is confirmed. */
  override run(layer: Layer, below: Below): Records {
    return targetOf(contentOf(layer.write)) ? new Map() : super.run(layer, below);
  }

  /** Each call takes the events that were added. */
  compose(): ReplayChange<V> {
    const { isFirst, added } = this.#untold;
    const pending = this.content((table) => table.messages.scan());
    this.#untold = { isFirst: false, added: [] };
    return { ...this.shown.loading, isFirst, added, pending };
  }

  protected want(): Want<'events'> {
    return this.wantOf(Infinity, Infinity);
  }

  protected apply({ change }: CopyUpdate): void {
    if (change === undefined) return;
    let { records } = change;
    if (change.isFirst) {
      // A new session, or one that has become live, sends all events again.
      const [last, again] = [this.#last, records[this.#count - 1]];
      if (
        again?.offset === last?.offset &&
        again?.timestampMs === last?.timestampMs &&
        editsOf(records.slice(0, this.#count)) === this.#edits
      )
        records = records.slice(this.#count);
      else [this.#isFirst, this.#added, this.#count, this.#last] = [true, [], 0, undefined];
      this.#edits = editsOf(change.records);
    } else this.#edits += editsOf(records);
    for (const record of records)
      this.#added.push({ id: eventIdOf(change.writer, record), record });
    this.#count += records.length;
    this.#last = records.at(-1) ?? this.#last;
  }

  protected prepare(): MaybePromise<() => boolean> {
    const isFirst = this.#isFirst;
    const decoded = this.#added.map(({ id, record }) => this.decode(id, record));
    [this.#isFirst, this.#added] = [false, []];
    const all = decoded.some(isThenable) ? Promise.all(decoded) : (decoded as RoomMessage<V>[]);
    return whenKnown(all, (messages) => () => {
      if (isFirst) this.#untold = { isFirst, added: [] };
      for (const message of messages) if (message) this.#untold.added.push(message);
      return isFirst || this.#untold.added.length > 0;
    });
  }

  protected clear(): void {
    [this.#isFirst, this.#added, this.#untold] = [false, [], { isFirst: true, added: [] }];
    [this.#count, this.#last, this.#edits] = [0, undefined, ''];
  }
}

const editsOf = (records: readonly CopiedRecord[]): string => records.map(editOf).join('');
