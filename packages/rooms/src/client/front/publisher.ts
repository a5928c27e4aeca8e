/** Adds writes to the stored outbox. It needs no session: the sequence numbers come from the storage's transactions. */
import type { WaitOptions } from '@odradek/client';
import { ClientClosed, OutcomeUnknown } from '@odradek/client/client-errors';
import type { MaybePromise } from '@odradek/client/maybe-promise';
import { OutboxFull } from '@odradek/client/outbox-full';
import { WAIT_OPTIONS } from '@odradek/client/retry';
import type { Clock, Random } from '@odradek/ports';
import { checkOptions } from '@odradek/ports/options';
import type { RoomWrite } from '../api.ts';
import { RoomError } from '../errors.ts';
import { WRITES, newHead, newWriter, readHead } from '../storage/format.ts';
import type { Head, NewWrite, StoredWrite, Unstored, WriteName } from '../storage/format.ts';
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import { append, storedUpTo, withStored } from './append.ts';
import { idOf, type Changed } from './messages.ts';
import type { OutboxMirror } from './outbox-mirror.ts';
import type { UnstoredWrite } from './unstored-writes.ts';
import type { Wants } from './wants.ts';

export interface PublisherOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly storage: RoomStorage;
  /** How many pending and refused writes the outbox holds. 100,000 by default. */
  readonly maxPending?: number | undefined;
  /** And how many bytes. 64 MiB by default. */
  readonly maxPendingBytes?: number | undefined;
  /** Called when `unstored` has changed. For a page, which may end before its transaction does. */
  readonly onUnstored?: (() => void) | undefined;
}

interface Queued extends UnstoredWrite {
  /** Resolves when its schema has answered. */
  checked?: Promise<void>;
  readonly resolve: (write: RoomWrite) => void;
  readonly reject: (error: unknown) => void;
}

const BATCH_MAX = 500;
/** After a full quota the session gets these pauses to free space. */
const FULL_PAUSES_MS = [100, 200, 400, 800, 1600];

export class Publisher {
  readonly #options: PublisherOptions;
  readonly #mirror: OutboxMirror;
  readonly #wants: Wants;
  /** The batch that still takes writes. */
  #batch: Queued[] | undefined;
  /** Names this front in the storage. Undefined without `onUnstored`. */
  readonly #id: string | undefined;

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

  /** The views show a write as soon as it is encoded. Writes are stored in the order of the calls, however long that takes. */
  publish(write: MaybePromise<NewWrite>): Promise<RoomWrite> {
    const { unstored, lanes } = this.#mirror;
    if (write instanceof Promise) write.catch(() => {});
    const queued = this.#enqueue();
    const show = (encoded: NewWrite): void => {
      queued.write = encoded;
      unstored.show(queued);
      this.#options.onUnstored?.();
    };
    if (write instanceof Promise)
      queued.checked = write.then(show, (error) => this.#fail([queued], error));
    else {
      show(write);
      for (const view of lanes.watchersOf(write)) view.showNow(queued.shown!);
    }
    return queued.stored;
  }

  /** A message may have been shown before its id was certain. A write that waits for that goes into a later batch. */
  withFinalId(message: Changed): MaybePromise<Changed> {
    const write = this.#mirror.unstored.ofMessages.get(message);
    if (write === undefined) return message;
    if (write.id) return { ...message, id: write.id };
    this.#batch = undefined;
    return write.stored.then(({ id }) => ({ ...message, id }));
  }

  /** What `publish` and `cancel` have taken, and have not stored yet. It needs the option `onUnstored`. */
  unstored(): Unstored {
    return {
      front: this.#id!,
      writes: this.#mirror.unstored.all
        .scan()
        .flatMap(({ number, write }) => (write ? [[number, write] as const] : [])),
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
    return (await Promise.all(this.#announce(writer, writes))).map((it, at) => [writes[at]!, it]);
  }

  /** Counts in the storage, so the result includes what any tab has stored so far. */
  async unsent(): Promise<{ readonly pending: number; readonly refused: number }> {
    await this.#last;
    return countUnsent(this.#options.storage);
  }

  async flush(options?: WaitOptions): Promise<void> {
    checkOptions('flush', options, WAIT_OPTIONS);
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

  #enqueue(): Queued {
    const { unstored } = this.#mirror;
    if (this.#isClosed) throw new ClientClosed('the client is closed');
    if (unstored.all.size >= this.#maxPending) throw this.#full();
    let settle!: Pick<Queued, 'resolve' | 'reject'>;
    const stored = new Promise<RoomWrite>((resolve, reject) => (settle = { resolve, reject }));
    const queued = { number: ++this.#count, sequence: 0, stored, ...settle };
    unstored.add(queued);
    if (this.#batch && this.#batch.length < BATCH_MAX) this.#batch.push(queued);
    else {
      const batch = (this.#batch = [queued]);
      this.#last = this.#last.then(() => this.#store(batch));
    }
    return queued;
  }

  async #store(batch: readonly Queued[]): Promise<void> {
    if (this.#batch === batch) this.#batch = undefined;
    await Promise.all(batch.map(({ checked }) => checked));
    const valid = batch.filter(({ write }) => write);
    if (valid.length === 0) return;
    try {
      const { writer, writes, own } = await this.#transact(
        async (transaction, head) => this.#append(transaction, head, valid),
        () => {
          for (const queued of valid) queued.assigned = undefined;
        },
      );
      const stored = own.filter(({ assigned }) => assigned);
      this.#wants.send({ type: 'stored' });
      for (const queued of stored) queued.id = idOf(writer, queued.assigned!);
      for (const [at, handle] of this.#announce(
        writer,
        writes.filter((write) => write !== undefined),
      ).entries())
        void handle.then(stored[at]!.resolve);
      this.#mirror.unstored.remove(valid);
      for (const { number, resolve } of valid.slice(0, valid.length - own.length))
        resolve({
          id: idOf(this.#id!, number),
          settled: adoptedElsewhere,
          cancel: adoptedElsewhere,
        });
      if (stored.length < own.length)
        this.#fail(
          own.filter(({ assigned }) => !assigned),
          this.#full(),
        );
      this.#options.onUnstored?.();
    } catch (error) {
      // Without `onUnstored`: the end of a page aborts its transaction, and then the page's last note must stay.
      this.#fail(valid, error);
    }
  }

  /** `own` lacks the writes that another tab has stored for this one. */
  #append(
    transaction: StorageTransaction,
    head: Head,
    batch: readonly Queued[],
  ): ReturnType<typeof append> & { own: Queued[] } {
    const { maxPendingBytes = 64 * 2 ** 20 } = this.#options;
    const id = this.#id;
    const own = batch.filter(({ number }) => !id || number > storedUpTo(head, id));
    const appended = append(
      transaction,
      id ? withStored(head, id, batch.at(-1)!.number) : head,
      own.map(({ write }) => write!),
      (next) => next.pending + next.refused <= this.#maxPending && next.bytes <= maxPendingBytes,
    );
    for (const [at, queued] of batch.entries())
      queued.assigned = appended.writes[at + own.length - batch.length]?.sequence ?? 0;
    this.#mirror.unstored.renumber();
    return { ...appended, own };
  }

  /** The views have taken the writes back when their calls reject. */
  #fail(writes: readonly Queued[], error: unknown): void {
    const { unstored, lanes } = this.#mirror;
    unstored.remove(writes);
    for (const { write, reject } of writes)
      void Promise.resolve(write && lanes.rendered(write)).then(() => reject(error));
  }

  #announce(writer: string, writes: readonly StoredWrite[]): Promise<RoomWrite>[] {
    return this.#mirror.stored(writer, writes).map(async (settled, index) => {
      await this.#mirror.lanes.rendered(writes[index]!);
      return this.handleOf(writer, writes[index]!.sequence, settled);
    });
  }

  handleOf(writer: string, sequence: number, settled: RoomWrite['settled']): RoomWrite {
    const cancel: RoomWrite['cancel'] = async (options) => {
      checkOptions('write.cancel', options, WAIT_OPTIONS);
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

  async #transact<T>(
    work: (transaction: StorageTransaction, head: Head) => Promise<T>,
    onRetry?: () => void,
  ): Promise<T> {
    const { storage, random, clock } = this.#options;
    for (let attempt = 0; ; attempt++)
      try {
        return await storage.transact('strict', async (it) =>
          work(it, (await readHead(it)) ?? newHead(random)),
        );
      } catch (error) {
        const pauseMs = FULL_PAUSES_MS[attempt];
        if ((error as Error)?.name !== 'QuotaExceededError' || !pauseMs || this.#isClosed)
          storageFailed(error);
        onRetry?.();
        this.#wants.send({ type: 'stored', isFull: true });
        await new Promise<void>((resolve) => clock.setTimeout(resolve, pauseMs));
      }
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
