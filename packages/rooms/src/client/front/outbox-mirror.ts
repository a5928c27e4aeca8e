/** What a front knows of the outbox: what the session has told it, and what it has stored itself since. */
import type { WaitOptions } from '@odradek/client';
import { ClientClosed, OutcomeUnknown } from '@odradek/client/client-errors';
import { WAIT_OPTIONS } from '@odradek/client/retry';
import { checkOptions } from '@odradek/ports/options';
import type { RoomsSnapshot, WriteOutcome } from '../api.ts';
import type { Delay, Unverified, WritesChange } from '../link.ts';
import { CANCELLED } from '../storage/format.ts';
import type { StoredWrite } from '../storage/format.ts';
import { Attempts } from './attempts.ts';
import { Lanes } from './lanes.ts';
import { UnstoredWrites } from './unstored-writes.ts';
import { Waiting } from './waiting.ts';

export interface MirrorListener {
  onChange(): void;
  onRefused(write: StoredWrite, isFresh: boolean): void;
  onCleared(unsent: number): void;
  /** The session does not know that this front has cancelled a write. */
  onCancelled(sequence: number): void;
  /** The session should verify the newest kept write at once. */
  onUnverified(): void;
}

/** The outcome of one write, for those who hold its `RoomWrite`. */
interface Fate {
  outcome?: WriteOutcome | 'unknown';
  readonly waiting: Waiting;
}

const CLEARED: WriteOutcome = {
  state: 'refused',
  errorName: 'StorageCleared',
  reason: 'the storage was cleared, so it is not known whether the write was sent',
};

export class OutboxMirror {
  writer: string | undefined;
  readonly refused = new Map<number, StoredWrite>();
  /** Whether a session has told it the outbox. */
  hasHeard = false;
  /** Grows whenever a write may have ended without being stored. */
  failureCount = 0;
  delays: readonly Delay[] = [];
  unverified: Unverified;
  readonly lanes = new Lanes();
  /** The cancelled writes that the server has yet to answer. Views do not show them. */
  readonly withdrawn = new Lanes();
  readonly unstored = new UnstoredWrites(this.lanes);
  /** By sequence number. */
  readonly #onForgotten = new Map<number, (write?: StoredWrite) => void>();
  readonly #listener: MirrorListener;
  readonly #writes = new Map<number, StoredWrite>();
  /** The pending writes that the session knows, in their order, and those that it does not know yet. */
  readonly #pending = new Map<number, StoredWrite>();
  readonly #ahead = new Map<number, StoredWrite>();
  readonly #fates = new Map<number, Fate>();
  readonly #flushes = new Waiting();
  readonly #formerWriters = new Set<string>();
  /** Of the latest write that the session knows, and of the latest that this front has stored. */
  #sequence = 0;
  #ownSequence = 0;
  #pendingBytes = 0;
  /** Undefined until it is first needed. */
  #attempts: Attempts | undefined;
  #isClosed = false;

  constructor(listener: MirrorListener) {
    this.#listener = listener;
  }

  counts(): Pick<RoomsSnapshot, 'pending' | 'pendingBytes' | 'oldestTimestampMs' | 'refused'> {
    const [oldest] = (this.#pending.size > 0 ? this.#pending : this.#ahead).values();
    return {
      pending: this.#pending.size + this.#ahead.size,
      pendingBytes: this.#pendingBytes,
      oldestTimestampMs: oldest?.timestampMs,
      refused: this.refused.size,
    };
  }

  /** It has been told of all writes up to this sequence number. */
  get heard(): number {
    return this.#sequence;
  }

  get attempts(): Attempts {
    if (!this.#attempts) {
      this.#attempts = new Attempts();
      for (const write of this.#writes.values()) this.#attempts.add(write);
    }
    return this.#attempts;
  }

  /** Unlike the lanes, this also has the accepted writes that have lost their content. */
  get(sequence: number): StoredWrite | undefined {
    return this.#writes.get(sequence);
  }

  /** Calls the listener if the outbox forgets this write after its acceptance, while views may still need it. It replaces an earlier listener. */
  whenForgotten(
    { sequence, timestampMs }: StoredWrite,
    listener: (offset: number, write: StoredWrite) => void,
  ): void {
    this.#onForgotten.set(sequence, (write) => {
      // A write that was not stored yet may have lost its number to that of another tab.
      if (write?.body && write.outcome?.state === 'sent' && write.timestampMs === timestampMs)
        listener(write.outcome.offset, write);
    });
  }

  /** By room, the first write that may still be refused for the app. A write that is sent again after a restore does not count. */
  firstPendingByRoom(): Map<string, number> {
    const first = new Map<string, number>();
    for (const { room, sequence } of this.#pending.values()) {
      if (first.has(room)) continue;
      const { isCancelled, acceptedMs } = this.#writes.get(sequence)!;
      if (!isCancelled && acceptedMs === undefined) first.set(room, sequence);
    }
    return first;
  }

  /** Whether the storage, which now has this writer, was cleared while this front was open. */
  wasCleared(writer: string): boolean {
    return this.#formerWriters.size > 0 || (this.writer ?? writer) !== writer;
  }

  apply({ writer, isFirst, sequence, set, removed, cancelled }: WritesChange): void {
    if (!this.#adopt(writer)) return;
    const kept = new Set(isFirst ? set.map((write) => write.sequence) : []);
    for (const write of set)
      // To set it again would change the order of the pending writes.
      if (!isFirst && write.isCancelled && !write.outcome && this.#pending.has(write.sequence))
        this.#hide(write);
      else this.#set(write, this.#pending);
    const missing = isFirst ? [...this.#writes.keys()].filter((it) => !kept.has(it)) : removed;
    for (const gone of missing) {
      if (gone > sequence) continue;
      this.#onForgotten.get(gone)?.(this.#writes.get(gone));
      this.#onForgotten.delete(gone);
      this.#remove(gone, cancelled?.includes(gone) ? CANCELLED : 'unknown');
    }
    this.#sequence = sequence;
    this.hasHeard = true;
    this.#changed();
  }

  /** This front has stored writes. Returns the function `settled` of each. */
  stored(
    writer: string,
    writes: readonly StoredWrite[],
  ): ((options?: WaitOptions) => Promise<WriteOutcome>)[] {
    if (!this.#adopt(writer)) return writes.map(() => async () => CLEARED);
    for (const write of writes) if (write.sequence > this.#sequence) this.#set(write, this.#ahead);
    this.#ownSequence = Math.max(this.#ownSequence, writes.at(-1)?.sequence ?? 0);
    this.#changed();
    return writes.map((write) => this.settledOf(write));
  }

  /** This front has marked a pending write in the storage. */
  cancelled(sequence: number): void {
    const write = this.#writes.get(sequence);
    if (write === undefined || write.outcome) return;
    this.#hide(write);
    this.#listener.onCancelled(sequence);
  }

  /** This front has removed a refused write. */
  removed(sequence: number): void {
    this.#remove(sequence, 'unknown');
    this.#changed();
  }

  /** Whether lost writes may be about to become pending. */
  get isRecovering(): boolean {
    return !!this.unverified && this.unverified !== 'older';
  }

  setUnverified(unverified: Unverified): void {
    this.unverified = unverified;
    this.#flushes.check();
  }

  flushed(writer: string, sequence: number, options?: WaitOptions): Promise<unknown> {
    this.#adopt(writer);
    return this.#flushes.until(() => {
      if (writer !== this.writer) return true;
      if (this.#isClosed) throw new ClientClosed('the client is closed');
      if (this.unverified === 'newest') this.#listener.onUnverified();
      if (this.isRecovering || this.#sequence < sequence) return undefined;
      // A lost write comes behind later ones.
      for (const pending of this.#pending.keys()) if (pending <= sequence) return undefined;
      return true;
    }, options);
  }

  close(): void {
    this.#isClosed = true;
    this.#flushes.check();
    for (const { waiting } of this.#fates.values()) waiting.check();
  }

  settledOf(write: StoredWrite): (options?: WaitOptions) => Promise<WriteOutcome> {
    const known = this.#writes.get(write.sequence);
    const fate: Fate = this.#fates.get(write.sequence) ?? {
      outcome: known ? known.outcome : 'unknown',
      waiting: new Waiting(),
    };
    if (fate.outcome === undefined) this.#fates.set(write.sequence, fate);
    const lane = { room: write.room, topic: write.topic };
    return async (options) => {
      checkOptions('write.settled', options, WAIT_OPTIONS);
      const outcome = await fate.waiting.until(() => {
        if (fate.outcome === 'unknown')
          throw new OutcomeUnknown('the write is settled, but this tab has missed the outcome');
        if (fate.outcome === undefined && this.#isClosed)
          throw new ClientClosed('the client was closed before the server has answered');
        return fate.outcome;
      }, options);
      await this.lanes.rendered(lane);
      return outcome;
    };
  }

  /** A new writer means that the storage was cleared. Returns false for a writer from before that. */
  #adopt(writer: string): boolean {
    if (this.#formerWriters.has(writer) || this.#isClosed) return false;
    const former = this.writer;
    this.writer = writer;
    if (former === undefined || former === writer) return true;
    this.#formerWriters.add(former);
    const { pending, refused } = this.counts();
    for (const sequence of this.#writes.keys()) this.#remove(sequence, CLEARED);
    this.#sequence = this.#ownSequence = 0;
    this.#listener.onCleared(pending + refused);
    this.#changed();
    return true;
  }

  #set(write: StoredWrite, pending: Map<number, StoredWrite>): void {
    const { sequence, outcome, body } = write;
    const before = this.#writes.get(sequence);
    if (this.refused.has(sequence)) return;
    this.#remove(sequence, outcome);
    this.#writes.set(sequence, write);
    this.#attempts?.add(write);
    if (outcome === undefined) {
      pending.set(sequence, write);
      this.#pendingBytes += body!.length;
    }
    if (outcome?.state === 'refused') {
      this.refused.set(sequence, write);
      this.#listener.onRefused(write, before !== undefined);
    } else if (body !== undefined) {
      this.lanes.add(write);
      if (write.isCancelled && !outcome) this.#hide(write);
      else if (before?.isCancelled && !before.outcome) this.cancelled(sequence);
    }
  }

  #hide(write: StoredWrite): void {
    this.lanes.remove(this.#writes.get(write.sequence)!);
    this.#attempts?.remove(write);
    this.failureCount++;
    const hidden: StoredWrite = { ...write, isCancelled: true };
    this.#writes.set(write.sequence, hidden);
    this.withdrawn.add(hidden);
  }

  #remove(sequence: number, outcome: Fate['outcome']): void {
    const write = this.#writes.get(sequence);
    if (write === undefined) return;
    for (const all of [this.#writes, this.#pending, this.#ahead, this.refused])
      all.delete(sequence);
    if (write.outcome === undefined) this.#pendingBytes -= write.body!.length;
    if (!write.outcome && outcome && (outcome as WriteOutcome).state !== 'sent')
      this.failureCount++;
    this.lanes.remove(write);
    this.#attempts?.remove(write);
    if (write.isCancelled) this.withdrawn.remove(write);
    const fate = this.#fates.get(sequence);
    if (fate === undefined || outcome === undefined) return;
    this.#fates.delete(sequence);
    fate.outcome = outcome;
    fate.waiting.check();
  }

  #changed(): void {
    this.unstored.renumber(Math.max(this.#sequence, this.#ownSequence));
    this.#listener.onChange();
    this.#flushes.check();
  }
}
