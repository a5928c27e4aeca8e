/**
 * Joins an actor's stored record with this browser's events that it lacks. The two come from different topics, so either
 * can be ahead.
 */
import { utf8Decode } from '@odradek/protocol/utf8';
import type { RoomMessage, RowsSnapshot, TimelineSnapshot } from '@odradek/rooms/client';
import { REMOVED_HEADER } from '@odradek/rooms/records/actors';
import type { AnyEventObject } from 'xstate';
import { STATE_KEY, type StoredActor } from '../records/stored-actor.ts';
import { NOT_READY, type View } from './link.ts';

type Sent = RoomMessage<AnyEventObject>;

export class RoomView {
  view: View = NOT_READY;
  /** The view's record, with its tags. */
  stored: StoredActor | undefined;
  /** No event up to here waits for a step. It outlasts the actor's removal. */
  takenOffset = -1;
  #waiting = '';

  /** Whether the timeline may begin after some of the events that wait. */
  lacksEvents({ messages, hasOlder }: TimelineSnapshot<AnyEventObject>): boolean {
    const isWaiting = (it: Sent): boolean => isOwn(it) && it.offset > this.takenOffset;
    return hasOlder && messages.some(isWaiting) && messages[0]!.offset > this.takenOffset;
  }

  update(rows: RowsSnapshot<StoredActor>, events: TimelineSnapshot<AnyEventObject>): void {
    const { messages } = events;
    const error = rows.error ?? events.error;
    const lastOffset = messages.findLast(({ isPending }) => !isPending)?.offset ?? -1;
    // A new subscriber finds the stores empty for a moment.
    if (this.stored !== undefined && !events.isReady && lastOffset < 0) return;
    const isReady = rows.isReady && events.isReady;
    const row = rows.rows.get(STATE_KEY)?.value;
    // The row may contain an event whose offset is not known yet, and which would then be applied twice.
    const isAhead =
      row !== undefined &&
      row.offset > Math.max(lastOffset, this.takenOffset) &&
      messages.some(({ isPending }) => isPending) &&
      (this.view.isReady || !isReady);
    const before = this.stored;
    if (!isAhead && (row !== undefined || rows.isReady)) this.stored = row;
    const { stored } = this;
    this.takenOffset = stored?.offset ?? Math.max(this.takenOffset, ...messages.map(removedOffset));
    const isKnown = isReady || stored !== undefined;
    const waiting = messages.filter(
      (it) => it.isPending || (isKnown && isOwn(it) && it.offset > this.takenOffset),
    );
    const names = waiting.map(({ id, author }) => `${id} ${author}`).join();
    const { view } = this;
    const record = stored === before ? view.record : stored && JSON.stringify(stored);
    const isSame = record === view.record && names === this.#waiting;
    if (isSame && isReady === view.isReady && error === view.error) return;
    this.#waiting = names;
    const pending = waiting.map(({ value, author }) => ({ ...value, sender: author ?? undefined }));
    this.view = { isReady, record, pending, error };
  }
}

/** The id of everybody else's event is `OFFSET@TIME`. */
const isOwn = ({ id }: Sent): boolean => !id.includes('@');

function removedOffset({ headers }: Sent): number {
  const note = headers.find(({ key }) => key === REMOVED_HEADER)?.value;
  return note ? Number(utf8Decode(note)) : -1;
}
