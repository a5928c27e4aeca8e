/** Adds writes to the stored outbox. It needs no session: the sequence numbers come from the storage's transactions. */
import type { WaitOptions } from '@odradek/client';
import { ClientClosed, OutcomeUnknown } from '@odradek/client/client-errors';
import type { MaybePromise } from '@odradek/client/maybe-promise';
import { OutboxFull } from '@odradek/client/outbox-full';
import { WAIT_OPTIONS } from '@odradek/client/retry';
import type { Clock, Random } from '@odradek/ports';
import { checkOptions } from '@odradek/ports/options';
import { NOT_STORED } from '../../wire/premises.ts';
import type { RoomWrite } from '../api.ts';
import { noteClaims } from '../session/own-token.ts';
import { WRITES, newHead, newWriter, readHead } from '../storage/format.ts';
import type { Head, MadeAt, NewWrite, StoredWrite } from '../storage/format.ts';
import type { Unstored, WriteName } from '../storage/format.ts';
import { putWrite, readPending, readWrite } from '../storage/held-writes.ts';
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import type { Unsent } from '../unsent.ts';
import { append, appendLeft, isStored, withStored, type Appended } from './append.ts';
import {
  LeftNotes,
  completedLeft,
  type KeepUnstored,
  type NotedWrite,
  type Release,
} from './left-notes.ts';
import { idOf, type Changed } from './messages.ts';
import { findNamed, withFinalNumbers, type NamedWrites } from './named-writes.ts';
import type { OutboxMirror } from './outbox-mirror.ts';
import { predicted, stageOf } from './prediction-waits.ts';
import { withFailedRange, type KnownLanes } from './ranges.ts';
import type { NoteStage, SeenNote } from './seen-rows.ts';
import { countUnsent, readKeptLanes, storageFailed } from './stored-counts.ts';
import { hasNoNumber, type UnstoredWrite } from './unstored-writes.ts';
import type { Wants } from './wants.ts';

export interface PublisherOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly storage: RoomStorage;
  /** How many pending and refused writes the outbox holds. 100,000 by default. */
  readonly maxPending?: number | undefined;
  /** And how many bytes. 64 MiB by default. */
  readonly maxPendingBytes?: number | undefined;
  /**
   * For a page, which may end before its transaction does. It gets each write and each cancellation before that is stored,
   * and keeps it in a place from where another front can `adopt` it.
   */
  readonly keepUnstored?: KeepUnstored | undefined;
  /**
   * Returns the client's address, as long as no server has confirmed that it leads to the storage's app. With `isDoubted`
   * an earlier confirmation does not count, because the storage may belong to another app by now.
   */
  readonly madeAt?: ((isDoubted: boolean) => MadeAt | undefined) | undefined;
  /** The client's address, as `claimStorage` has got it. */
  readonly address?: string | undefined;
  /** A write has met a full quota, and is repeated after a pause. */
  readonly onFull?: () => void;
}

interface Queued extends NotedWrite {
  /** Resolves when it may be stored. */
  checked?: Promise<NoteStage | void> | undefined;
  named?: NamedWrites | undefined;
  /** The publisher's `#lostCount` when the write was made. */
  readonly lostCount: number;
  readonly resolve: (write: RoomWrite) => void;
  readonly reject: (error: unknown) => void;
}

const ignore = (): void => {};

const BATCH_MAX = 500;
/** Ends the name under which a front keeps its drafts. */
const DRAFTS = '-drafts';
/** After a full quota the session gets these pauses to free space. */
const FULL_PAUSES_MS = [100, 200, 400, 800, 1600];

export class Publisher {
  readonly #options: PublisherOptions;
  readonly #mirror: OutboxMirror;
  readonly #wants: Wants;
  /** The batch that still takes writes. */
  #batch: Queued[] | undefined;
  /** Names this front in the storage. Undefined without `keepUnstored`. */
  readonly #id: string | undefined;
  readonly #notes: LeftNotes;
  #count = 0;
  #draftCount = 0;
  /** How often writes that were shown could not be stored. */
  #lostCount = 0;
  /** Undefined unless an unstored write may have a range of premises. */
  #knownLanes: KnownLanes | undefined;
  /** Resolves when the calls under a view are predicted. Undefined if all are. */
  #predicting: Promise<NoteStage> | undefined;
  /** As in `madeAt`. */
  #isAddressDoubted = false;
  /** Settles when all that was asked for so far is stored. */
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: PublisherOptions, mirror: OutboxMirror, wants: Wants) {
    this.#options = options;
    this.#mirror = mirror;
    this.#wants = wants;
    this.#id = options.keepUnstored && newWriter(options.random);
    this.#notes = new LeftNotes(this.#id, options.keepUnstored);
  }

  /**
   * The views show a write as soon as it is encoded, and the call of a mutation when its prediction has run. Writes are stored
   * in the order of the calls, however long that takes.
   */
  publish(write: MaybePromise<NewWrite>, isCall = false, note?: SeenNote): Promise<RoomWrite> {
    const { unstored, lanes } = this.#mirror;
    if (write instanceof Promise) write.catch(() => {});
    const queued = this.#enqueue();
    const earlier = note && this.#predicting;
    // The rows of this call, or of a call in front of this write, are known only from its prediction.
    const isEarly = note && (isCall || earlier);
    const show = (encoded: NewWrite): Promise<NoteStage> | undefined => {
      const plain = this.#withAddress(encoded);
      const noted = (stage?: NoteStage): [NewWrite, NamedWrites | undefined] => {
        const it = note?.(plain, queued.sequence, stage) ?? plain;
        if (it.counted) this.#knownLanes ??= new Map();
        return [it, it === plain ? undefined : findNamed(it, unstored)];
      };
      const first = noted();
      const { failureCount } = this.#mirror;
      const unpredicted = isCall && note ? noted('unpredicted') : first;
      [queued.write, queued.named] = first;
      this.#notes.checking.delete(queued.number);
      this.#notes.keep(queued, ...unpredicted);
      unstored.show(queued);
      if (!isEarly) return undefined;
      return stageOf(
        earlier,
        isCall ? predicted(this.#options.clock, lanes, plain) : undefined,
      ).then((stage) => {
        // A write that has failed meanwhile is no longer pending, but may be a premise.
        const hasFailure = this.#mirror.failureCount > failureCount;
        [queued.write, queued.named] = hasFailure ? unpredicted : noted(stage);
        return stage;
      });
    };
    if (write instanceof Promise) {
      this.#notes.checking.add(queued.number);
      queued.checked = write.then(show, (error) => this.#fail([queued], error));
    } else {
      queued.checked = show(write);
      for (const view of isCall ? [] : lanes.watchersOf(write)) view.showNow(queued.shown!);
    }
    if (isCall && note) {
      const all = stageOf(earlier, queued.checked);
      this.#predicting = all;
      void all.then(() => this.#predicting === all && (this.#predicting = undefined));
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

  /**
   * Keeps a draft: a write that is made only if the page ends before the draft is released. A caller that collects
   * changes for one later write keeps a draft of each. Both may arrive, so a change must do no harm
   * if it is repeated or late.
   *
   * @param encode - is not called if this front cannot keep drafts
   */
  draft(encode: () => NewWrite): Release | undefined {
    if (this.#isClosed) return undefined;
    // Drafts have numbers of their own, because most of them are never stored.
    return this.#options.keepUnstored?.({
      front: this.#id + DRAFTS,
      writes: [[++this.#draftCount, this.#withAddress(encode())]],
    });
  }

  /** Stores what another front has left, unless that has done so after all. Later writes of this front come behind. */
  adopt({ front, writes, cancelled = [], checking, address }: Unstored): Promise<void> {
    const adopted = this.#last.then(async () => {
      await Promise.all(cancelled.map((name) => this.#markCancelled(name)));
      await this.#transact(async (transaction, head) => {
        const doubted = address && this.#isAddressDoubted ? { address } : undefined;
        const areDrafts = front.endsWith(DRAFTS);
        const rest = completedLeft(head, front, writes, areDrafts).map((it) => ({
          ...it,
          madeAt: it.madeAt ?? doubted,
        }));
        const numbers = writes.map(([number]) => number);
        // Notes without an address are those of an earlier release, which adopts them itself before it writes.
        const needsOrder = address !== undefined && !areDrafts;
        await appendLeft(transaction, withStored(head, front, numbers, checking), rest, needsOrder);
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
    again?: () => NewWrite,
  ): Promise<RoomWrite[] | undefined> {
    if (this.#isClosed) throw new ClientClosed('the client is closed');
    const replacing = this.#last.then(() => this.#replace(writer, sequence, again?.()));
    // The next write may rest on this one.
    if (again) this.#last = replacing.then(ignore, ignore);
    const added = await replacing;
    return added && Promise.all(added);
  }

  async #replace(
    writer: string,
    sequence: number,
    again: NewWrite | undefined,
  ): Promise<Promise<RoomWrite>[] | undefined> {
    const added = await this.#transact(async (transaction, head) => {
      const refused = (await transaction.get(WRITES, sequence)) as StoredWrite | undefined;
      if (head.writer !== writer || refused === undefined) return undefined;
      const rest = { ...head, refused: head.refused - 1, bytes: head.bytes - refused.body!.length };
      const appended = await append(transaction, rest, again ? [this.#withAddress(again)] : []);
      transaction.delete(WRITES, sequence);
      return appended.writes as StoredWrite[];
    });
    if (writer === this.#mirror.writer) this.#mirror.removed(sequence);
    this.#wants.send({ type: 'stored', removed: sequence });
    const handles = added && this.#announce(writer, added);
    if (handles && again?.key === null)
      await predicted(this.#options.clock, this.#mirror.lanes, again);
    return handles;
  }

  /** Reads the storage, so the result includes what any tab has stored so far. */
  async pending(room: string): Promise<(readonly [StoredWrite, RoomWrite])[]> {
    await this.#last;
    const [writer, all] = await this.#transact(
      async (transaction, head) => [head.writer, await readPending(transaction, head)] as const,
    );
    const writes = all.filter((it) => it.room === room);
    // An empty storage has no writer yet.
    if (writes.length === 0) return [];
    return (await Promise.all(this.#announce(writer, writes))).map((it, at) => [writes[at]!, it]);
  }

  /** Counts in the storage, so the result includes what any tab has stored so far. */
  async unsent(): Promise<Unsent> {
    await this.#last;
    const { unchecked: _, ...unsent } = await countUnsent(this.#options.storage);
    return unsent;
  }

  keptLanes(): ReturnType<typeof readKeptLanes> {
    return readKeptLanes(this.#options.storage);
  }

  async flush(options?: WaitOptions): Promise<void> {
    checkOptions('flush', options, WAIT_OPTIONS);
    if (this.#isClosed) throw new ClientClosed('the client is closed');
    await this.#last;
    const head = await this.#options.storage.transact('read', readHead).catch(storageFailed);
    if (head === undefined) return;
    this.#wants.send({ type: 'stored' });
    const isKnown = head.writer === this.#mirror.writer && this.#mirror.counts().pending > 0;
    if (head.pending > 0 || isKnown || head.hasLoss || this.#mirror.isRecovering)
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

  #withAddress(write: NewWrite): NewWrite {
    const madeAt = this.#options.madeAt?.(this.#isAddressDoubted);
    return (madeAt ?? write.madeAt) ? { ...write, madeAt } : write;
  }

  #enqueue(): Queued {
    const { unstored } = this.#mirror;
    if (this.#isClosed) throw new ClientClosed('the client is closed');
    if (unstored.all.size >= this.#maxPending) throw this.#full();
    let settle!: Pick<Queued, 'resolve' | 'reject'>;
    const stored = new Promise<RoomWrite>((resolve, reject) => (settle = { resolve, reject }));
    const queued = {
      number: ++this.#count,
      sequence: 0,
      stored,
      lostCount: this.#lostCount,
      ...settle,
    };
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
      const {
        head: { writer },
        writes,
        own,
      } = await this.#transact(
        (transaction, head) => this.#append(transaction, head, valid),
        () => {
          for (const queued of valid) queued.assigned = undefined;
        },
      );
      const stored = valid.filter(({ assigned }) => assigned);
      this.#wants.send({ type: 'stored' });
      for (const queued of stored) queued.id = idOf(writer, queued.assigned!);
      for (const [at, handle] of this.#announce(
        writer,
        writes.filter((write) => write !== undefined),
      ).entries())
        void handle.then(stored[at]!.resolve);
      this.#mirror.unstored.remove(valid);
      this.#rememberLanes(stored);
      for (const { number, resolve } of valid.filter((queued) => !own.has(queued)))
        resolve({
          id: idOf(this.#id!, number),
          settled: adoptedElsewhere,
          cancel: adoptedElsewhere,
        });
      for (const queued of valid) {
        queued.release?.();
        // A chain of writes that name each other would never be freed.
        queued.named = undefined;
        queued.kept = undefined;
        queued.namedBy = undefined;
      }
      if (stored.length < own.size)
        this.#fail(
          [...own].filter(({ assigned }) => !assigned),
          this.#full(),
        );
    } catch (error) {
      this.#fail(valid, error);
    }
  }

  /** `own` lacks the writes that another tab has stored for this one. */
  async #append(
    transaction: StorageTransaction,
    head: Head,
    batch: readonly Queued[],
  ): Promise<Appended & { own: ReadonlySet<Queued> }> {
    const { maxPendingBytes = 64 * 2 ** 20 } = this.#options;
    const id = this.#id;
    const own = batch.filter(({ number }) => !id || !isStored(head, id, number));
    const numbers = batch.map(({ number }) => number);
    const places = new Map<UnstoredWrite, number>(own.map((it, at) => [it, at]));
    for (const queued of batch) if (!places.has(queued)) queued.assigned = 0;
    const appended = await append(
      transaction,
      id ? withStored(head, id, numbers) : head,
      own.map(({ write }) => (this.#isAddressDoubted ? this.#withAddress(write!) : write!)),
      {
        fits: (next) =>
          next.pending + next.refused <= this.#maxPending && next.bytes <= maxPendingBytes,
        knownLanes: this.#knownLanes,
        complete: (given, earlier) => {
          const { named, lostCount } = own[earlier.length]!;
          const hasFailed = given.counted && (lostCount < this.#lostCount || earlier.includes(0));
          const write = hasFailed ? withFailedRange(given) : given;
          if (named === undefined) return write;
          return withFinalNumbers(write, (sequence) => {
            const it = named.get(sequence);
            if (it && hasNoNumber(it)) return NOT_STORED;
            return it && (earlier[places.get(it)!] ?? (it.assigned || it.sequence));
          });
        },
      },
    );
    for (const [at, queued] of own.entries()) queued.assigned = appended.writes[at]?.sequence ?? 0;
    this.#mirror.unstored.renumber();
    this.#notes.keepRenumbered(batch, this.#behindFailure(batch));
    return { ...appended, own: new Set(own) };
  }

  /** The writes behind a batch that may rest on one which has failed before, or has not got a sequence number in it. */
  #behindFailure(batch: readonly Queued[]): Queued[] {
    const hasGap = batch.some(hasNoNumber);
    const isBehind = (it: Queued): boolean => hasGap || it.lostCount < this.#lostCount;
    if (!this.#id || !batch.some(isBehind)) return [];
    return (this.#mirror.unstored.all.scan({ after: batch.at(-1)!.number }) as Queued[]).filter(
      isBehind,
    );
  }

  /** The server may have accepted these, and the outbox forgotten them, before a range that has them is stored. */
  #rememberLanes(stored: readonly Queued[]): void {
    const known = this.#knownLanes;
    if (!known) return;
    if (known.size > this.#maxPending) known.clear();
    for (const { assigned, write } of stored)
      known.set(assigned!, { room: write!.room, topic: write!.topic });
    if (this.#mirror.unstored.all.size === 0) this.#knownLanes = undefined;
  }

  /** The views have taken the writes back when their calls reject. */
  #fail(writes: readonly Queued[], error: unknown): void {
    const { unstored, lanes } = this.#mirror;
    unstored.remove(writes);
    if (writes.some(({ write }) => write)) {
      this.#mirror.failureCount++;
      this.#lostCount++;
    }
    for (const it of writes) it.hasFailed = true;
    for (const { number, write, release, reject } of writes) {
      this.#notes.checking.delete(number);
      release?.(true);
      void Promise.resolve(write && lanes.rendered(write)).then(() => reject(error));
    }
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
      const release = this.#options.keepUnstored?.({
        front: this.#id!,
        writes: [],
        cancelled: [name],
      });
      const marking = this.#markCancelled(name);
      this.#last = Promise.allSettled([this.#last, marking]).then(() => {});
      await marking.catch((error: unknown) => {
        release?.(true);
        throw error;
      });
      release?.();
      const outcome = await settled(options);
      if (outcome.state === 'sent') return false;
      if (outcome.errorName === 'StorageCleared') throw new OutcomeUnknown(outcome.reason);
      return true;
    };
    return { id: idOf(writer, sequence), settled, cancel };
  }

  async #markCancelled([writer, sequence]: WriteName): Promise<void> {
    const marking = this.#transact(async (transaction, head) => {
      const write = await readWrite(transaction, head, sequence);
      // A write that is sent again after a restore has been accepted.
      if (head.writer !== writer || !write || write.outcome || write.acceptedMs) return false;
      putWrite(transaction, { ...write, isCancelled: true });
      return true;
    });
    if (await marking) this.#mirror.cancelled(sequence);
  }

  async #transact<T>(
    work: (transaction: StorageTransaction, head: Head) => Promise<T>,
    onRetry?: () => void,
  ): Promise<T> {
    const { storage, random, clock, address } = this.#options;
    for (let attempt = 0; ; attempt++)
      try {
        return await storage.transact('strict', async (it) => {
          const stored = await readHead(it);
          if (!stored) await noteClaims(it, address);
          const head = stored ?? newHead(random);
          this.#isAddressDoubted ||=
            head.hasDroppedAddresses || this.#mirror.wasCleared(head.writer);
          return work(it, head);
        });
      } catch (error) {
        const pauseMs = FULL_PAUSES_MS[attempt];
        if ((error as Error)?.name !== 'QuotaExceededError' || !pauseMs || this.#isClosed)
          storageFailed(error);
        onRetry?.();
        this.#wants.send({ type: 'stored', isFull: true });
        this.#options.onFull?.();
        await new Promise<void>((resolve) => clock.setTimeout(resolve, pauseMs));
      }
  }

  #full(): OutboxFull {
    return new OutboxFull(
      'the outbox of rooms is full: wait for `flush`, and discard the refused writes',
    );
  }
}

const adoptedElsewhere = (): Promise<never> =>
  Promise.reject(
    new OutcomeUnknown('another tab has stored the write while this one was suspended'),
  );
