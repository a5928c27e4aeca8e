/** Subscribes to the erasures in the rooms whose files this tab has. The server names such a room by a tag (docs/internals/files.md). */
import type { StatusReply } from '../../files/protocol.ts';
import { ROOM_TAGS_MAX } from '../../wire/messages.ts';
import type { FrontContext } from '../front/room.ts';

export class RoomTags {
  readonly #front: FrontContext;
  /** By tag, the rooms to which this tab has subscribed on the present connection. */
  readonly #rooms = new Map<string, string>();

  constructor(front: FrontContext) {
    this.#front = front;
  }

  connectionChanged(): void {
    this.#rooms.clear();
  }

  subscribe(rooms: StatusReply['rooms'] = []): void {
    const added = rooms.filter(({ tag }) => !this.#rooms.has(tag));
    if (added.length === 0) return;
    if (this.#rooms.size + added.length > ROOM_TAGS_MAX) this.#rooms.clear();
    for (const { tag, room } of added) this.#rooms.set(tag, room);
    this.#front.wants.send({ type: 'copies', tags: added.map(({ tag }) => tag) });
  }

  /** Undefined if another tab has subscribed to the tag. */
  roomOf(tag: string): string | undefined {
    return this.#rooms.get(tag);
  }
}
