import type { Loading, Readable, Room, Store } from '../api.ts';
import { RoomError } from '../errors.ts';
import type { CopyUpdate, Want } from '../link.ts';
import { LazyStore } from './lazy-store.ts';
import type { RoomContext } from './lazy-store.ts';
import type { FrontRoom } from './room.ts';
import { checkCount } from './timeline.ts';
import { NOT_READY } from './view.ts';
import type { Wanted } from './wants.ts';

class KeptStore extends LazyStore<Loading> {
  readonly #want: Want<'events' | 'rows'>;
  #wanted: Wanted | undefined;
  #loading = NOT_READY;

  constructor(room: RoomContext, want: Want<'events' | 'rows'>) {
    super(room);
    this.#want = want;
  }

  protected snapshot(): Loading {
    return this.#loading;
  }

  protected activate(): void {
    this.#wanted = this.room.wants.add<'events' | 'rows'>({
      want: () => this.#want,
      onUpdate: (update) => this.#update(update),
    });
  }

  protected deactivate(): void {
    this.#wanted?.release();
    this.#loading = NOT_READY;
  }

  #update({ isReady, failure, completeAtMs, progress }: CopyUpdate): void {
    const error = failure && new RoomError(failure, this.room.name);
    const loading = { isReady: isReady || this.#loading.isReady, error, completeAtMs, progress };
    if (JSON.stringify(loading) === JSON.stringify(this.#loading)) return;
    this.#loading = loading;
    this.changed();
  }
}

/**
 * Keeps a topic of a room on this device and up to date, without showing it, for as long as the store has a listener. It
 * keeps all rows, or the `last` events (50 by default). A topic that does not say what it keeps needs `last` for events.
 */
export function keepOffline(
  room: Room,
  topic: Readable<unknown>,
  { last }: { readonly last?: number } = {},
): Store<Loading> {
  const { front, presence } = room as FrontRoom;
  const { name, keep } = front.topicOf(topic);
  const hasRows = keep === undefined ? last === undefined : keep === 'latest';
  const count = last ?? 50;
  checkCount('last', count);
  const place = { room: room.name, topic: name, seenOffset: -1, isHidden: true };
  return new KeptStore(
    presence.room,
    hasRows ? { kind: 'rows', ...place } : { kind: 'events', ...place, count, keep: count },
  );
}
