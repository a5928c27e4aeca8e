/** Notices that the browser's storage was cleared: its outbox then gets a new writer id. */
import { listen } from '@odradek/ports';
import type { Room } from '@odradek/rooms';
import type { FrontRoom } from '@odradek/rooms/client';
import type { YjsTopic } from './topic.ts';

type Outbox = FrontRoom['front']['mirror'];

export interface ClearingListener {
  onCleared(): void;
  /** The rows no longer show the lost writes. `hadRefused` tells whether refused ones of the document were among them. */
  onDropped(hadRefused: boolean): void;
}

/** For each outbox and document, the writer id under which it has got a copy. That outlives the provider. */
const copied = new WeakMap<Outbox, Map<string, string | undefined>>();

export class StorageWatch {
  readonly #outbox: Outbox;
  readonly #lane: { readonly room: string; readonly topic: string };
  readonly #key: string;

  constructor(room: Room, topic: YjsTopic) {
    this.#outbox = (room as FrontRoom).front.mirror;
    this.#lane = { room: room.name, topic: topic.name };
    this.#key = JSON.stringify(this.#lane);
  }

  /** Whether the storage was cleared while this tab was open, and has got no copy of the document since. */
  get lacksCopy(): boolean {
    const { writer } = this.#outbox;
    if (writer === undefined || !this.#outbox.wasCleared(writer)) return false;
    return copied.get(this.#outbox)?.get(this.#key) !== writer;
  }

  noteCopy(): void {
    const writers = copied.get(this.#outbox) ?? new Map<string, string | undefined>();
    copied.set(this.#outbox, writers.set(this.#key, this.#outbox.writer));
  }

  forgetCopy(): void {
    copied.get(this.#outbox)?.delete(this.#key);
  }

  /** Returns the function that ends the watch. */
  start(listener: ClearingListener): () => void {
    const outbox = this.#outbox;
    let writer = outbox.writer;
    let hasRefused = this.#hasRefused();
    return listen(outbox.lanes.listeners, () => {
      const isCleared = writer !== undefined && writer !== outbox.writer;
      const hadRefused = hasRefused;
      writer = outbox.writer;
      hasRefused = this.#hasRefused();
      if (!isCleared) return;
      listener.onCleared();
      // The outbox is still dropping its former writes.
      void Promise.resolve()
        .then(() => outbox.lanes.rendered(this.#lane))
        .then(() => listener.onDropped(hadRefused));
    });
  }

  /** The time with which the first refused copy was written, see `addCopy`. */
  refusedCopyMs(): number | undefined {
    for (const { origin } of this.#refused()) {
      const [, time] = /^\[(\d+)]$/.exec(`${origin}`) ?? [];
      if (time !== undefined) return Number(time);
    }
    return undefined;
  }

  #hasRefused(): boolean {
    return this.#refused().next().done !== true;
  }

  *#refused(): Generator<{ readonly origin?: unknown }, void> {
    for (const write of this.#outbox.refused.values())
      if (write.room === this.#lane.room && write.topic === this.#lane.topic) yield write;
  }
}
