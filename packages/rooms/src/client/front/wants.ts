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
  readonly #wanters = new Map<number, Wanter>();
  #link: Batcher<ToSession> | undefined;
  #lastId = 0;

  add<K extends Kind>(wanter: Wanter<K>): Wanted {
    const id = ++this.#lastId;
    this.#wanters.set(id, wanter as Wanter);
    this.#tell(id);
    return {
      refresh: () => this.#tell(id),
      release: () => {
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

  /** Does nothing while there is no session. */
  send(message: ToSession): void {
    this.#link?.add(message);
  }

  attach(send: (messages: ToSession[]) => void): void {
    this.#link = new Batcher(send);
    for (const id of this.#wanters.keys()) this.#tell(id);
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
    this.#link?.add({ type: 'want', id, want: wanter.want() });
  }
}
