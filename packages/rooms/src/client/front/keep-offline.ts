import { checkOptions } from '@odradek/ports/options';
import type { LiveStore, Loading, Readable, Room } from '../api.ts';
import type { CopyUpdate, Want } from '../link.ts';
import { LAST_OPTIONS } from '../option-tables.ts';
import { LazyStore } from './lazy-store.ts';
import type { RoomContext } from './lazy-store.ts';
import { NOT_READY, loadingAfter } from './loading.ts';
import type { FrontRoom } from './room.ts';
import { checkCount } from './timeline.ts';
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

  #update(update: CopyUpdate): void {
    const loading = loadingAfter(this.#loading, update, this.room);
    if (loading === this.#loading) return;
    this.#loading = loading;
    this.changed();
  }
}

/**
 * Keeps a topic of a room on this device and up to date, without showing it, for as long as the store has a listener. It
 * keeps all rows, or the `last` events (50 by default). A topic that does not say what it keeps needs `last` for events.
 * `completeAtMs` is set when the copy is stored. The same arguments give the same store.
 */
export function keepOffline(
  room: Room,
  topic: Readable<unknown>,
  options: { readonly last?: number } = {},
): LiveStore<Loading> {
  const { front, presence } = room as FrontRoom;
  if (!front || typeof options !== 'object')
    throw new RangeError(
      'use keepOffline(rooms.room(name), topic) or keepOffline(room, topic, { last })',
    );
  checkOptions('keepOffline', options, LAST_OPTIONS);
  const { last } = options;
  const described = front.topicOf(topic);
  const { name, keep } = described;
  const hasRows = keep === undefined ? last === undefined : keep === 'latest';
  const count = last ?? 50;
  checkCount('last', count);
  const place = {
    room: room.name,
    topic: described.followedAs ?? name,
    seenOffset: -1,
    isHidden: true,
  };
  const want: Want<'events' | 'rows'> = hasRows
    ? { kind: 'rows', ...place }
    : { kind: 'events', ...place, count, keep: count };
  return (room as FrontRoom).storeOf(
    described,
    `kept ${last}`,
    () => new KeptStore(presence.room, want),
  );
}
