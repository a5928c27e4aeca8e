/**
 * The writes of this tab on their way to the storage. Only a transaction gives a write its sequence number, and with it
 * its id. Until then it shows with the next free number, which is wrong only if another tab is faster or a write fails.
 */
import type { RoomWrite } from '../api.ts';
import type { NewWrite, StoredWrite } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';
import type { Lanes } from './lanes.ts';

export interface UnstoredWrite {
  /** Counts the writes of this tab. */
  readonly number: number;
  readonly stored: Promise<RoomWrite>;
  sequence: number;
  /** The sequence number from a transaction that has not ended yet, or 0 if that leaves the write out. */
  assigned?: number | undefined;
  /** Undefined while a schema checks it. */
  write?: NewWrite;
  /** As its lane has it. */
  shown?: StoredWrite | undefined;
  /** Set when it is stored. */
  id?: string;
  hasFailed?: true;
}

/** Whether it has failed, or another tab has stored it under a number that this one does not know. Another write may have its `sequence`. */
export const hasNoNumber = (it: UnstoredWrite): boolean => it.hasFailed || it.assigned === 0;

export class UnstoredWrites {
  /** By number. */
  readonly all = new OrderedMap<number, UnstoredWrite>();
  /** For the messages that were shown before their id was certain. */
  readonly ofMessages = new WeakMap<object, UnstoredWrite>();
  readonly #bySequence = new Map<number, UnstoredWrite>();
  readonly #lanes: Lanes;
  /** Of the latest write that is known to be stored. */
  #sequence = 0;

  constructor(lanes: Lanes) {
    this.#lanes = lanes;
  }

  at(sequence: number): UnstoredWrite | undefined {
    return this.#bySequence.get(sequence);
  }

  add(it: UnstoredWrite): void {
    const [last] = this.all.scan({ isReversed: true }, 1);
    it.sequence = Math.max(this.#sequence, last?.sequence ?? 0) + 1;
    this.all.set(it.number, it);
  }

  /** Call it when the write is encoded. */
  show(it: UnstoredWrite): void {
    if (it.write === undefined) return;
    this.#lanes.add((it.shown = { ...it.write, sequence: it.sequence }));
    this.#bySequence.set(it.sequence, it);
  }

  /** They are stored, or have failed. */
  remove(writes: readonly UnstoredWrite[]): void {
    for (const it of writes) {
      this.#hide(it);
      this.all.set(it.number, undefined);
    }
    this.renumber();
  }

  /** Call it when `assigned` has changed, or more writes are known to be stored. */
  renumber(stored = this.#sequence): void {
    let sequence = (this.#sequence = stored);
    let it: UnstoredWrite | undefined;
    while ((it = this.all.scan({ after: it?.number }, 1)[0])) {
      // The session may have read the write before this tab has heard that the transaction has ended.
      if (it.assigned! <= stored) {
        this.#hide(it);
        continue;
      }
      sequence = it.assigned ?? sequence + 1;
      if (it.sequence !== sequence) {
        this.#hide(it);
        it.sequence = sequence;
        this.show(it);
      } else if (!it.assigned) return;
    }
  }

  #hide(it: UnstoredWrite): void {
    if (it.shown) this.#lanes.remove(it.shown);
    if (this.at(it.sequence) === it) this.#bySequence.delete(it.sequence);
  }
}
