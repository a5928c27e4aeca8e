/** What the tab with the leader's lock does: it runs the session, and links the fronts of all tabs to it. */
import { RoomSession, linkDirectly } from '@odradek/rooms/client';
import type { LinkEnd, RoomFront, SessionOptions, ToFront, ToSession } from '@odradek/rooms/client';
import { RoomDatabase } from './room-database.ts';
import { TabChannel, holdLock, onRelease, uniqueName, whenAborted } from './tab-protocol.ts';

export interface LeadOptions {
  readonly lobby: string;
  readonly database: string;
  readonly front: RoomFront;
  readonly session: () => Omit<SessionOptions, 'storage' | 'onFenced'>;
}

export class Lead {
  /** Set when the session is open. */
  name: string | undefined;
  readonly #options: LeadOptions;
  readonly #ending = new AbortController();
  readonly #storage: RoomDatabase;
  #session: RoomSession | undefined;

  constructor(options: LeadOptions) {
    this.#options = options;
    this.#storage = new RoomDatabase(options.database, () => this.#session?.wake());
  }

  /** Resolves when the lead has ended. Rejects if the storage cannot be opened. */
  async run(onOpen: () => void): Promise<void> {
    const { signal } = this.#ending;
    const name = uniqueName(this.#options.lobby);
    try {
      await holdLock(name, signal);
      if (signal.aborted) return;
      const session = await RoomSession.open({
        ...this.#options.session(),
        storage: this.#storage,
        onFenced: () => this.abandon(),
      });
      this.#session = session;
      if (signal.aborted) return await session.close();
      this.name = name;
      signal.addEventListener('abort', linkDirectly(this.#options.front, session));
      onOpen();
      await whenAborted(signal);
      await session.close();
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.abandon();
    }
  }

  /** Serves the front of another tab. */
  attach(link: string): void {
    const { signal } = this.#ending;
    if (this.name === undefined) return;
    const channel = new TabChannel<ToSession[], ToFront[]>(
      link,
      (messages) => end.receive(messages),
      () => this.abandon(),
    );
    const end: LinkEnd<ToSession> = this.#session!.attach(channel.post);
    const detach = (): void => {
      signal.removeEventListener('abort', detach);
      end.detach();
      channel.close();
    };
    signal.addEventListener('abort', detach);
    onRelease(link, signal, detach);
  }

  /** The session still stores what it knows. */
  end(): void {
    this.name = undefined;
    void this.#session?.close();
    this.#ending.abort();
  }

  /** As in a crash, nothing more is stored. */
  abandon(): void {
    this.#storage.close();
    this.end();
  }
}
