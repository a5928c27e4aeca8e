/** Reduces the events that a room has in a topic. A confirmed event is reduced once, a pending one after each change. */
import type { ReplayChange, RoomMessage } from '@odradek/rooms/client';
import type { RefusedChange } from '../refused-change.ts';
import type { RoomEvent } from '../view.ts';
import { replayTable } from './replay-table.ts';
import { RoomTopic } from './room-topic.ts';
import type { Decoded, RoomTopicEvents, RoomTopicOptions } from './room-topic.ts';

export interface RoomViewEvents<State> extends RoomTopicEvents {
  reduce(state: State, event: RoomEvent<unknown>): State;
  changed(state: State): void;
  refused(change: RefusedChange): void;
}

type RawMessage = RoomMessage<Decoded | null>;

export function reduceRoom<State>(
  options: RoomTopicOptions & { readonly initial: State },
  events: RoomViewEvents<State>,
): { close(): void } {
  const source = new RoomTopic(options, events);
  const after = (state: State, message: RawMessage): State => {
    const event = source.eventOf(message);
    return event === undefined ? state : events.reduce(state, event);
  };
  let confirmed = options.initial;
  let shown: readonly RawMessage[] = [];
  const take = (change: ReplayChange<Decoded | null>): void => {
    const { isFirst, added, pending } = change;
    confirmed = added.reduce(after, isFirst ? options.initial : confirmed);
    if (isFirst || added.length > 0 || pending !== shown)
      events.changed(pending.reduce(after, confirmed));
    shown = pending;
    source.tell(change);
  };
  const { room, raw } = source;
  const isTable = raw.name.includes('/');
  const unsubscribe = isTable ? replayTable(room.rows(raw), take) : room.replay(raw, take);
  source.onRefused(
    async ({ record, value: plain }) => {
      const decoded = await source.decodeWritten(record);
      return decoded !== undefined && 'value' in decoded ? decoded.value : plain;
    },
    (change) => events.refused(change),
  );
  return {
    close(): void {
      unsubscribe();
      source.close();
    },
  };
}
