import type { Unread } from '../api.ts';
import type { Lane } from './lanes.ts';
import { LazyStore } from './lazy-store.ts';
import type { RoomContext } from './lazy-store.ts';
import type { Wanted } from './wants.ts';

export class UnreadStore extends LazyStore<number> implements Unread {
  readonly #lane: Lane;
  #count = 0;
  #wanted: Wanted | undefined;
  /** A marker that no session has taken yet. It outlives `leave`, as a pending write does. */
  #marker: { readonly offset: number; readonly wanted: Wanted } | undefined;

  constructor(room: RoomContext, topic: string) {
    super(room);
    this.#lane = { room: room.name, topic };
  }

  /** As the handler of a click, it gets an event in place of an offset. */
  readonly markRead = (upTo?: number): void => {
    if (typeof upTo === 'number' && !(Number.isInteger(upTo) && upTo < 1e15))
      throw new RangeError(`the offset is ${upTo}: use that of a message`);
    const offset = Math.max(typeof upTo === 'number' ? upTo : Infinity, this.#marker?.offset ?? -1);
    if (offset < 0) return;
    this.hold()();
    const before = this.#marker;
    const wanted = this.room.wants.add<'unread'>({
      want: () => ({ ...this.#want(), markedOffset: offset }),
      onUpdate: ({ isMarked }) => {
        if (!isMarked) return;
        wanted.release();
        this.#marker = undefined;
      },
    });
    this.#marker = { offset, wanted };
    before?.wanted.release();
  };

  protected snapshot(): number {
    return this.#count;
  }

  protected activate(): void {
    this.#wanted = this.room.wants.add<'unread'>({
      want: () => this.#want(),
      onUpdate: ({ count, seen }) => {
        if (seen) this.room.shownOffsets.setUnread(this.#lane, seen);
        if (count === this.#count) return;
        this.#count = count;
        this.changed();
      },
    });
  }

  protected deactivate(): void {
    this.#wanted?.release();
    this.#count = 0;
  }

  #want() {
    const seen = this.room.shownOffsets.unreadOf(this.#lane);
    return { kind: 'unread', ...this.#lane, seen } as const;
  }
}
