/**
 * A page can end before its transaction of IndexedDB does, and a busy page is ended without any event. So each write is
 * first put into localStorage, which is synchronous, and is removed from there when the outbox has it. Such an entry is
 * called a note. Each page holds a Web Lock. When that is free, another tab or the next page adopts the page's notes: it
 * moves their writes into the outbox.
 *
 * The key of a note is `PREFIX PAGE|SERIAL`, and its value never changes. Tabs see each other's changes of localStorage
 * late, so a tab that removes a note could otherwise remove a newer value than it has read.
 *
 * There are two prefixes. Earlier releases adopt a note with the prefix `ended` as soon as they see it, and do not know
 * the prefix `running`. So a page that does get `pagehide` replaces its notes by one with the prefix `ended`.
 *
 * Earlier releases would drop the `madeAt` of a write, and send it to their own address. So a note with such a write begins
 * with a word that is no JSON. They report that note to `onError` and leave it, and their sign-out still removes it.
 */
import { messageOf } from '@odradek/client/client-errors';
import { backoffMs } from '@odradek/ports';
import { base64ToBytes, bytesToBase64 } from '@odradek/protocol/base64';
import { RoomError } from '@odradek/rooms/client';
import type { Release, Unstored } from '@odradek/rooms/client';
import { onPageEvents, watchPageCache } from '../tabs/page-cache.ts';
import { holdLock, onRelease } from '../tabs/tab-channel.ts';
import { pause } from '../timing.ts';
import { notePrefixesOf } from '../users/page-storage.ts';
import type { PageStorage } from '../users/page-storage.ts';

export interface LastWritesOptions {
  readonly storage: PageStorage;
  readonly storageName: string;
  /** Stores the writes in the outbox, except those that it has got before. */
  readonly adopt: (unstored: Unstored) => Promise<void>;
  readonly report: (error: unknown) => void;
}

/** While more than this waits for IndexedDB, a running page makes no further notes. The app needs localStorage, too. */
const NOTES_MAX = 1_000;
const BYTES_MAX = 512 * 1024;
/** After the last retry, an adoption is tried again when the page is shown, or by the next page. */
const RETRY_PAUSES = { firstMs: 500, maxMs: 30_000 };
const RETRIES_MAX = 10;
const UNCONFIRMED = 'unconfirmed ';

function bodyOf(text: string): Uint8Array {
  const body = base64ToBytes(text);
  if (body === undefined) throw new Error('the body of a write in localStorage is not base64');
  return body;
}

const toText = (unstored: Unstored): string =>
  (unstored.writes.some(([, { madeAt }]) => madeAt) ? UNCONFIRMED : '') +
  JSON.stringify(unstored, (_, value) =>
    value instanceof Uint8Array ? bytesToBase64(value) : value,
  );

const fromText = (text: string): Unstored =>
  JSON.parse(text.slice(text.startsWith(UNCONFIRMED) ? UNCONFIRMED.length : 0), (name, value) =>
    name === 'body' ? bodyOf(value) : value,
  ) as Unstored;

/** Makes one `Unstored` for each front, with its writes in order. */
function joinByFront(parts: readonly Unstored[]): Unstored[] {
  return [...new Set(parts.map(({ front }) => front))].toSorted().map((front) => {
    const own = parts.filter((part) => part.front === front);
    const first = own.reduce((min, { checking = min }) => Math.min(min, checking), Infinity);
    return {
      front,
      address: own[0]!.address,
      writes: [...new Map(own.flatMap(({ writes }) => writes))].toSorted(([a], [b]) => a - b),
      cancelled: own.flatMap(({ cancelled = [] }) => cancelled),
      checking: first === Infinity ? undefined : first,
    };
  });
}

export class LastWrites {
  readonly #options: LastWritesOptions;
  readonly #prefixes: ReturnType<typeof notePrefixesOf>;
  readonly #page = crypto.randomUUID();
  readonly #stopListening: readonly (() => void)[];
  /** What the outbox does not have yet, with the key of its note while the page is running. */
  readonly #kept = new Map<Unstored, string | undefined>();
  /** Those of `#kept` that still need a note. */
  readonly #unnoted = new Set<Unstored>();
  /** The other pages whose end this one waits for. */
  readonly #watched = new Set<string>();
  /** Aborted while the page is suspended, and when this is closed. Its locks would keep other tabs waiting. */
  #active = new AbortController();
  /** Set from `pagehide` to `pageshow`. `onReturn` has the releases that are put off until then. */
  #leaving: { keys: string[]; isSaveDue: boolean; readonly onReturn: Release[] } | undefined;
  #bytes = 0;
  #serial = 0;
  #hasReportedFull = false;

  constructor(options: LastWritesOptions) {
    this.#options = options;
    this.#prefixes = notePrefixesOf(options.storageName);
    this.#stopListening = [
      onPageEvents(['pagehide'], () => this.#leave()),
      onPageEvents(['pageshow'], () => this.#return()),
      onPageEvents(['storage'], (event) => {
        const { key, newValue } = event as Event & Record<'key' | 'newValue', string | null>;
        if (newValue !== null) this.#watch(this.#pageOf(key));
      }),
      onPageEvents(['visibilitychange'], () => void this.adoptAll()),
      watchPageCache({
        stored: () => this.#active.abort(),
        restored: () => {
          this.#activate();
          void this.adoptAll();
        },
      }),
    ];
    this.#activate();
  }

  /** Keeps a write or a cancellation of this page until the returned function is called. */
  keep(unstored: Unstored): Release {
    const bytes = unstored.writes.reduce((sum, [, { body }]) => sum + body!.length, 0);
    this.#kept.set(unstored, undefined);
    this.#unnoted.add(unstored);
    this.#bytes += bytes;
    this.#save();
    const release: Release = (hasFailed) => {
      // The end of a page aborts its transactions, and their writes are the ones that must stay.
      if (hasFailed && this.#leaving) return void this.#leaving.onReturn.push(release);
      this.#remove(this.#kept.get(unstored));
      this.#unnoted.delete(unstored);
      if (this.#kept.delete(unstored)) this.#bytes -= bytes;
      this.#save();
    };
    return release;
  }

  /** Resolves when what ended pages have left is in the outbox, or the first attempt has failed and is reported. */
  async adoptAll(): Promise<void> {
    const keys = Object.keys(this.#options.storage);
    const pagesWith = (prefix: string): Set<string> =>
      new Set(keys.flatMap((key) => (key.startsWith(prefix) && this.#pageOf(key)) || []));
    const ended = pagesWith(this.#prefixes[1]);
    const others = [...pagesWith(this.#prefixes[0])].filter((page) => !ended.has(page));
    await Promise.all([
      // After a reload, the page before may still have its lock.
      ...Array.from(ended, (page) => this.#adopt(page)),
      ...others.map((page) => this.#adoptOrWatch(page)),
    ]);
  }

  close(): void {
    for (const stop of this.#stopListening) stop();
    this.#active.abort();
  }

  #activate(): void {
    this.#active.abort();
    this.#active = new AbortController();
    this.#watched.clear();
    // Without the lock, other tabs adopt the writes early. They are still stored once.
    holdLock(this.#lockOf(this.#page), this.#active.signal).catch(() => {});
  }

  /** Sign-out waits for locks with such names. */
  #lockOf(page: string): string {
    return `odradek/${this.#options.storageName}/writes/${page}`;
  }

  /** Undefined unless the key is that of another page's note. */
  #pageOf(key: string | null): string | undefined {
    const prefix = this.#prefixes.find((each) => key?.startsWith(each));
    const page = prefix && key!.slice(prefix.length).split('|')[0];
    return page === this.#page ? undefined : page;
  }

  #leave(): void {
    this.#leaving ??= { keys: [], isSaveDue: false, onReturn: [] };
    this.#saveAll();
  }

  #return(): void {
    const leaving = this.#leaving;
    if (leaving === undefined) return;
    this.#leaving = undefined;
    for (const release of leaving.onReturn) release();
    for (const key of leaving.keys) this.#remove(key);
    for (const [unstored, key] of this.#kept) if (key === undefined) this.#unnoted.add(unstored);
    this.#save();
  }

  #save(): void {
    const leaving = this.#leaving;
    if (leaving && !leaving.isSaveDue) {
      // Listeners of `pagehide` may add many writes.
      leaving.isSaveDue = true;
      queueMicrotask(() => this.#saveAll());
    }
    if (this.#kept.size > NOTES_MAX || this.#bytes > BYTES_MAX) return;
    for (const unstored of this.#unnoted) {
      const key = this.#note(this.#prefixes[0], unstored);
      if (key === undefined) return;
      this.#kept.set(unstored, key);
      this.#unnoted.delete(unstored);
    }
  }

  /** Replaces the notes of a page that is leaving by one for each front. If those do not fit, the others stay. */
  #saveAll(): void {
    const leaving = this.#leaving;
    if (leaving === undefined) return;
    leaving.isSaveDue = false;
    const earlier = leaving.keys;
    const keys = joinByFront([...this.#kept.keys()]).map((it) => this.#note(this.#prefixes[1], it));
    leaving.keys = keys.filter((key) => key !== undefined);
    if (keys.includes(undefined)) return void leaving.keys.push(...earlier);
    for (const key of earlier) this.#remove(key);
    for (const [unstored, key] of this.#kept) {
      this.#remove(key);
      this.#kept.set(unstored, undefined);
    }
    this.#unnoted.clear();
  }

  /** Returns the key of the new note, or undefined if localStorage does not take it. */
  #note(prefix: string, unstored: Unstored): string | undefined {
    const key = `${prefix}${this.#page}|${++this.#serial}`;
    try {
      this.#options.storage.setItem(key, toText(unstored));
      return key;
    } catch (error) {
      // Later, because the app's `onError` may write, and that write must not overtake this one.
      if (!this.#hasReportedFull) queueMicrotask(() => this.#fail(error));
      this.#hasReportedFull = true;
      return undefined;
    }
  }

  #remove(key: string | undefined): void {
    if (key !== undefined) this.#options.storage.removeItem(key);
  }

  async #adoptOrWatch(page: string): Promise<void> {
    const isFree = await navigator.locks
      .request(this.#lockOf(page), { mode: 'shared', ifAvailable: true }, (lock) => lock !== null)
      .catch(() => false);
    return isFree ? this.#adopt(page) : this.#watch(page);
  }

  /** A note may become visible before or after its page's lock is free. In the second case the wait ends at once. */
  #watch(page: string | undefined): void {
    if (page === undefined || this.#watched.has(page)) return;
    this.#watched.add(page);
    onRelease(this.#lockOf(page), this.#active.signal, () => {
      this.#watched.delete(page);
      void this.#adopt(page);
    });
  }

  async #adopt(page: string, failures = 0): Promise<void> {
    const { signal } = this.#active;
    if (signal.aborted) return;
    const notes = this.#notesOf(page);
    try {
      await Promise.all(joinByFront([...notes.values()]).map(this.#options.adopt));
      for (const key of notes.keys()) this.#remove(key);
    } catch (error) {
      if (signal.aborted) return;
      if (failures === 0) this.#fail(error);
      if (failures < RETRIES_MAX)
        void pause(backoffMs(RETRY_PAUSES, failures)).then(() => this.#adopt(page, failures + 1));
    }
  }

  /** A damaged note is reported and removed, so that it does not hold up the others. */
  #notesOf(page: string): Map<string, Unstored> {
    const { storage } = this.#options;
    const notes = new Map<string, Unstored>();
    for (const key of Object.keys(storage))
      try {
        const text = this.#pageOf(key) === page ? storage.getItem(key) : null;
        if (text !== null) notes.set(key, joinByFront([fromText(text)])[0]!);
      } catch (error) {
        this.#remove(key);
        this.#fail(error);
      }
    return notes;
  }

  #fail(error: unknown): void {
    const reason = `the last writes of a page cannot be stored: ${messageOf(error)}`;
    this.#options.report(new RoomError({ errorName: 'StorageFailed', reason }));
  }
}
