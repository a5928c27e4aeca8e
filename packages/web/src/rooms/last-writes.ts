/**
 * A page that is closed or reloaded cannot finish a transaction of IndexedDB. So it leaves its last writes and
 * cancellations in localStorage, which is synchronous, and another tab or the next page moves them into the outbox.
 */
import { messageOf } from '@odradek/client/client-errors';
import { base64ToBytes, bytesToBase64 } from '@odradek/protocol/base64';
import { RoomError } from '@odradek/rooms/client';
import type { RoomFront, Unstored } from '@odradek/rooms/client';
import { onPageEvents } from '../tabs/page-cache.ts';
import type { PageStorage } from '../users/page-storage.ts';

function bodyOf(text: string): Uint8Array {
  const body = base64ToBytes(text);
  if (body === undefined) throw new Error('the body of a write in localStorage is not base64');
  return body;
}

const toText = (unstored: Unstored): string =>
  JSON.stringify(unstored, (_, value) =>
    value instanceof Uint8Array ? bytesToBase64(value) : value,
  );

const fromText = (text: string): Unstored =>
  JSON.parse(text, (name, value) => (name === 'body' ? bodyOf(value) : value)) as Unstored;

export class LastWrites {
  readonly #storage: PageStorage;
  readonly #prefix: string;
  readonly #front: RoomFront;
  readonly #report: (error: unknown) => void;
  readonly #watching = new AbortController();
  #isLeaving = false;
  #isSaveDue = false;

  /** @param database - the name of the outbox's database. Sign-out removes the keys that begin with it and "|". */
  constructor(
    storage: PageStorage,
    database: string,
    front: RoomFront,
    report: (error: unknown) => void,
  ) {
    this.#prefix = `${database}|`;
    this.#front = front;
    this.#report = report;
    this.#storage = storage;
    this.#watching.signal.onabort = onPageEvents(['pagehide', 'pageshow', 'storage'], (event) => {
      if ('key' in event) return void this.#adopt(event.key as string | null);
      this.#isLeaving = event.type === 'pagehide';
      this.#save();
    });
    void this.adoptAll();
  }

  /** Resolves when what pages have left is in the outbox, or its failure is reported. */
  async adoptAll(): Promise<void> {
    await Promise.all(Object.keys(this.#storage).map((key) => this.#adopt(key)));
  }

  /** The front's unstored writes have changed. Listeners of `pagehide` may still add some. */
  changed(): void {
    if (!this.#isLeaving || this.#isSaveDue) return;
    this.#isSaveDue = true;
    queueMicrotask(() => this.#save());
  }

  close(): void {
    this.#watching.abort();
  }

  #save(): void {
    const unstored = this.#front.outbox.unstored();
    const key = this.#prefix + unstored.front;
    this.#isSaveDue = false;
    try {
      if (this.#isLeaving && unstored.writes.length + unstored.cancelled!.length > 0)
        this.#storage.setItem(key, toText(unstored));
      else this.#storage.removeItem(key);
    } catch (error) {
      this.#fail(error);
    }
  }

  async #adopt(key: string | null): Promise<void> {
    const storage = this.#storage;
    const text = key?.startsWith(this.#prefix) ? storage.getItem(key) : null;
    if (text === null) return;
    const adopt = async (): Promise<void> => {
      await this.#front.outbox.adopt(fromText(text));
      // The page may have left more meanwhile.
      if (storage.getItem(key!) === text) storage.removeItem(key!);
    };
    await adopt().catch((error: unknown) =>
      this.#watching.signal.aborted ? undefined : this.#fail(error),
    );
  }

  #fail(error: unknown): void {
    const reason = `the last writes of a page cannot be stored: ${messageOf(error)}`;
    this.#report(new RoomError({ errorName: 'StorageFailed', reason }));
  }
}
