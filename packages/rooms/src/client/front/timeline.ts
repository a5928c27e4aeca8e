import { ClientClosed, ConnectionLost } from '@odradek/client/client-errors';
import { editOf, editedBy, targetOf } from '../../records/changes.ts';
import type { RoomMessage, Timeline, TimelineSnapshot } from '../api.ts';
import type { CopyUpdate, Want } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import type { RoomContext } from './lazy-store.ts';
import { eventIdOf, idOf } from './messages.ts';
import type { AnyTopic } from './messages.ts';
import { NOT_READY, View } from './view.ts';
import { Waiting } from './waiting.ts';

interface Entry<V> {
  readonly id: string;
  readonly record: CopiedRecord;
  /** Null if the record does not fit the topic. */
  message?: RoomMessage<V> | null;
}

/** After `loadOlder`, so many events may follow before the oldest are pushed out. */
const GROWTH = 1_000;
const EMPTY: TimelineSnapshot<never> = { ...NOT_READY, messages: [], hasOlder: false };

export function checkCount(name: string, count: number): void {
  if (count !== Infinity && !(Number.isInteger(count) && count >= 1))
    throw new RangeError(`\`${name}\` is ${count}: use a whole number from 1, or Infinity`);
}

export class TimelineStore<V> extends View<V, TimelineSnapshot<V>> implements Timeline<V> {
  readonly #last: number;
  readonly #keepMin: number;
  readonly #loads = new Waiting();
  #count: number;
  #entries: Entry<V>[] = [];
  /** By id. */
  #pending = new Map<string, Entry<V>>();
  #hasOlder = false;
  #answer: Pick<CopyUpdate, 'count' | 'fill'> | undefined;
  #snapshot: TimelineSnapshot<V> = EMPTY;

  constructor(room: RoomContext, topic: AnyTopic, last: number, keep: number) {
    super(room, topic);
    this.#keepMin = keep;
    this.#count = this.#last = last;
  }

  readonly loadOlder = async (count = 50): Promise<void> => {
    checkCount('count', count);
    const release = this.hold();
    try {
      await this.#answered(0);
      const before = this.#entries.length;
      if (!this.#hasOlder && this.#answer!.fill === 'filled') return await this.rendered();
      this.#count = Math.max(this.#count, before + count);
      this.#answer = undefined;
      this.wanted!.refresh();
      const fill = await this.#answered(before + count);
      if (fill === 'unreachable' && this.#entries.length <= before)
        throw (
          this.loading.error ??
          new ConnectionLost('older messages are only on the server, which cannot be reached')
        );
      await this.rendered();
    } finally {
      release();
    }
  };

  protected snapshot(): TimelineSnapshot<V> {
    return this.#snapshot;
  }

  protected want(): Want<'events'> {
    return {
      kind: 'events',
      room: this.room.name,
      topic: this.topic.name,
      count: Math.max(this.#count, this.#entries.length),
      keep: this.#keep,
      seenOffset: this.marks.lastOffset,
    };
  }

  protected apply({ change, count, fill }: CopyUpdate): void {
    if (change !== undefined) {
      const known = new Map(change.isFirst ? this.#entries.map((entry) => [entry.id, entry]) : []);
      if (change.isFirst) [this.#entries, this.#hasOlder] = [[], change.hasOlder];
      for (const record of change.records) {
        const id = eventIdOf(change.writer, record);
        const entry = known.get(id);
        const isSame =
          entry?.record.offset === record.offset && editOf(entry.record) === editOf(record);
        this.#entries.push(isSame ? entry : { id, record });
      }
      const excess = this.#entries.splice(0, Math.max(0, this.#entries.length - this.#keep));
      this.#hasOlder ||= excess.length > 0;
    }
    this.#answer = { count, fill };
    this.#loads.check();
  }

  protected async render(): Promise<() => void> {
    const writer = this.room.mirror.writer!;
    this.#pending = new Map(
      this.unconfirmed().map((write) => {
        const id = idOf(writer, write.sequence);
        const entry = this.#pending.get(id);
        return [id, entry?.record.author ? entry : { id, record: this.pendingRecord(write) }];
      }),
    );
    const entries = [...this.#entries];
    for (const entry of this.#pending.values()) {
      const { record } = entry;
      const id = targetOf(record)?.split(' ')[1];
      if (id === undefined) {
        entries.push(entry);
        continue;
      }
      const at = entries.findIndex((it) => it.id === id);
      if (at < 0) continue;
      if (record.value === null) entries.splice(at, 1);
      else entries[at] = { id, record: editedBy(entries[at]!.record, record) };
    }
    const state = { ...this.loading, hasOlder: this.#hasOlder };
    await Promise.all(
      entries
        .filter(({ message }) => message === undefined)
        .map(async (entry) => (entry.message = await this.decode(entry.id, entry.record))),
    );
    const messages = entries.map(({ message }) => message!).filter((it) => it !== null);
    return () => {
      const before = this.#snapshot;
      const isSameList =
        messages.length === before.messages.length &&
        messages.every((message, index) => message === before.messages[index]);
      const names = ['isReady', 'error', 'hasOlder'] as const;
      if (isSameList && names.every((name) => state[name] === before[name])) return;
      this.#snapshot = { ...state, messages: isSameList ? before.messages : messages };
      this.changed();
    };
  }

  protected clear(): void {
    [this.#entries, this.#pending, this.#hasOlder] = [[], new Map(), false];
    [this.#count, this.#answer, this.#snapshot] = [this.#last, undefined, EMPTY];
    this.#loads.check();
  }

  get #keep(): number {
    return Math.max(this.#keepMin, this.#count + (this.#count > this.#last ? GROWTH : 0));
  }

  #answered(count: number): Promise<CopyUpdate['fill']> {
    return this.#loads.until(() => {
      if (this.wanted === undefined) throw new ClientClosed('the room was left');
      const answer = this.#answer;
      if (answer === undefined || answer.count < count) return undefined;
      return answer.fill === 'loading' ? undefined : answer.fill;
    });
  }
}
