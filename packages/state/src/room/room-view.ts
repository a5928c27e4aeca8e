/** Reduces the events that a room has in a topic. A confirmed event is reduced once, a pending one after each change. */
import type { RoomMessage } from '@odradek/rooms/client';
import type { RefusedChange } from '../refused-change.ts';
import type { RoomEvent } from '../view.ts';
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
  const timeline = source.room.timeline(source.raw, { last: Infinity });
  const after = (state: State, message: RawMessage): State => {
    const event = source.eventOf(message);
    return event === undefined ? state : events.reduce(state, event);
  };
  /** The state after the first `count` messages of `shown`, which are confirmed. */
  let confirmed = options.initial;
  let count = 0;
  let shown: readonly RawMessage[] = [];
  const update = (): void => {
    const snapshot = timeline.getSnapshot();
    const { messages } = snapshot;
    if (messages !== shown) {
      const isContinued = messages[0] === shown[0] && messages[count - 1] === shown[count - 1];
      if (!isContinued) [confirmed, count] = [options.initial, 0];
      shown = messages;
      while (messages[count]?.isPending === false) confirmed = after(confirmed, messages[count++]!);
      events.changed(messages.slice(count).reduce(after, confirmed));
    }
    source.tell(snapshot);
  };
  const unsubscribe = timeline.subscribe(update);
  source.onRefused(
    async ({ record: { value }, value: plain }) => {
      const decoded = value && (await source.decode(value));
      return decoded !== null && 'value' in decoded ? decoded.value : plain;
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
