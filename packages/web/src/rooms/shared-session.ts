/**
 * Keeps a tab's front linked to the one session of all tabs, which the elected tab runs. A new session fences the old one
 * in the storage.
 *
 * All tabs share the lobby. Each link has a channel of its own. A session and a link each hold a lock with their name,
 * so the other end notices when their tab has gone.
 */
import type { Clock } from '@odradek/ports';
import { RoomSession } from '@odradek/rooms/client';
import type { LinkEnd, RoomFront, SessionOptions, ToFront, ToSession } from '@odradek/rooms/client';
import { Election } from '../tabs/election.ts';
import { TabChannel, holdLock, onRelease, whenAborted } from '../tabs/tab-channel.ts';
import { LoginTurn } from './login-turn.ts';
import { RoomDatabase } from './room-database.ts';
import { VersionTurn } from './version-turn.ts';

export interface SharedSessionOptions {
  readonly clock: Clock;
  /** Names the leader's lock too, and begins all other names. Sign-out waits for locks with such names. */
  readonly lobby: string;
  readonly database: string;
  readonly front: RoomFront;
  /** Rejects if the storage is that of another app. Until it resolves, the tab uses no session. */
  readonly admit: () => Promise<void> | undefined;
  /** A session sends what it finds in the storage, so it opens after this. */
  readonly prepare: () => Promise<void> | undefined;
  readonly session: () => Omit<SessionOptions, 'storage' | 'onFenced'>;
  /** This tab has found a session, or with a `problem` has failed to open one. */
  readonly onSession: (problem?: string) => void;
}

type LobbyMessage =
  | { readonly type: 'whoLeads' }
  /** Without `session` while the tab with the lock has not opened one. */
  | { readonly type: 'leads'; readonly session?: string | undefined }
  | { readonly type: 'attach'; readonly session: string; readonly link: string };

/** What this tab has while it holds the lock. */
interface Lead {
  readonly signal: AbortSignal;
  readonly storage: RoomDatabase;
  /** Set when the session is open. */
  name?: string;
  session?: RoomSession;
}

const QUERIES_WAIT: ToFront = {
  type: 'error',
  failure: {
    errorName: 'Unauthenticated',
    reason: 'queries and tables wait until this tab can log in: an older tab has the connection',
  },
};

/** A session of an earlier release may take the answer to a query for the rows of a topic, and would get it wrong. */
const asksQuery = (message: ToSession): boolean =>
  message.type === 'want' && message.want.kind === 'rows' && message.want.topic.includes('?');

const problemOf = (error: unknown): string =>
  `the storage of rooms cannot be opened: ${String(error)}`;

export class SharedSession {
  readonly #options: SharedSessionOptions;
  readonly #lobby: TabChannel<LobbyMessage, LobbyMessage>;
  readonly #election: Election;
  readonly #login: LoginTurn;
  readonly #version: VersionTurn;
  #lead: Lead | undefined;
  #link: { readonly session: string; readonly ending: AbortController } | undefined;

  constructor(options: SharedSessionOptions) {
    this.#options = options;
    this.#login = new LoginTurn(options.clock);
    this.#version = new VersionTurn(options.clock);
    this.#lobby = new TabChannel(options.lobby, (message) => this.#receive(message));
    this.#election = new Election({
      clock: options.clock,
      lock: options.lobby,
      ask: () => this.#lobby.post({ type: 'whoLeads' }),
      work: (signal, ready) => this.#run(signal, ready),
    });
  }

  /** @param isAbrupt - whether the page is about to be frozen, or may no longer use the data */
  close(isAbrupt: boolean): Promise<void> {
    this.#unlink();
    this.#lobby.close();
    if (isAbrupt) this.#lead?.storage.close();
    return this.#election.close(isAbrupt);
  }

  async #run(signal: AbortSignal, ready: () => void): Promise<void> {
    const { database, session, onSession } = this.#options;
    const name = this.#uniqueName();
    const storage = new RoomDatabase(database, () => lead.session?.wake());
    const lead: Lead = (this.#lead = { signal, storage });
    this.#unlink();
    signal.addEventListener('abort', () => {
      this.#lead = undefined;
      this.#login.led();
      // Only a tab that closes in order still stores what it knows.
      if (this.#election.status.getSnapshot().value !== 'closing') storage.close();
      void lead.session?.close();
    });
    try {
      // Only other tabs need this lock, once they know the name. So the session opens meanwhile.
      const locking = holdLock(name, signal);
      locking.catch(() => {});
      await this.#options.admit();
      await this.#options.prepare();
      if (signal.aborted) return;
      const onFenced = (): void => this.#election.resign();
      const options = session();
      const credentials = this.#version.noting(options.credentials);
      lead.session = await RoomSession.open({ ...options, credentials, storage, onFenced });
      await locking;
      if (signal.aborted) return;
      lead.name = name;
      signal.addEventListener('abort', this.#linkToOwn(lead.session));
      ready();
      this.#lobby.post({ type: 'leads', session: name });
      onSession();
      await whenAborted(signal);
    } catch (error) {
      if (!signal.aborted) onSession(problemOf(error));
      throw error;
    } finally {
      await lead.session?.close();
      storage.close();
    }
  }

  #receive(message: LobbyMessage): void {
    const lead = this.#lead;
    if (message.type === 'leads') {
      const { session } = message;
      if (!lead && session !== undefined && session !== this.#link?.session) this.#linkTo(session);
      this.#heard();
    } else if (lead === undefined) return;
    else if (message.type === 'whoLeads') this.#lobby.post({ type: 'leads', session: lead.name });
    else if (message.session === lead.name) this.#serve(lead, message.link);
  }

  #heard(): void {
    const { credentials } = this.#options.session();
    const { status } = this.#election;
    if (this.#version.check(credentials)) status.send('leader.outdated');
    else status.send(this.#login.check(credentials) ? 'leader.outranked' : 'leader.heard');
  }

  /** Returns a function that ends the link. */
  #linkToOwn(session: RoomSession): () => void {
    const sessionEnd = session.attach((messages) => {
      for (const message of messages) this.#version.hear(message);
      frontEnd.receive(messages);
    });
    const frontEnd: LinkEnd<ToFront> = this.#options.front.attach(sessionEnd.receive);
    return () => {
      frontEnd.detach();
      sessionEnd.detach();
    };
  }

  /** Serves the front of another tab. */
  #serve({ signal, session }: Lead, link: string): void {
    const channel = new TabChannel<ToSession[], ToFront[]>(
      link,
      (messages) => end.receive(messages),
      () => this.#election.resign(),
    );
    const end: LinkEnd<ToSession> = session!.attach(channel.post);
    const detach = (): void => {
      signal.removeEventListener('abort', detach);
      end.detach();
      channel.close();
    };
    signal.addEventListener('abort', detach);
    onRelease(link, signal, detach);
  }

  #linkTo(session: string): void {
    const { front, onSession } = this.#options;
    this.#unlink();
    const { signal } = (this.#link = { session, ending: new AbortController() }).ending;
    const link = this.#uniqueName();
    const turns = [this.#login, this.#version];
    let end: LinkEnd<ToFront> | undefined;
    const send = (messages: ToSession[]): void => {
      if (messages.some(({ type }) => type === 'resume')) for (const turn of turns) turn.renew();
      channel.post(
        this.#version.isLinkedToOlder ? messages.filter((it) => !asksQuery(it)) : messages,
      );
    };
    const channel = new TabChannel<ToFront[], ToSession[]>(
      link,
      (messages) => {
        const isFirst = end === undefined;
        for (const message of messages) for (const turn of turns) turn.hear(message);
        this.#heard();
        const { isLinkedToOlder, defers } = this.#version;
        // This tab is about to lead, and shows nothing of the older session.
        if (isLinkedToOlder && !defers) return;
        // The session's first message shows that it listens on this channel.
        (end ??= front.attach(send)).receive(messages);
        if (isFirst && isLinkedToOlder) end.receive([QUERIES_WAIT]);
        if (isFirst) onSession();
      },
      () => this.#relink(),
    );
    signal.addEventListener('abort', () => {
      end?.detach();
      channel.close();
    });
    onRelease(session, signal, () => this.#relink());
    Promise.all([holdLock(link, signal), this.#options.admit()]).then(
      () => (signal.aborted ? undefined : this.#lobby.post({ type: 'attach', session, link })),
      (error: unknown) => {
        if (signal.aborted) return;
        this.#unlink();
        onSession(problemOf(error));
      },
    );
  }

  #relink(): void {
    this.#unlink();
    this.#lobby.post({ type: 'whoLeads' });
  }

  #unlink(): void {
    this.#link?.ending.abort();
    this.#link = undefined;
    this.#login.isNeeded = false;
    this.#version.unlinked();
  }

  #uniqueName(): string {
    return `${this.#options.lobby}/${crypto.randomUUID()}`;
  }
}
