/**
 * Keeps a tab's front linked to the one session of all tabs. The tab with a Web Lock runs the session. If that tab
 * hangs or is frozen, another one steals the lock, and its session fences the old one in the storage.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { LinkEnd, ToFront, ToSession } from '@odradek/rooms/client';
import { Lead } from './lead.ts';
import type { LeadOptions } from './lead.ts';
import { TabChannel, holdLock, onRelease, uniqueName } from './tab-protocol.ts';
import type { LobbyMessage } from './tab-protocol.ts';

export interface ElectionOptions extends LeadOptions {
  readonly clock: Clock;
  /** This tab has found a session, or with a `problem` has failed to open one. */
  readonly onSession: (problem?: string) => void;
}

/** A browser has no event for a tab that hangs, so the other tabs ask. Hidden tabs answer as quickly as others. */
const CHECK_MS = 1_500;
/** More than one, because this tab itself may have been too busy to hear the answer. */
const UNANSWERED_MAX = 2;
const RETRY_MS = 1_000;
const RETRY_MS_MAX = 30_000;

export class RoomElection {
  readonly #options: ElectionOptions;
  readonly #lobby: TabChannel<LobbyMessage, LobbyMessage>;
  /** The request for the lock that waits, or that has it. */
  #candidacy = new AbortController();
  #lead: Lead | undefined;
  #leading: Promise<unknown> = Promise.resolve();
  #link: { readonly session: string; readonly ending: AbortController } | undefined;
  #checkTimer: TimerHandle | undefined;
  #retryTimer: TimerHandle | undefined;
  #retryMs = RETRY_MS;
  #silentChecks = 0;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#lobby = new TabChannel(options.lobby, (message) => this.#receive(message));
    this.#lobby.post({ type: 'whoLeads' });
    this.#stand(false);
  }

  /** @param isAbrupt - whether the page is about to be frozen, or may no longer use the data */
  async close(isAbrupt: boolean): Promise<void> {
    this.#candidacy.abort();
    this.#clearTimers();
    this.#unlink();
    this.#lobby.close();
    if (isAbrupt) this.#lead?.abandon();
    else this.#lead?.end();
    await this.#leading;
  }

  #stand(steal: boolean): void {
    const { lobby, clock } = this.#options;
    this.#candidacy.abort();
    const { signal } = (this.#candidacy = new AbortController());
    let lead: Lead | undefined;
    const again = (delayMs: number): void => {
      if (signal.aborted) return;
      lead?.abandon();
      this.#lead = undefined;
      this.#lobby.post({ type: 'whoLeads' });
      this.#retryTimer = clock.setTimeout(() => this.#stand(false), delayMs);
    };
    this.#clearTimers();
    this.#silentChecks = 0;
    this.#checkLater();
    navigator.locks
      .request(lobby, steal ? { steal } : { signal }, () => {
        // A request that steals cannot be aborted.
        if (signal.aborted) return 0;
        return (this.#leading = this.#run((lead = new Lead(this.#options))));
      })
      .then(
        async (delayMs) => again(await delayMs),
        () => again(lead === undefined ? RETRY_MS : 0),
      );
  }

  /** Resolves with the pause before this tab stands again. */
  async #run(lead: Lead): Promise<number> {
    this.#lead = lead;
    this.#clearTimers();
    this.#unlink();
    try {
      await lead.run(() => {
        this.#retryMs = RETRY_MS;
        this.#lobby.post({ type: 'leads', session: lead.name });
        this.#options.onSession();
      });
      return 0;
    } catch (error) {
      this.#options.onSession(`the storage of rooms cannot be opened: ${String(error)}`);
      return (this.#retryMs = Math.min(RETRY_MS_MAX, 2 * this.#retryMs));
    }
  }

  #checkLater(): void {
    this.#checkTimer = this.#options.clock.setTimeout(() => {
      if (this.#silentChecks++ >= UNANSWERED_MAX) return this.#stand(true);
      this.#lobby.post({ type: 'whoLeads' });
      this.#checkLater();
    }, CHECK_MS);
  }

  #receive(message: LobbyMessage): void {
    const lead = this.#lead;
    if (message.type === 'leads') {
      this.#silentChecks = 0;
      const { session } = message;
      if (!lead && session !== undefined && session !== this.#link?.session) this.#linkTo(session);
    } else if (lead === undefined) return;
    else if (message.type === 'whoLeads') this.#lobby.post({ type: 'leads', session: lead.name });
    else if (message.session === lead.name) lead.attach(message.link);
  }

  #linkTo(session: string): void {
    const { lobby, front, onSession } = this.#options;
    this.#unlink();
    const ending = new AbortController();
    const link = uniqueName(lobby);
    let end: LinkEnd<ToFront> | undefined;
    this.#link = { session, ending };
    const channel = new TabChannel<ToFront[], ToSession[]>(
      link,
      (messages) => {
        const isFirst = end === undefined;
        this.#silentChecks = 0;
        // The session's first message shows that it listens on this channel.
        (end ??= front.attach(channel.post)).receive(messages);
        if (isFirst) onSession();
      },
      () => this.#unlink(),
    );
    ending.signal.addEventListener('abort', () => {
      end?.detach();
      channel.close();
    });
    onRelease(session, ending.signal, () => {
      this.#unlink();
      this.#lobby.post({ type: 'whoLeads' });
    });
    holdLock(link, ending.signal).then(
      () =>
        ending.signal.aborted ? undefined : this.#lobby.post({ type: 'attach', session, link }),
      () => (ending.signal.aborted ? undefined : this.#unlink()),
    );
  }

  #unlink(): void {
    this.#link?.ending.abort();
    this.#link = undefined;
  }

  #clearTimers(): void {
    for (const timer of [this.#checkTimer, this.#retryTimer])
      if (timer !== undefined) this.#options.clock.clearTimeout(timer);
  }
}
