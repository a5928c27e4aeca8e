/**
 * What becomes of a write when the server has dealt with it. Its prediction ends then, although the answers that are not live
 * still have its rows as they were before.
 */
import { isWithin } from '../../../queries/selection.ts';
import { laneKeyOf, type CopiedRecord, type StoredWrite } from '../../storage/format.ts';
import type { Layer, Records } from '../../store/overlay.ts';
import type { RecordStore } from '../../store/record-store.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import { strippedWrites } from '../stripped-writes.ts';
import type { Answer } from './answer.ts';
import type { Span } from './coverage.ts';
import type { Floors } from './floors.ts';
import type { Merged, MergedRows } from './merged-rows.ts';
import { placeOf } from './proofs.ts';

export type RowVersion = Pick<CopiedRecord, 'key' | 'offset'>;

/** A write whose prediction the store has dropped, because the server has dealt with it. */
interface Left extends Pick<Layer, 'written' | 'write'> {
  /** It lies behind the first of these offsets, and not behind the second. */
  readonly between: Span;
}

interface Host {
  readonly floors: Floors;
  readonly merged: MergedRows;
  /** How far the tab has come. */
  marks(): Answer['marks'];
  /** The last offset that has arrived for the head, which a render may not have taken yet. */
  headOffset(): number;
}

export class AcceptedWrites {
  readonly #room: RoomContext;
  readonly #topic: AnyTopic;
  readonly #host: Host;
  /** The writes that the server has dealt with, while the tab has yet to hear whether it has accepted them. */
  #unsettled: Left[] = [];

  constructor(room: RoomContext, topic: AnyTopic, host: Host) {
    this.#room = room;
    this.#topic = topic;
    this.#host = host;
  }

  /** Whether `keep` has anything to do. */
  hasWork(store: RecordStore<unknown>): boolean {
    return this.#unsettled.length + this.#leaving(store).length > 0;
  }

  /** By key, the predictions of the writes whose outcomes have yet to arrive. A row that only a closed store has predicted is omitted. */
  predictions(): Map<string, Merged> {
    const predictions = new Map<string, Merged>();
    for (const { written, write, between } of this.#unsettled)
      for (const key of this.#keysOf({ written, write }))
        predictions.set(key, {
          row: written.get(key),
          rank: between[1],
          ownSequence: write.sequence,
        });
    return predictions;
  }

  clear(): void {
    this.#unsettled = [];
  }

  /**
   * The store is about to drop the predictions of some writes, which would undo them in the sources that are not live. Returns the
   * keys of those that were accepted, each with an offset in front of its write. `lastOffset` is that of the last render.
   */
  keep(
    store: RecordStore<unknown>,
    late: readonly Answer[],
    changed: Set<string>,
    lastOffset: number,
  ): RowVersion[] {
    const rows: Records = new Map();
    for (const { written, write } of this.#leaving(store)) {
      this.#unsettled.push({
        written,
        write,
        between: [lastOffset, this.#host.marks().lastOffset],
      });
      for (const key of this.#keysOf({ written, write })) changed.add(key);
      for (const [key, row] of written) {
        const before = rows.has(key) ? rows.get(key) : store.confirmed(key);
        rows.set(key, row);
        for (const answer of late) {
          const { selection } = answer.known;
          const isIn = (it: typeof row): number =>
            +isWithin(selection.ranges, placeOf(this.#topic, selection, it));
          if (selection.limit === 0 && answer.marks.ownSequence < write.sequence)
            answer.addToCount(isIn(row) - isIn(before), { confirmed: before, record: row });
        }
      }
    }
    const replaced: RowVersion[] = [];
    this.#unsettled = this.#unsettled.filter(({ written, write, between }) => {
      const present = this.#inOutbox(write);
      if (present && !present.outcome) return true;
      const { sequence, outcome } = present ?? write;
      const rank = outcome?.state === 'sent' ? outcome.offset : between[1];
      const keys = this.#keysOf({ written, write });
      // A mutation has the offset of its last record.
      const inFront = outcome?.state === 'sent' ? rank - keys.length : -1;
      const offset = Math.min(Math.max(between[0], inFront), rank - 1);
      for (const key of keys) {
        const row = written.get(key);
        changed.add(key);
        if (this.#room.mirror.refused.has(sequence) || this.#host.floors.isAbove(key, rank))
          continue;
        replaced.push({ key, offset });
        this.#host.floors.outdate(key, offset, rank - 1);
        // It is a new record, so that its readers render when it is no longer in doubt.
        if (written.has(key))
          this.#host.merged.accept(key, { row: row && { ...row }, rank, ownSequence: sequence });
      }
      return false;
    });
    return replaced;
  }

  /** The rows that stripped writes have replaced must not show again, unless a live answer has them. Returns their keys. */
  outdateUnderStripped(store: RecordStore<unknown>): string[] {
    const keys: string[] = [];
    for (const [layer, offset] of strippedWrites(store, this.#room.mirror)) {
      if (this.#ifConfirmed(layer.write)) continue;
      for (const key of layer.written.keys()) {
        const row = store.confirmed(key);
        if (!row || row.offset >= offset) continue;
        this.#host.floors.outdate(key, row.offset, this.#host.marks().lastOffset + 0.5);
        keys.push(key);
      }
    }
    return keys;
  }

  /** The writes whose predictions this render drops. The server takes writes in their order, so these are the first. */
  #leaving({ layers }: RecordStore<unknown>): Pick<Layer, 'written' | 'write'>[] {
    const leaving: Pick<Layer, 'written' | 'write'>[] = [];
    for (let layer, after = -Infinity; (layer = layers.scan({ after }, 1)[0]);) {
      after = layer.write.sequence;
      if (this.#room.mirror.refused.has(after)) continue;
      const write = this.#ifConfirmed(layer.write);
      if (write) leaving.push({ written: layer.written, write });
      // A cancelled write has left the outbox, and later ones can pass it.
      else if (this.#inOutbox(layer.write)) break;
    }
    return leaving;
  }

  /** As in `Sources`. Only a source that is ahead of the live answers can contain a write that is still predicted. */
  pendingUpTo({ layers }: RecordStore<unknown>, sequence: number): Map<string, number> {
    const pending = new Map<string, number>();
    const range = { after: this.#host.marks().ownSequence, before: sequence + 1, isReversed: true };
    for (const { write, written } of sequence > range.after ? layers.scan(range) : [])
      if (!this.#ifConfirmed(write))
        for (const key of written.keys()) pending.set(key, write.sequence);
    return pending;
  }

  /** A call that has no prediction now may have had one before. */
  #keysOf({ written, write }: Pick<Layer, 'written' | 'write'>): readonly string[] {
    if (write.key !== null) return [write.key];
    return written.size > 0
      ? [...written.keys()]
      : (this.#host.floors.predicted.get(write.sequence) ?? []);
  }

  #inOutbox(write: StoredWrite): StoredWrite | undefined {
    return this.#room.mirror.lanes.all.get(laneKeyOf(write))?.get(write.sequence);
  }

  /** Returns the write as the outbox has it now, if the tab takes it for confirmed. */
  #ifConfirmed(known: StoredWrite): StoredWrite | undefined {
    const present = this.#inOutbox(known);
    const { sequence, outcome } = present ?? known;
    // The outbox lets go of a write when the head has it, although the head may still wait here for other answers.
    const offset = Math.max(this.#host.marks().lastOffset, present ? -1 : this.#host.headOffset());
    const isConfirmed =
      sequence <= this.#host.marks().ownSequence ||
      (outcome?.state === 'sent' && outcome.offset <= offset);
    return isConfirmed ? (present ?? known) : undefined;
  }
}
