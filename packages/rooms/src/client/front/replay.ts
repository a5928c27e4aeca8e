import { editOf, targetOf } from '../../records/changes.ts';
import type { ReplayChange, RoomMessage } from '../api.ts';
import type { CopyUpdate, Want } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { eventIdOf, idOf } from './messages.ts';
import { NOT_READY, View } from './view.ts';

const ENDED: ReplayChange<never> = { ...NOT_READY, isFirst: true, added: [], pending: [] };

/** Passes on each event of a topic once, and keeps none. Its snapshot is the last change, so it has one listener. */
export class Replay<V> extends View<V, ReplayChange<V>> {
  /** How many events have arrived, and the last of them. */
  #count = 0;
  #last: CopiedRecord | undefined;
  /** Tells whether any of them has been edited since. */
  #edits = '';
  #isFirst = false;
  #added: { readonly id: string; readonly record: CopiedRecord }[] = [];
  /** By id and author. Null if the write does not fit the topic. */
  #pending = new Map<string, Promise<RoomMessage<V> | null>>();
  #change: ReplayChange<V> = ENDED;

  protected snapshot(): ReplayChange<V> {
    return this.#change;
  }

  protected want(): Want<'events'> {
    const place = { room: this.room.name, topic: this.topic.name };
    const seenOffset = this.marks.lastOffset;
    return { kind: 'events', ...place, count: Infinity, keep: Infinity, seenOffset };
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

  protected async render(): Promise<() => void> {
    const [isFirst, entries, before, { loading }] = [
      this.#isFirst,
      this.#added,
      this.#pending,
      this,
    ];
    [this.#isFirst, this.#added, this.#pending] = [false, [], new Map()];
    for (const write of this.unconfirmed()) {
      const id = idOf(this.room.mirror.writer!, write.sequence);
      const record = this.pendingRecord(write);
      if (targetOf(record)) continue;
      // The author is not known before the server has welcomed the user.
      const key = `${id}|${record.author}`;
      this.#pending.set(key, before.get(key) ?? this.decode(id, record));
    }
    const [added, pending] = await Promise.all([
      fitting(entries.map(({ id, record }) => this.decode(id, record))),
      fitting([...this.#pending.values()]),
    ]);
    return () => {
      const last = this.#change;
      const isSamePending =
        pending.length === last.pending.length &&
        pending.every((it, at) => it === last.pending[at]);
      const isSameLoading = loading.isReady === last.isReady && loading.error === last.error;
      if (!isFirst && added.length === 0 && isSamePending && isSameLoading) return;
      this.#change = {
        ...loading,
        isFirst,
        added,
        pending: isSamePending ? last.pending : pending,
      };
      this.changed();
      this.#change = { ...this.#change, added: [] };
    };
  }

  protected clear(): void {
    [this.#isFirst, this.#added, this.#pending, this.#change] = [false, [], new Map(), ENDED];
    [this.#count, this.#last, this.#edits] = [0, undefined, ''];
  }
}

const editsOf = (records: readonly CopiedRecord[]): string => records.map(editOf).join('');

const fitting = async <M>(messages: readonly Promise<M | null>[]): Promise<M[]> =>
  (await Promise.all(messages)).filter((message) => message !== null);
