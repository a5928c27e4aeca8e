/** The records of a room as the events of a machine. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { FollowOptions, Readable, Room, RoomMessage } from '@odradek/rooms/client';
import type { AnyEventObject, PromiseActorLogic } from 'xstate';
import { FOLLOW_OPTIONS } from '@odradek/rooms/client/option-tables';
import { feed } from './feed.ts';

/** The options of `fromRoom`. */
export interface FromRoomOptions<V> extends Omit<FollowOptions, 'signal'> {
  /** Makes the event, or skips the record with undefined. By default it is the message, with the topic's name as `type`. */
  readonly event?: (message: RoomMessage<V>) => AnyEventObject | undefined;
}

const fromRoomOptions = (): OptionTable<FromRoomOptions<unknown>> => ({
  ...FOLLOW_OPTIONS,
  event: 'function',
});

/** The input of `fromRoom`. Its options replace those of the logic. */
export interface FromRoomInput extends FollowOptions {
  readonly room: Pick<Room, 'follow'>;
}

/**
 * Returns actor logic to `invoke`, which sends a topic's records in a room to the machine as events, each once and in
 * order. A record waits until the machine can take its event.
 *
 * A failure reaches `onError`, and so does an event that no state takes. `onDone` means that the room was left, that its
 * client is closed, or that `signal` is aborted. A durable actor cannot invoke it.
 *
 * @param from - a result of `topic()`, or the name of a topic with JSON values
 */
export function fromRoom<V>(
  from: Readable<V>,
  options: FromRoomOptions<V> = {},
): PromiseActorLogic<void, FromRoomInput> {
  checkOptions('fromRoom', options, fromRoomOptions());
  const type = typeof from === 'string' ? from : from.name;
  const { event = (message) => ({ ...message, type }), ...defaults } = options;
  const name = `fromRoom(${type})`;
  return feed<FromRoomInput>(name, async (input, signal, offer) => {
    if (typeof input?.room?.follow !== 'function')
      throw new TypeError(`${name} needs a client's room: invoke it with the input \`{ room }\``);
    const { room, ...following } = { ...defaults, ...input };
    for await (const message of room.follow(from, { ...following, signal }))
      if (!(await offer(event(message), signal))) break;
  });
}
