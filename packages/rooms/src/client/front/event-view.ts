import type { MaybePromise } from '@odradek/client/maybe-promise';
import { whenKnown } from '@odradek/client/maybe-promise';
import { editedBy, targetOf } from '../../records/changes.ts';
import type { RoomMessage } from '../api.ts';
import type { CopiedRecord } from '../storage/format.ts';
import type { Below, Layer, Records } from '../store/overlay.ts';
import { idOf } from './messages.ts';
import { View } from './view.ts';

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
}
