import { Batcher } from '../link.ts';
import type { Kind, ToSession, Update, Want } from '../link.ts';

export interface Wanter<K extends Kind = Kind> {
  /** Asked again for each new session. */
  want(): Want<K>;
  /** The first `LINK_VERSION` that knows its kind. An earlier session does not get the want. */
  readonly since?: number;
  onUpdate?(update: Update<K>): void;
  /** The session has gone. */
  onDetach?(): void;
}

export interface Wanted {
  /** Sends the want again, because it has changed. */
  refresh(): void;
  /** No update arrives afterwards. */
  release(): void;
}

/** A front's end of the link: all that it wants, whether or not a session is there. */
export class Wants {
  /** The `LINK_VERSION` of the session. It is 0 until a session has told its status. */
  version = 0;
  /** The room of each want that a session was told, by its id. */
  readonly rooms = new Map<number, string>();
  readonly #wanters = new Map<number, Wanter>();
  #link: Batcher<ToSession> | undefined;
  #lastId = 0;
  /**
   * The field `removed` of each message `stored` that has found no link. A session reads the outbox when it begins a link,
   * which is a moment before the front hears of the link. So it may have missed these changes.
   */
  readonly #untold = new Set<number | undefined>();

  add<K extends Kind>(wanter: Wanter<K>): Wanted {
    const id = ++this.#lastId;
    this.#wanters.set(id, wanter as Wanter);
    this.#tell(id);
    return {
      refresh: () => this.#tell(id),
      release: () => {
        this.rooms.delete(id);
        if (this.#wanters.delete(id)) this.send({ type: 'release', id });
      },
    };
  }

  /** The session has told its version. */
  greet(version: number): void {
    if (this.version > 0) return;
    this.version = version;
    for (const [id, { since }] of this.#wanters) if (since) this.#tell(id);
  }

  /** While there is no session, the message is dropped. Only changes of the outbox are told to the next one. */
  send(message: ToSession): void {
    if (this.#link) this.#link.add(message);
    else if (message.type === 'stored') this.#untold.add(message.removed);
  }

  attach(send: (messages: ToSession[]) => void): void {
    this.#link = new Batcher(send);
    for (const id of this.#wanters.keys()) this.#tell(id);
    for (const removed of this.#untold)
      this.#link.add({ type: 'stored', ...(removed !== undefined && { removed }) });
    this.#untold.clear();
  }

  detach(): void {
    if (this.#link === undefined) return;
    this.#link.close();
    this.#link = undefined;
    this.version = 0;
    for (const wanter of [...this.#wanters.values()]) wanter.onDetach?.();
  }

  update(id: number, update: Update): void {
    this.#wanters.get(id)?.onUpdate?.(update);
  }

  #tell(id: number): void {
    const wanter = this.#wanters.get(id);
    if (wanter === undefined || this.version < (wanter.since ?? 0)) return;
    if (this.#link === undefined) return;
    const want = wanter.want();
    this.rooms.set(id, want.room);
    this.#link.add({ type: 'want', id, want });
  }
}
