import type { MaybePromise } from '@odradek/client/maybe-promise';
import { whenKnown } from '@odradek/client/maybe-promise';
import { editedBy, targetOf } from '../../records/changes.ts';
import type { RoomMessage } from '../api.ts';
import type { CopyChange, CopyUpdate, Want } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import type { Below, Layer, Records } from '../store/overlay.ts';
import { idOf } from './messages.ts';
import { seenLiveAtOf, type Marks } from './shown-offsets.ts';
import { NO_MARKS, View } from './view.ts';

/** Above all offsets. */
const PENDING_PLACE = 2 ** 52;

/** A view of events, in the order of the log, with the pending ones behind. */
export abstract class EventView<V, Snapshot> extends View<V, Snapshot> {
  run({ write }: Layer, below: Below): Records {
    const record = this.pendingRecord(write);
    const id = targetOf(record)?.split(' ')[1];
    if (id === undefined)
      return new Map([[idOf(this.room.mirror.writer!, write.sequence), record]]);
    const event = below.get(id);
    return new Map(event && [[id, record.value ? editedBy(event, record) : undefined]]);
  }

  isSameInput(one: CopiedRecord | undefined, other: CopiedRecord | undefined): boolean {
    return one === other;
  }

  placeOf({ offset, sequence }: CopiedRecord): number {
    return offset < 0 ? PENDING_PLACE + sequence! : offset;
  }

  override decode(id: string, record: CopiedRecord): MaybePromise<RoomMessage<V> | undefined> {
    const { unstored } = this.room.mirror;
    const write = record.offset < 0 && unstored.at(record.sequence!);
    return whenKnown(super.decode(id, record), (message) => {
      if (message && write) unstored.ofMessages.set(message, write);
      return message;
    });
  }

  override update(update: CopyUpdate): void {
    if (update.change) this.#noteSeen(update.change);
    super.update(update);
  }

  /** The session withholds a copy that is behind what any view of these events has shown in this tab. */
  protected wantOf(count: number, keep: number): Want<'events'> {
    const { lastOffset } = this.marks;
    const seen = this.room.shownOffsets.eventsOf(this.lane);
    return {
      kind: 'events',
      ...this.lane,
      count,
      keep,
      seenOffset: Math.max(lastOffset, seen?.seenOffset ?? -1),
      seenLiveAt: seen?.seenLiveAt,
      restoredAt: seen?.restoredAt,
      isBlank: lastOffset < 0,
    };
  }

  /** The outbox may still have a write whose event the tab has shown, and has then seen edited or removed. */
  protected override confirmedMarks(): Marks {
    return (this.marks === NO_MARKS && this.room.shownOffsets.eventsOf(this.lane)) || this.marks;
  }

  #noteSeen(change: CopyChange): void {
    const { lastOffset, writer, ownSequence } = change;
    const { shownOffsets } = this.room;
    const before = shownOffsets.eventsOf(this.lane) ?? { ...NO_MARKS, seenOffset: -1 };
    // Only a session can lower the floor, as it does after a restore. Preloaded events may be old, or are being taken back.
    const isPreloaded = !this.wanted || (this.seed && lastOffset < 0);
    if (isPreloaded && lastOffset <= before.seenOffset) return;
    const restoredAt = change.restoredAt ?? before.restoredAt;
    // The events have gone with their room, which is later than all of them.
    const isEmptied = lastOffset < 0 && restoredAt === before.restoredAt;
    const emptiedOffset = before.seenOffset + (before.lastOffset < 0 ? 0 : 1);
    const seenOffset = isEmptied ? emptiedOffset : lastOffset;
    const seen = { seenOffset, seenLiveAt: seenLiveAtOf(change), restoredAt };
    shownOffsets.setEvents(this.lane, { lastOffset, writer, ownSequence, ...seen });
  }
}
