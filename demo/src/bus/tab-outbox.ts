/**
 * The outbox of one browser tab. It keeps the user's changes to the demo's board in `localStorage` until the brokers,
 * which also run in the browser, have stored them. If the tab is closed before that, another tab sends the remaining
 * changes.
 */
import { toRecord } from '@odradek/client';
import type { Bus, OutgoingMessage } from '@odradek/client';
import type { Appended, BacklogListener, OutboxEntry } from '@odradek/client/outbox';
import { boardTopic } from '../board/parts.ts';
import { retryUntilDone } from './retry.ts';

type Change = OutgoingMessage<string, unknown>;

/** A change as earlier versions of the page have stored it. */
interface FormerChange {
  readonly entry: {
    readonly change: { readonly card: string; readonly register: string; readonly value: unknown };
    readonly author: string;
    readonly number: number;
  };
  readonly name: string;
  readonly atMs: number;
}

/** A page holds this lock as long as it exists. */
const lockOf = (key: string): string => `${key}/alive`;

export class TabOutbox {
  readonly #bus: Bus;
  readonly #prefix: string;
  readonly #key: string;
  readonly #waiting = new Map<number, Change>();
  readonly #listeners = new Set<BacklogListener>();
  #last = 0;
  #isSending = false;

  /**
   * @param page - the id of this page
   * @param group - is equal for the pages of one board
   */
  constructor(bus: Bus, page: string, group: string) {
    this.#bus = bus;
    this.#prefix = `odradek-demo/waiting/${group}/`;
    this.#key = this.#prefix + page;
    void navigator.locks.request(lockOf(this.#key), () => new Promise(() => {}));
    void this.#inherit();
  }

  /** The number of changes that the brokers do not have yet. */
  get pending(): number {
    return this.#waiting.size;
  }

  readonly publish = (_: unknown, change: unknown): Promise<Appended> =>
    Promise.resolve(this.#append(change as Change));

  watch(_: string, listener: BacklogListener): Promise<() => void> {
    for (const [local, change] of this.#waiting) listener.appended(toEntry(local, change));
    this.#listeners.add(listener);
    return Promise.resolve(() => void this.#listeners.delete(listener));
  }

  /** The listeners are told the result of every change, so nothing needs to be returned here. */
  fateOf(): undefined {}

  #append(change: Change): Appended {
    this.#last += 1;
    this.#waiting.set(this.#last, change);
    this.#save();
    for (const listener of this.#listeners) listener.appended(toEntry(this.#last, change));
    void this.#send();
    return { localOffset: this.#last };
  }

  /** Sends one change at a time, so that the topic has the changes in their order. */
  async #send(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    for (const [local, change] of this.#waiting) {
      const sent = await retryUntilDone(() => this.#bus.send(boardTopic, change));
      this.#waiting.delete(local);
      this.#save();
      for (const listener of this.#listeners) listener.settled(local, { state: 'sent', ...sent });
    }
    this.#isSending = false;
  }

  #save(): void {
    try {
      if (this.#waiting.size === 0) localStorage.removeItem(this.#key);
      else localStorage.setItem(this.#key, JSON.stringify([...this.#waiting.values()]));
    } catch {
      // The storage is full or not available. The changes are still in the memory of this page.
    }
  }

  /**
   * Takes over the changes of closed pages. A page may have sent a change just before it closed, so the topic can get
   * the change twice. The duplicate does no harm, because both records have the same key and the same value.
   */
  async #inherit(): Promise<void> {
    const keys = Object.keys(localStorage).filter(
      (key) => key.startsWith(this.#prefix) && key !== this.#key,
    );
    for (const key of keys)
      await navigator.locks.request(lockOf(key), { ifAvailable: true }, (lock) => {
        const left = lock && localStorage.getItem(key);
        if (left === null) return;
        for (const change of JSON.parse(left) as readonly (Change | FormerChange)[])
          this.#append('entry' in change ? convert(change) : change);
        localStorage.removeItem(key);
      });
  }
}

/** Without a schema, `toRecord` returns no promise. */
const toEntry = (localOffset: number, change: Change): OutboxEntry => ({
  localOffset,
  topic: boardTopic.name,
  partition: undefined,
  sizeBytes: 0,
  record: toRecord(boardTopic, change) as OutboxEntry['record'],
});

const convert = ({ entry, name, atMs }: FormerChange): Change => ({
  key: `${entry.change.card}/${entry.change.register}`,
  value: entry.change.value,
  headers: { author: entry.author, number: String(entry.number), name },
  timestampMs: atMs,
});
