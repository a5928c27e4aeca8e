/** Adds writes to the stored outbox. It needs no session: the sequence numbers come from the storage's transactions. */
import type { WaitOptions } from '@odradek/client';
import { ClientClosed, OutcomeUnknown } from '@odradek/client/client-errors';
import { OutboxFull } from '@odradek/client/outbox-full';
import type { Random } from '@odradek/ports';
import type { RoomWrite } from '../api.ts';
import { RoomError } from '../errors.ts';
import { WRITES, newHead, newWriter, readHead } from '../storage/format.ts';
import type { Head, NewWrite, StoredWrite, Unstored, WriteName } from '../storage/format.ts';
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import { append, storedUpTo, withStored } from './append.ts';
import { idOf } from './messages.ts';
import type { OutboxMirror } from './outbox-mirror.ts';
import type { Wants } from './wants.ts';

export interface PublisherOptions {
  readonly random: Random;
  readonly storage: RoomStorage;
  /** How many pending and refused writes the outbox holds. 100,000 by default. */
  readonly maxPending?: number | undefined;
  /** And how many bytes. 64 MiB by default. */
  readonly maxPendingBytes?: number | undefined;
  /** Called when `unstored` has changed. For a page, which may end before its transaction does. */
  readonly onUnstored?: (() => void) | undefined;
}

interface Queued {
  readonly number: number;
  readonly write: Promise<NewWrite | undefined>;
  readonly resolve: (write: RoomWrite) => void;
  readonly reject: (error: unknown) => void;
}

const BATCH_MAX = 500;

export class Publisher {
  readonly #options: PublisherOptions;
  readonly #mirror: OutboxMirror;
  readonly #wants: Wants;
  readonly #queue: Queued[] = [];
  /** Names this front in the storage. Undefined without `onUnstored`. */
  readonly #id: string | undefined;
  readonly #unstored = new Map<number, NewWrite>();
  readonly #cancelling = new Set<WriteName>();
  #count = 0;
  /** Settles when all that was asked for so far is stored. */
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: PublisherOptions, mirror: OutboxMirror, wants: Wants) {
    this.#options = options;
    this.#mirror = mirror;
    this.#wants = wants;
    this.#id = options.onUnstored && newWriter(options.random);
  }

  /** Writes are stored in the order of the calls, however long a schema takes. Resolves when the views show the write. */
  publish(write: Promise<NewWrite>): Promise<RoomWrite> {
    return new Promise((resolve, reject) => {
      const checked = write.catch((error: unknown) => void reject(error));
      if (this.#isClosed) throw new ClientClosed('the client is closed');
      if (this.#queue.length >= this.#maxPending) throw this.#full();
      const number = ++this.#count;
      if (this.#id !== undefined) void checked.then((encoded) => this.#note(number, encoded));
      if (this.#queue.push({ number, write: checked, resolve, reject }) % BATCH_MAX === 1)
        this.#last = this.#last.then(() => this.#store(this.#queue.splice(0, BATCH_MAX)));
    });
  }

  /** What `publish` and `cancel` have taken, and have not stored yet. It needs the option `onUnstored`. */
  unstored(): Unstored {
    return {
      front: this.#id!,
      writes: [...this.#unstored].sort(([one], [other]) => one - other),
      cancelled: [...this.#cancelling],
    };
  }

  /** Stores what another front has left, unless that has done so after all. Later writes of this front come behind. */
  adopt({ front, writes, cancelled = [] }: Unstored): Promise<void> {
    const adopted = this.#last.then(async () => {
      await Promise.all(cancelled.map((name) => this.#markCancelled(name)));
      await this.#transact(async (transaction, head) => {
        const rest = writes.flatMap(([number, it]) => (number > storedUpTo(head, front) ? it : []));
        append(transaction, withStored(head, front, writes.at(-1)?.[0] ?? 0), rest);
      });
      this.#wants.send({ type: 'stored' });
    });
    this.#last = adopted.catch(() => {});
    return adopted;
  }

  /** Removes a refused write, and with `again` adds that in the same transaction. Undefined if it had gone before. */
  async replace(
    writer: string,
    sequence: number,
    again: readonly NewWrite[],
  ): Promise<RoomWrite[] | undefined> {
    if (this.#isClosed) throw new ClientClosed('the client is closed');
    await this.#last;
    const added = await this.#transact(async (transaction, head) => {
      const refused = (await transaction.get(WRITES, sequence)) as StoredWrite | undefined;
      if (head.writer !== writer || refused === undefined) return undefined;
      transaction.delete(WRITES, sequence);
      const rest = { ...head, refused: head.refused - 1, bytes: head.bytes - refused.body!.length };
      return append(transaction, rest, again).writes as StoredWrite[];
    });
    if (writer === this.#mirror.writer) this.#mirror.removed(sequence);
    this.#wants.send({ type: 'stored', removed: sequence });
    return added && Promise.all(this.#announce(writer, added));
  }

  /** Reads the storage, so the result includes what any tab has stored so far. */
  async pending(room: string): Promise<(readonly [StoredWrite, RoomWrite])[]> {
    await this.#last;
    const [writer, all] = await this.#transact(
      async (transaction, head) => [head.writer, await transaction.list(WRITES)] as const,
    );
    const writes = (all as StoredWrite[]).filter((it) => it.room === room && !it.outcome);
    // An empty storage has no writer yet.
    if (writes.length === 0) return [];
    writes.sort((one, other) => one.sequence - other.sequence);
    return (await Promise.all(this.#announce(writer, writes))).map((it, at) => [writes[at]!, it]);
  }

  /** Counts in the storage, so the result includes what any tab has stored so far. */
  async unsent(): Promise<{ readonly pending: number; readonly refused: number }> {
    await this.#last;
    return countUnsent(this.#options.storage);
  }

  async flush(options?: WaitOptions): Promise<void> {
    if (this.#isClosed) throw new ClientClosed('the client is closed');
    await this.#last;
    const head = await this.#options.storage.transact('read', readHead).catch(storageFailed);
    if (head === undefined) return;
    this.#wants.send({ type: 'stored' });
    const isKnown = head.writer === this.#mirror.writer && this.#mirror.counts().pending > 0;
    if (head.pending > 0 || isKnown)
      await this.#mirror.flushed(head.writer, head.sequence, options);
  }

  /** Resolves when the calls that were made before have stored their writes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#last;
  }

  get #maxPending(): number {
    return this.#options.maxPending ?? 100_000;
  }

  /** Without a write, the number is not unstored any more. */
  #note(number: number, write: NewWrite | undefined): void {
    if (write === undefined) this.#unstored.delete(number);
    else this.#unstored.set(number, write);
    this.#options.onUnstored!();
  }

  async #store(batch: readonly Queued[]): Promise<void> {
    const { maxPendingBytes = 64 * 2 ** 20 } = this.#options;
    const id = this.#id;
    const encoded = await Promise.all(batch.map(({ write }) => write));
    const valid = batch.flatMap((queued, at) =>
      encoded[at] ? { queued, write: encoded[at] } : [],
    );
    if (valid.length === 0) return;
    try {
      let own = valid;
      const { writer, writes } = await this.#transact(async (transaction, head) => {
        if (id !== undefined) own = valid.filter((it) => it.queued.number > storedUpTo(head, id));
        return append(
          transaction,
          id === undefined ? head : withStored(head, id, batch.at(-1)!.number),
          own.map(({ write }) => write),
          (next) =>
            next.pending + next.refused <= this.#maxPending && next.bytes <= maxPendingBytes,
        );
      });
      this.#wants.send({ type: 'stored' });
      for (const { queued } of valid.slice(0, valid.length - own.length))
        queued.resolve({
          id: idOf(id!, queued.number),
          settled: adoptedElsewhere,
          cancel: adoptedElsewhere,
        });
      const stored = own.filter((_, index) => writes[index] !== undefined);
      const results = this.#announce(
        writer,
        writes.filter((write) => write !== undefined),
      );
      for (const [index, { queued }] of stored.entries()) void results[index]!.then(queued.resolve);
      for (const [index, { queued }] of own.entries())
        if (!writes[index]) queued.reject(this.#full());
    } catch (error) {
      for (const { queued } of valid) queued.reject(error);
      // Without `onUnstored`: the end of a page aborts its transaction, and then the page's last note must stay.
      for (const { queued } of valid) this.#unstored.delete(queued.number);
      return;
    }
    if (id !== undefined) for (const { queued } of valid) this.#note(queued.number, undefined);
  }

  #announce(writer: string, writes: readonly StoredWrite[]): Promise<RoomWrite>[] {
    return this.#mirror.stored(writer, writes).map(async (settled, index) => {
      await this.#mirror.rendered(writes[index]!);
      return this.#handleOf(writer, writes[index]!.sequence, settled);
    });
  }

  #handleOf(writer: string, sequence: number, settled: RoomWrite['settled']): RoomWrite {
    const cancel: RoomWrite['cancel'] = async (options) => {
      if (this.#isClosed) throw new ClientClosed('the client is closed');
      const name = [writer, sequence] as const;
      this.#cancelling.add(name);
      this.#options.onUnstored?.();
      const marking = this.#markCancelled(name);
      this.#last = Promise.allSettled([this.#last, marking]).then(() => {});
      // After a failure the page's last note must stay, as in `#store`.
      await marking.finally(() => this.#cancelling.delete(name));
      this.#options.onUnstored?.();
      const outcome = await settled(options);
      if (outcome.state === 'sent') return false;
      if (outcome.errorName === 'StorageCleared') throw new OutcomeUnknown(outcome.reason);
      return true;
    };
    return { id: idOf(writer, sequence), settled, cancel };
  }

  async #markCancelled([writer, sequence]: WriteName): Promise<void> {
    const marking = this.#transact(async (transaction, head) => {
      const write = (await transaction.get(WRITES, sequence)) as StoredWrite | undefined;
      // A write that is sent again after a restore has been accepted.
      if (head.writer !== writer || !write || write.outcome || write.acceptedMs) return false;
      transaction.put(WRITES, sequence, { ...write, isCancelled: true });
      return true;
    });
    if (await marking) this.#mirror.cancelled(sequence);
  }

  #transact<T>(work: (transaction: StorageTransaction, head: Head) => Promise<T>): Promise<T> {
    const { storage, random } = this.#options;
    return storage
      .transact('strict', async (it) => work(it, (await readHead(it)) ?? newHead(random)))
      .catch(storageFailed);
  }

  #full(): OutboxFull {
    return new OutboxFull(
      'the outbox of rooms is full: wait for `flush`, and discard the refused writes',
    );
  }
}

export async function countUnsent(
  storage: RoomStorage,
): Promise<{ readonly pending: number; readonly refused: number }> {
  const { pending = 0, refused = 0 } =
    (await storage.transact('read', readHead).catch(storageFailed)) ?? {};
  return { pending, refused };
}

const adoptedElsewhere = (): Promise<never> =>
  Promise.reject(
    new OutcomeUnknown('another tab has stored the write while this one was suspended'),
  );

function storageFailed(error: unknown): never {
  if (error instanceof ClientClosed) throw error;
  const reason = `the outbox cannot be used: ${String(error)}`;
  throw Object.assign(new RoomError({ errorName: 'StorageFailed', reason }), { cause: error });
}
