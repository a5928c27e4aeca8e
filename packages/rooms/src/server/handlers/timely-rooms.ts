/** Keeps a call that has run out of time from using rooms, where it would undo the work of the calls after it. */
import type { HandlerContext } from '../../app/handler-api.ts';

type Rooms = HandlerContext['room'];

/** Each method of the resulting rooms throws once `isLate` holds. */
export function timelyRooms(rooms: Rooms, isLate: () => boolean): Rooms {
  return (name) =>
    new Proxy(rooms(name), {
      get(room, property): unknown {
        const member: unknown = Reflect.get(room, property);
        if (typeof member !== 'function') return member;
        return (...values: unknown[]): unknown => {
          if (isLate()) throw new Error('this call of the handler has exceeded its `timeoutMs`');
          return Reflect.apply(member, room, values);
        };
      },
    });
}
