/**
 * The session's view of the stored writes. Fronts add writes to the storage, and the outbox reads them from there. It
 * tells an outcome only when that is on the disk, so no crash can take an outcome back.
 */
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import { decodeRecords } from '../../wire/records.ts';
import type { WriteOutcome } from '../api.ts';
import type { WritesChange } from '../link.ts';
import type { FencedStorage, Opened } from '../storage/fenced-storage.ts';
import { WRITES, laneKeyOf, readHead, writeHead } from '../storage/format.ts';
import type { KeptLane, KeptWrite, LastReceipt, StoredWrite } from '../storage/format.ts';
import { readWrite, withHeld } from '../storage/held-writes.ts';
import { acceptedOf, putRevision, revivedOf, type Revision } from '../storage/kept-moves.ts';
import { KeptWrites, isVoided } from '../storage/kept-writes.ts';
import type { Partitions, Review } from '../storage/kept-writes.ts';
import type { StorageTransaction } from '../storage/storage.ts';
import { Chore } from './chore.ts';
import type { ChoreHost } from './chore.ts';

export interface OutboxOptions extends ChoreHost {
  readonly onChange: (change: WritesChange) => void;
  readonly onAdded: (writes: readonly StoredWrite[]) => void;
  readonly onCancelled: (write: StoredWrite) => void;
  readonly onSent: () => void;
  /** Writes that the server has lost are pending again. */
  readonly onRevived: (writes: readonly StoredWrite[]) => void;
  /** Text in a lane may have been removed or edited. */
  readonly onTakenBack: (laneKey: string) => void;
  /** Whether an open copy still lacks the record of a sent write. */
  readonly isAwaited: (write: StoredWrite) => boolean;
  /** The number of the present connection (`Stamp`). */
  readonly connection: () => number;
  /** The space for accepted writes. */
  readonly keptBytes: number;
  readonly partitions: Partitions;
}

/** So many sent writes are remembered, for fronts that have missed the outcome. */
const RECEIPTS_MAX = 1_000;
/** And so many while views need them, because their records have not arrived. */
const AWAITED_MAX = 20_000;
const CANCELLED_MAX = 100;

const isWithdrawn = ({ isCancelled, outcome }: StoredWrite): boolean | undefined =>
  isCancelled && outcome!.state === 'refused';

const withoutAddress = (write: StoredWrite): StoredWrite =>
  write.madeAt ? { ...write, madeAt: undefined, heldIn: undefined } : write;

const bySequence = (one: StoredWrite, other: StoredWrite): number => one.sequence - other.sequence;

export class Outbox {
  readonly writer: string;
  /** Those without a known outcome, in their order. */
  readonly pending = new Map<number, StoredWrite>();
  /** The latest sent writes. */
  readonly receipts = new Map<number, StoredWrite>();
  /** As in `Head`. It is stored with the outcome of that write. */
  lastUndone: number;
  /** As in `Head`. It is stored no later than the first lost write. */
  hasLoss: true | undefined;
  readonly #kept: KeptWrites;
  readonly #revisions: (() => Promise<void>)[] = [];
  readonly #refused = new Map<number, StoredWrite>();
  readonly #options: OutboxOptions;
  readonly #storage: FencedStorage;
  readonly #reading: Chore;
  readonly #saving: Chore;
  /** Writes whose outcome is not stored yet. */
  readonly #decided = new Map<number, StoredWrite>();
  /** Receipts that have changed or have gone, and are not stored yet. */
  readonly #edited = new Set<number>();
  /** Writes that a front may have removed or cancelled. */
  readonly #doubted = new Set<number>();
  /** By its outcome, the `acceptedOn` of each write that takes something back. */
  readonly #acceptedOn = new WeakMap<WriteOutcome, number>();
  /** Resolves when the index of the kept writes has been built. */
  #indexing: Promise<unknown> | undefined;
  #cancelled: readonly number[] | undefined;
  #sequence: number;

  constructor({ storage, head, writes, lanes, lastReceipts }: Opened, options: OutboxOptions) {
    this.writer = head.writer;
    this.#options = options;
    this.#storage = storage;
    this.#sequence = head.sequence;
    this.#cancelled = head.cancelled;
    this.lastUndone = head.lastUndone ?? 0;
    this.hasLoss = head.hasLoss;
    this.#kept = new KeptWrites(lanes, options.keptBytes, options.partitions, lastReceipts);
    this.#reading = new Chore(options, () => this.#read());
    this.#saving = new Chore(options, () => this.#save());
    for (const write of writes) this.#placeOf(write).set(write.sequence, write);
  }

  get problem(): string | undefined {
    return this.#saving.problem ?? this.#reading.problem;
  }

  get lanes(): ReadonlyMap<string, KeptLane> {
    return this.#kept.lanes;
  }

  get lastReceipts(): readonly LastReceipt[] {
    return this.#kept.lastReceipts;
  }

  /** The rooms whose lanes lack an outcome that is being stored. */
  unsavedRooms(): Set<string> {
    return new Set(Array.from(this.#decided.values(), ({ room }) => room));
  }

  /** Whether the loss of a write would be noticed, or has been. */
  watches(room: string, topic: string, sequence: number): boolean {
    const lane = this.lanes.get(laneKeyOf({ room, topic }));
    return (
      (lane !== undefined && lane.oldest[0] <= sequence && sequence <= lane.newest[0]) ||
      [this.pending, this.#decided, this.#refused].some((writes) => writes.has(sequence))
    );
  }

  noteLoss(hasLoss: boolean): void {
    if (hasLoss === !!this.hasLoss) return;
    this.hasLoss = hasLoss || undefined;
    this.#saving.request();
  }

  /** Newest first. */
  async keptIn(lane: KeptLane): Promise<KeptWrite[]> {
    // IndexedDB runs reads side by side, and each would load all kept writes while there is no index.
    if (this.#indexing) await this.#indexing;
    const reading = this.#storage.transact('read', (transaction) =>
      this.#kept.listByIndex(transaction, lane),
    );
    this.#indexing ??= Promise.allSettled([reading]).then(() => {});
    return reading;
  }

  /** Resolves when it is stored. */
  revise(revision: Revision): Promise<void> {
    return this.#inTurn(() => this.#saveRevision(revision));
  }

  /** Resolves when that is stored. */
  removeLastReceipt(last: LastReceipt): Promise<void> {
    return this.#inTurn(async () =>
      (await this.#storage.transact('relaxed', (it) => this.#kept.removeLastReceipt(it, last)))(),
    );
  }

  /** Makes the calls that a database has lost pending. Other writes of the lane may be accepted meanwhile. */
  reviveCalls(
    key: string,
    sequences: ReadonlySet<number>,
    restartedMs: number | undefined,
  ): Promise<void> {
    return this.#inTurn(async () => {
      const lane = this.lanes.get(key);
      if (lane === undefined) return;
      const kept = await this.keptIn(lane);
      const lost = kept.filter(({ receipt }) => sequences.has(receipt[0]));
      const left = kept.map(({ receipt }) => receipt).filter((it) => !sequences.has(it[0]));
      if (lane.dropped) left.push(lane.dropped);
      // Its loss is reported only once.
      const droppedCall = sequences.has(lane.droppedCall?.[0] ?? -1) ? undefined : lane.droppedCall;
      const next = { ...lane, droppedCall, restartedMs: restartedMs ?? lane.restartedMs };
      await this.#saveRevision({ lane: next, removed: lost, lost, left });
    });
  }

  /** Text in a lane may have been removed or edited. */
  onTakenBack(lane: Pick<KeptLane, 'room' | 'topic'>): void {
    this.#options.onTakenBack(laneKeyOf(lane));
  }

  /** Removes text that was taken back from the kept writes and the receipts. Resolves when that is stored. */
  async review(lane: KeptLane, review: Review): Promise<void> {
    const { edited, position, voidUpToMs = -1 } = review;
    const [key, gone] = [laneKeyOf(lane), new Set(review.gone)];
    const hasNews = gone.size + edited.length > 0 || isVoided(lane, voidUpToMs);
    if (!hasNews && position?.offset === lane.reviewed?.offset) return;
    const isGone = (offset: number, acceptedMs: number): boolean =>
      gone.has(offset) || acceptedMs <= voidUpToMs;
    await this.#inTurn(async () => {
      this.forget(
        (write, offset) =>
          laneKeyOf(write) === key &&
          (isGone(offset, write.acceptedMs!) || edited.some((it) => it.offset === offset)),
      );
      await this.#saveOutcomes();
      const done = await this.#storage.transact('relaxed', (transaction) =>
        this.#kept.review(transaction, key, review, hasNews ? isGone : undefined),
      );
      done();
    });
  }

  /** Removes the writes that were kept before this time. */
  expire(beforeMs: number): void {
    this.#kept.expiryMs = beforeMs;
    // A round of verifications ends with this call.
    this.#kept.index = undefined;
    this.#indexing = undefined;
    // No review would find their text any more.
    this.forget(
      (write) =>
        (write.body !== undefined || 'value' in write.outcome!) &&
        (this.lanes.get(laneKeyOf(write))?.keptAtMs ?? write.timestampMs) < beforeMs,
    );
    this.#saving.request();
  }

  /** Resolves when that is stored. */
  async forgetAccepted(): Promise<void> {
    this.expire(Infinity);
    await this.#saving.finish();
  }

  /** Makes all kept writes pending. */
  async reviveAccepted(): Promise<void> {
    await this.#saving.finish();
    for (const lane of [...this.lanes.values()]) {
      const lost = await this.keptIn(lane);
      await this.revise({ lane, removed: lost, lost, left: [] });
    }
  }

  /** As `KeptWrites.add`. */
  keep(transaction: StorageTransaction, writes: readonly KeptWrite[]): Promise<() => void> {
    return this.#kept.add(transaction, writes);
  }

  async refusePending(refusal: WriteOutcome): Promise<void> {
    await this.#reading.finish();
    for (const sequence of this.pending.keys()) this.settle(sequence, refusal);
    await this.#saving.finish();
  }

  /**
   * These writes are for the storage's app. Resolves when that is stored. They must not be sent before, because a later doubt
   * or an earlier release would refuse a write that the server has accepted.
   */
  confirmAddress(writes: readonly StoredWrite[]): Promise<void> {
    return this.#inTurn(async () => {
      await this.#storage.transact('strict', async (transaction, head) => {
        const stored = await Promise.all(
          writes.map(({ sequence }) => readWrite(transaction, head, sequence)),
        );
        const pending = stored.filter((it) => it && !it.outcome) as StoredWrite[];
        for (const write of pending) transaction.put(WRITES, write.sequence, withoutAddress(write));
        writeHead(transaction, withHeld(head, -pending.filter((it) => it.heldIn).length));
      });
      for (const { sequence } of writes) {
        const write = this.pending.get(sequence);
        if (write) this.pending.set(sequence, withoutAddress(write));
      }
    });
  }

  /** These writes are being stored as held. */
  readdressed(writes: readonly StoredWrite[]): void {
    for (const { sequence, madeAt, heldIn } of writes) {
      const write = this.pending.get(sequence);
      if (write) this.pending.set(sequence, { ...write, madeAt, heldIn });
    }
  }

  /** Gives up the older half of the kept writes. */
  makeSpace(): void {
    this.#kept.isCrowded = true;
    this.#saving.request();
  }

  /** For a new front. */
  all(): WritesChange {
    const undecided = Array.from(this.#decided.values(), (it) => ({ ...it, outcome: undefined }));
    const set = [undecided, this.pending, this.#refused, this.receipts].flatMap((writes) => [
      ...writes.values(),
    ]);
    set.sort(bySequence);
    return { ...this.#change(set, []), isFirst: true, cancelled: this.#cancelled };
  }

  /** Looks for new writes, and whether one was removed or cancelled. 'any' stands for all refused ones. */
  refresh(removed?: number | 'any'): void {
    for (const sequence of removed === 'any' ? this.#refused.keys() : [removed])
      if (sequence !== undefined) this.#doubted.add(sequence);
    this.#reading.request();
  }

  settle(
    sequence: number,
    outcome: WriteOutcome,
    { acceptedMs, proof, isOutside }: Partial<MessageOf<FromServer, 'written'>> = {},
  ): void {
    const write = this.pending.get(sequence);
    if (write === undefined) return;
    this.pending.delete(sequence);
    // A write that was sent again may have met a removal that has returned before it.
    if (proof?.includes(':') || write.acceptedMs || decodeRecords(write.body!)[0]?.value === null) {
      this.onTakenBack(write);
      this.#acceptedOn.set(outcome, this.#options.connection());
    }
    const decided = Object.assign(
      {},
      write,
      { outcome, acceptedMs },
      proof && { origin: proof },
      isOutside && { isOutside },
    );
    this.#decided.set(sequence, withoutAddress(decided));
    this.#saving.request();
  }

  /** Removes the content of sent writes, so that views no longer show them as pending. */
  strip(isCovered: (write: StoredWrite) => boolean): void {
    const stripped: StoredWrite[] = [];
    for (const writes of [this.receipts, this.#decided])
      for (const write of writes.values()) {
        if (write.body === undefined || write.outcome?.state !== 'sent') continue;
        if (!isCovered(write)) continue;
        const receipt = { ...write, key: null, body: undefined, removed: undefined };
        delete receipt.defaults;
        writes.set(write.sequence, receipt);
        if (writes === this.receipts) stripped.push(receipt);
      }
    if (stripped.length === 0) return;
    for (const { sequence } of stripped) this.#edited.add(sequence);
    this.#options.onChange(this.#change(stripped, []));
    this.#saving.request();
  }

  async close(): Promise<void> {
    await Promise.all([this.#reading.close(), this.#saving.close()]);
  }

  #inTurn(save: () => Promise<void>): Promise<void> {
    return new Promise((done) => {
      this.#revisions.push(() => save().then(done));
      this.#saving.request();
    });
  }

  /** Deletes receipts: those whose loss has been reported, or whose text must go. The result of a mutation has text, too. */
  forget(isMeant: (write: StoredWrite, offset: number) => boolean): void {
    const forgotten: number[] = [];
    for (const [sequence, write] of this.receipts)
      if (write.outcome?.state === 'sent' && isMeant(write, write.outcome.offset)) {
        this.receipts.delete(sequence);
        this.#edited.add(sequence);
        forgotten.push(sequence);
      }
    if (forgotten.length === 0) return;
    this.#options.onChange(this.#change([], forgotten));
    this.#saving.request();
  }

  async #read(): Promise<void> {
    const doubted = [...this.#doubted];
    this.#doubted.clear();
    const reading = this.#storage.transact('read', async (transaction) => {
      const head = (await readHead(transaction))!;
      const read = (sequences: readonly number[]) =>
        Promise.all(
          sequences.map((it) => readWrite(transaction, head, it) as Promise<StoredWrite>),
        );
      const length = head.sequence - this.#sequence;
      const next = Array.from({ length }, (_, index) => this.#sequence + 1 + index);
      return Promise.all([read(next), read(doubted)]);
    });
    const [added, kept] = await reading.catch((error: unknown) => {
      for (const sequence of doubted) this.#doubted.add(sequence);
      throw error;
    });
    const removed = doubted.filter((_, index) => kept[index] === undefined);
    for (const sequence of removed) this.#refused.delete(sequence);
    const cancelled = kept.filter((it) => it?.isCancelled && this.pending.has(it.sequence));
    const set = [...cancelled, ...added];
    for (const write of set) this.pending.set(write.sequence, write);
    this.#sequence += added.length;
    if (set.length + removed.length === 0) return;
    this.#options.onChange(this.#change(set, removed));
    for (const write of cancelled) this.#options.onCancelled(write);
    this.#options.onAdded(added);
  }

  async #save(): Promise<void> {
    await this.#saveOutcomes();
    // Those that come meanwhile wait for the next run. Otherwise no outcome would be stored during a long recovery.
    for (let left = this.#revisions.length; left > 0; left--) {
      await this.#revisions[0]!();
      this.#revisions.shift();
    }
    if (this.#kept.expiryMs !== undefined) this.#saving.request();
  }

  async #saveRevision(revision: Revision): Promise<void> {
    const { removed, lost } = revision;
    const revived = revivedOf(lost);
    const done = await this.#storage.transact('strict', (transaction, head) =>
      putRevision(transaction, { ...head, hasLoss: this.hasLoss }, this.#kept, revision, revived),
    );
    done();
    const unwanted = new Set(removed.slice(lost.length).map(({ receipt }) => receipt[0]));
    this.forget(({ sequence }) => unwanted.has(sequence));
    const added = revived.filter(({ sequence }) => !this.pending.has(sequence)).reverse();
    if (added.length === 0) return;
    for (const { sequence } of added)
      for (const all of [this.receipts, this.#edited]) all.delete(sequence);
    const pending = [...added, ...this.pending.values()].sort(bySequence);
    this.pending.clear();
    for (const write of pending) this.pending.set(write.sequence, write);
    this.#options.onChange(this.#change(added, []));
    this.#options.onRevived(added);
  }

  async #saveOutcomes(): Promise<void> {
    const sequences = [...this.#decided.keys()];
    const edited = [...this.#edited];
    this.#edited.clear();
    try {
      await this.#commit([...this.#decided.values()], edited);
    } catch (error) {
      for (const sequence of edited) this.#edited.add(sequence);
      throw error;
    }
    const settled = sequences.map((sequence) => this.#decided.get(sequence)!);
    const forgotten: number[] = [];
    for (const write of settled) {
      this.#decided.delete(write.sequence);
      if (isWithdrawn(write)) forgotten.push(write.sequence);
      else this.#placeOf(write).set(write.sequence, write);
      // It may have been stripped during the transaction.
      if (write.body === undefined) this.#edited.add(write.sequence);
    }
    for (const [sequence, write] of this.receipts) {
      const isAwaited = write.body !== undefined && this.#options.isAwaited(write);
      if (this.receipts.size <= (isAwaited ? AWAITED_MAX : RECEIPTS_MAX)) break;
      this.receipts.delete(sequence);
      this.#edited.add(sequence);
      forgotten.push(sequence);
    }
    if (settled.length === 0 && this.#edited.size > 0) this.#saving.request();
    if (settled.length + forgotten.length === 0) return;
    this.#options.onChange(this.#change(settled, forgotten));
    this.#options.onSent();
  }

  async #commit(decided: readonly StoredWrite[], edited: readonly number[]): Promise<void> {
    const mode = decided.length > 0 ? 'strict' : 'relaxed';
    const keptAtMs = this.#options.clock.wallTimeMs();
    const done = await this.#storage.transact(mode, async (transaction, head) => {
      const stored = await Promise.all(
        decided.map(({ sequence }) => readWrite(transaction, head, sequence)),
      );
      const onDone = await this.#kept.add(transaction, acceptedOf(decided, stored, keptAtMs));
      let { pending, refused, bytes, cancelled } = head;
      let held = 0;
      for (const [index, write] of decided.entries()) {
        const before = stored[index];
        // A transaction that was reported as failed may have taken effect.
        if (before === undefined || before.outcome !== undefined) continue;
        if (isWithdrawn(write)) {
          transaction.delete(WRITES, write.sequence);
          cancelled = [...(cancelled ?? []), write.sequence].slice(-CANCELLED_MAX);
        } else transaction.put(WRITES, write.sequence, write);
        pending -= 1;
        if (before.heldIn) held += 1;
        if (write.outcome!.state === 'refused' && !write.isCancelled) refused += 1;
        else bytes -= before.body!.length;
      }
      for (const sequence of edited) {
        const receipt = this.receipts.get(sequence);
        if (receipt === undefined) transaction.delete(WRITES, sequence);
        else transaction.put(WRITES, sequence, receipt);
      }
      const { lastUndone, hasLoss } = this;
      const next = {
        ...head,
        pending,
        refused,
        bytes,
        cancelled,
        hasLoss,
        ...(lastUndone && { lastUndone }),
      };
      writeHead(transaction, withHeld(next, -held));
      this.#cancelled = cancelled;
      return onDone;
    });
    done();
  }

  #placeOf({ outcome }: StoredWrite): Map<number, StoredWrite> {
    if (outcome === undefined) return this.pending;
    return outcome.state === 'sent' ? this.receipts : this.#refused;
  }

  #change(writes: readonly StoredWrite[], removed: readonly number[]): WritesChange {
    const { writer } = this;
    const set = writes.map((write) => {
      const acceptedOn = this.#acceptedOn.get(write.outcome!);
      return acceptedOn ? { ...write, acceptedOn } : write;
    });
    return { type: 'writes', isFirst: false, writer, sequence: this.#sequence, set, removed };
  }
}
