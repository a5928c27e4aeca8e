/** The port `Tabs` in a browser. It has an election of its own, because the tab with the session may lack the code of files. */
import type { AbortSignalLike, Clock } from '@odradek/ports';
import { Timer, type News, type TabListener, type Tabs } from '@odradek/rooms/client/files';
import type { RoomDatabase } from '../rooms/room-database.ts';
import { Election } from '../tabs/election.ts';
import { watchPageCache } from '../tabs/page-cache.ts';
import { TabChannel, whenAborted } from '../tabs/tab-channel.ts';

type Message = News | { readonly type: 'whoLeads' } | { readonly type: 'leads' };

const CALM_MS = 5_000;
/** A tab that hangs keeps its locks. */
const TURN_WAIT_MS = 30_000;
/** Tabs of which none can log in pass the lead on at most this often. */
const RESIGN_MS = 10_000;

/** Names the channel, and begins the names of the locks. A sign-out waits for locks with such names. */
export const channelOf = (storageName: string): string => `odradek/${storageName}/files`;

export class FileTabs implements Tabs {
  readonly #clock: Clock;
  readonly #name: string;
  readonly #database: RoomDatabase;
  readonly #listener: TabListener;
  readonly #unwatch: () => void;
  #channel: TabChannel<Message, Message>;
  #election: Election | undefined;
  #term: AbortSignal | undefined;
  #resignedAtMs = -Infinity;

  constructor(clock: Clock, storageName: string, database: RoomDatabase, listener: TabListener) {
    this.#clock = clock;
    this.#name = channelOf(storageName);
    this.#database = database;
    this.#listener = listener;
    this.#channel = this.#listen();
    this.#unwatch = watchPageCache({
      stored: () => {
        listener.onSuspended(true);
        this.#channel.close();
        database.disconnect();
      },
      restored: () => {
        this.#channel = this.#listen();
        listener.onSuspended(false);
        listener.onMissed();
      },
    });
  }

  post(news: News): void {
    this.#channel.post(news);
  }

  setCandidate(isCandidate: boolean): void {
    void this.#election?.close(true);
    this.#election = undefined;
    if (!isCandidate) return;
    this.#election = new Election({
      clock: this.#clock,
      lock: this.#name,
      calmMs: CALM_MS,
      ask: () => this.#channel.post({ type: 'whoLeads' }),
      work: (signal, ready) => {
        this.#term = signal;
        signal.addEventListener('abort', () => this.#listener.onLead(false));
        ready();
        this.#channel.post({ type: 'leads' });
        this.#listener.onLead(true);
        return whenAborted(signal);
      },
    });
  }

  resign(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#term?.aborted !== false || nowMs - this.#resignedAtMs < RESIGN_MS) return;
    this.#resignedAtMs = nowMs;
    this.#election?.resign();
  }

  async inTurn<T>(name: string, signal: AbortSignalLike, work: () => Promise<T>): Promise<T> {
    const ending = new AbortController();
    const end = (): void => ending.abort();
    const timer = new Timer(this.#clock);
    if (signal.aborted) throw signal.reason;
    signal.addEventListener('abort', end);
    try {
      await new Promise<unknown>((proceed) => {
        timer.set(TURN_WAIT_MS, () => proceed(undefined));
        navigator.locks
          .request(`${this.#name}/${name}`, { signal: ending.signal }, (lock) => {
            proceed(lock);
            return whenAborted(ending.signal);
          })
          .catch(proceed);
      });
      return await work();
    } finally {
      timer.clear();
      signal.removeEventListener('abort', end);
      end();
    }
  }

  close(): void {
    this.setCandidate(false);
    this.#unwatch();
    this.#channel.close();
    this.#database.close();
  }

  #listen(): TabChannel<Message, Message> {
    const receive = (message: Message): void => {
      if (message.type === 'leads') this.#election?.heard();
      else if (message.type !== 'whoLeads') this.#listener.onNews(message);
      else if (this.#term?.aborted === false) this.#channel.post({ type: 'leads' });
    };
    return new TabChannel(this.#name, receive, () => this.#listener.onMissed());
  }
}
