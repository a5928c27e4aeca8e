/** The entries of the storage. Each tab has all of them in memory, but decides each change in a transaction. */
import type { Clock } from '@odradek/ports';
import type { Failure } from '../errors.ts';
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import { Discards } from './discards.ts';
import { entryMachine, type EntryEvent } from './entry.machine.ts';
import { isFull } from './failures.ts';
import { CACHED, blocksTableOf, isUnsent, lacksRecord, tableOf, type Entry } from './format.ts';
import { UNSENT } from './hook.ts';
import type { News } from './ports.ts';

export interface CatalogOptions {
  readonly clock: Clock;
  readonly storage: RoomStorage;
  /** Reaches the other tabs. */
  post(news: News): void;
  onChange(path: string, before: Entry | undefined, event: EntryEvent | undefined): void;
}

/** Returns the entry that it was given to change nothing, and undefined to remove the file. */
type Decide = (
  before: Entry | undefined,
  transaction: StorageTransaction,
) => Promise<Entry | undefined> | Entry | undefined;

export class Catalog {
  /** If it is set, the entries that the next `reload` misses are lost, and not removed by another tab. */
  mayBeCleared = false;
  readonly discards: Discards;
  readonly #options: CatalogOptions;
  readonly #entries = new Map<string, Entry>();
  /** Drafts that count as 'uploading' in this tab, although a full device could not store that. */
  readonly #queuedDrafts = new Set<string>();
  /** By path, the values of `isWithheld` that a full device could not store. */
  readonly #unstored = new Map<string, boolean>();
  #loading: Promise<void> | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: CatalogOptions) {
    this.#options = options;
    this.discards = new Discards(options.storage);
  }

  get(path: string): Entry | undefined {
    return this.#entries.get(path);
  }

  /** Oldest first. */
  list(matches: (entry: Entry) => boolean): Entry[] {
    return [...this.#entries.values()]
      .filter(matches)
      .toSorted((a, b) => a.addedAtMs - b.addedAtMs);
  }

  unsent(): Entry[] {
    return this.list(isUnsent);
  }

  loaded(): Promise<void> {
    return this.#loading ?? this.reload();
  }

  /** Another tab may have ended between a change and its news. */
  reload(): Promise<void> {
    this.#loading = this.#inOrder(async () => {
      const tables = await this.#options.storage.transact('read', (it) =>
        Promise.all([it.list(UNSENT), it.list(CACHED)]),
      );
      const event = this.mayBeCleared ? 'storage.cleared' : undefined;
      this.mayBeCleared = false;
      const stored = new Map((tables.flat() as Entry[]).map((entry) => [entry.path, entry]));
      for (const path of new Set([...this.#entries.keys(), ...stored.keys()]))
        this.#note(path, this.#asKnown(stored.get(path)), event);
    });
    this.#loading.catch(() => (this.#loading = undefined));
    return this.#loading;
  }

  refresh(path: string, event?: EntryEvent): Promise<void> {
    return this.#inOrder(async () => {
      const entry = await this.#options.storage.transact('read', (it) => this.#read(it, path));
      this.#note(path, entry, event);
    });
  }

  /** Another tab has changed the entry. With `isWithheld`, it could not store the change. */
  hear(path: string, event?: EntryEvent, isWithheld?: boolean): Promise<void> {
    if (isWithheld === undefined) this.#unstored.delete(path);
    else this.#unstored.set(path, isWithheld);
    return this.refresh(path, event);
  }

  /** Does nothing if the file has left the state in which the caller has seen it. */
  async setWithheld(seen: Entry, isWithheld: boolean, event?: EntryEvent): Promise<void> {
    const { path, state } = seen;
    // What is not stored is told again, because a new tab has not heard it.
    if (!!this.get(path)?.isWithheld === isWithheld && !this.#unstored.has(path)) return;
    const decide: Decide = (it) => (it?.state === state ? { ...it, isWithheld } : it);
    await this.change(path, 'relaxed', decide, event).catch((error: unknown) => {
      if (!isFull(error)) throw error;
      this.#options.post({ type: 'withheld', path, isWithheld });
      return this.hear(path, event, isWithheld);
    });
  }

  /** Applies an event of entry.machine.ts, unless the file has left the state in which the caller has seen it. */
  send(seen: Entry, event: EntryEvent, failure?: Failure): Promise<void> {
    const state = entryMachine.states[seen.state].on![event];
    const isKnown = event === 'server.has' || event === 'server.awaits';
    if (state === 'ignored')
      return isKnown ? this.setWithheld(seen, false, event) : Promise.resolve();
    const isDiscard = state === 'removed' && seen.state !== 'cached' && event !== 'file.erased';
    const decide = (entry: Entry | undefined): Entry | undefined => {
      if (entry?.state !== seen.state || (event === 'space.needed' && entry.isKept)) return entry;
      if (state === 'removed') return undefined;
      const isNewToApp = event === 'app.changed' || event === 'app.accepted';
      const hadRecord = !isNewToApp && (entry.hadRecord === true || entry.state !== 'draft');
      const usedAtMs = this.#options.clock.wallTimeMs();
      const isWithheld = entry.isWithheld === true && event === 'reference.lost';
      return { ...entry, state, failure, hadRecord, usedAtMs, isWithheld, madeAt: undefined };
    };
    const decideAndNote: Decide = async (before, transaction) => {
      const after = decide(before);
      if (isDiscard && before && !after) await this.discards.note(transaction, before);
      return after;
    };
    return this.change(seen.path, 'strict', decideAndNote, event).catch(async (error: unknown) => {
      // The lack of space for a note must not keep the user from freeing space.
      if (isFull(error) && isDiscard) {
        await this.change(seen.path, 'strict', decide, event);
        return this.get(seen.path) ? undefined : this.discards.noteAfterRemoval(seen);
      }
      if (isFull(error) && event === 'record.removed') return undefined;
      // A device that is full of unsent files gets space only by uploading them.
      if (isFull(error) && event === 'server.has' && !seen.isKept)
        return this.change(
          seen.path,
          'strict',
          () => undefined,
          isUnsent(seen) ? 'space.needed' : event,
        );
      if (!isFull(error) || event !== 'server.awaits') throw error;
      this.#queuedDrafts.add(seen.path);
      return this.refresh(seen.path, event);
    });
  }

  change(
    path: string,
    mode: 'strict' | 'relaxed',
    decide: Decide,
    event?: EntryEvent,
  ): Promise<void> {
    return this.#inOrder(async () => {
      const entry = await this.#options.storage.transact(mode, async (transaction) => {
        const before = await this.#read(transaction, path);
        const after = await decide(before, transaction);
        if (after === before) return after;
        if (before) transaction.delete(tableOf(before), path);
        if (after) transaction.put(tableOf(after), path, after);
        else transaction.clear(blocksTableOf(before!.body));
        return after;
      });
      this.#unstored.delete(path);
      if (entry?.state !== 'uploading') this.#queuedDrafts.delete(path);
      this.#options.post({ type: 'entry', path, event });
      this.#note(path, entry, event);
    });
  }

  async #read(transaction: StorageTransaction, path: string): Promise<Entry | undefined> {
    const stored = (await transaction.get(UNSENT, path)) ?? (await transaction.get(CACHED, path));
    return this.#asKnown(stored as Entry | undefined);
  }

  #asKnown(stored: Entry | undefined): Entry | undefined {
    const isQueued = stored && lacksRecord(stored) && this.#queuedDrafts.has(stored.path);
    if (isQueued) return { ...stored, state: 'uploading', isWithheld: false };
    const isWithheld = stored && this.#unstored.get(stored.path);
    return isWithheld === undefined ? stored : { ...stored!, isWithheld };
  }

  /** Keeps the result of an earlier read from replacing that of a later change. */
  #inOrder(work: () => Promise<void>): Promise<void> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => {});
    return result;
  }

  #note(path: string, entry: Entry | undefined, event?: EntryEvent): void {
    const before = this.#entries.get(path);
    if (entry) this.#entries.set(path, entry);
    else this.#entries.delete(path);
    const isSame = before?.state === entry?.state && before?.body === entry?.body;
    if (!isSame || !before?.isWithheld !== !entry?.isWithheld)
      this.#options.onChange(path, before, event);
  }
}
