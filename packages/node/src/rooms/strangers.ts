/** Limits the connections whose user is not known yet. Anybody can open them. */
import type { Socket } from 'node:net';
import type { Clock } from '@odradek/ports';

export const STRANGERS_MAX = 2_048;
/** A page sends only `hello` before it is welcome. A larger WebSocket message would wait in memory until it is whole. */
export const STRANGER_BYTES_MAX = 64 * 1024;
/** After this time a stranger has to give way to a new one, so idle sockets cannot lock users out. */
export const STRANGER_PATIENCE_MS = 2_000;

type Watched = Pick<Socket, 'on' | 'off' | 'destroy'>;

export class Strangers {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Oldest first. */
  readonly #waiting = new Map<
    Watched,
    { readonly sinceMs: number; readonly release: () => void }
  >();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Whether another one may come. May end the oldest for that. */
  makeRoom(): boolean {
    for (const [socket, { sinceMs }] of this.#waiting) {
      if (this.#waiting.size < STRANGERS_MAX) break;
      if (this.#clock.monotonicMs() - sinceMs < STRANGER_PATIENCE_MS) return false;
      this.remove(socket);
      socket.destroy();
    }
    return true;
  }

  add(socket: Watched): void {
    let bytes = 0;
    const count = ({ length }: Uint8Array): void => {
      if ((bytes += length) > STRANGER_BYTES_MAX) socket.destroy();
    };
    const release = (): void => {
      this.#waiting.delete(socket);
      socket.off('data', count).off('close', release);
    };
    socket.on('data', count).on('close', release);
    this.#waiting.set(socket, { sinceMs: this.#clock.monotonicMs(), release });
  }

  remove(socket: Watched): void {
    this.#waiting.get(socket)?.release();
  }
}
