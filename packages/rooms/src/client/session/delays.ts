import type { Delay, ToFront } from '../link.ts';

const ROOMS_MAX = 1_000;

/** Why the writes of rooms wait on the present connection. */
export class Delays {
  readonly #byRoom = new Map<string, Delay>();
  readonly #tell: (message: ToFront) => void;

  constructor(tell: (message: ToFront) => void) {
    this.#tell = tell;
  }

  all(): ToFront {
    return { type: 'delays', delays: [...this.#byRoom.values()] };
  }

  get(room: string): Delay | undefined {
    return this.#byRoom.get(room);
  }

  set({ room, sequence, errorName, reason }: Delay): void {
    if (this.#byRoom.size >= ROOMS_MAX && !this.#byRoom.has(room)) return;
    this.#byRoom.set(room, { room, sequence, errorName, reason });
    this.#tell(this.all());
  }

  /** Ends the delay of a write, or without `sequence` that of the room. */
  end(room: string, sequence?: number): void {
    const delayed = this.#byRoom.get(room)?.sequence ?? sequence;
    if (delayed === sequence && this.#byRoom.delete(room)) this.#tell(this.all());
  }

  clear(): void {
    if (this.#byRoom.size === 0) return;
    this.#byRoom.clear();
    this.#tell(this.all());
  }
}
