/** The room that the app's server code gets. Its errors lead to the call that has failed (call-errors.ts). */
import type { CallTracer } from './call-errors.ts';
import { ROOM_METHODS, placeOfCall } from './room-calls.ts';
import { TrustedRoom } from './server-room.ts';

export class TracedRoom extends TrustedRoom {
  readonly #tracer: CallTracer;

  constructor(tracer: CallTracer, ...parts: ConstructorParameters<typeof TrustedRoom>) {
    super(...parts);
    this.#tracer = tracer;
  }

  static {
    for (const method of ROOM_METHODS) {
      const untraced = TrustedRoom.prototype[method];
      function traced(this: TracedRoom, ...args: unknown[]): Promise<unknown> {
        const place = placeOfCall(method, this.name, args);
        return this.#tracer.run(place, () => Reflect.apply(untraced, this, args));
      }
      Object.defineProperty(traced, 'name', { value: method });
      Object.defineProperty(this.prototype, method, {
        value: traced,
        writable: true,
        configurable: true,
      });
    }
  }
}
