/**
 * Limits the strangers, which are the connections whose user is not known yet. Anybody can open them.
 *
 * A page is a stranger for at least a round trip, so a crowd that returns at once can take all places. Further requests
 * then wait in a line for their handshake, where they hold only a socket and their headers. The time in the line counts
 * as time as a stranger. So a silent socket stands in nobody's way for longer than `STRANGER_PATIENCE_MS` in all.
 */
import type { Socket } from 'node:net';
import type { Clock, TimerHandle } from '@odradek/ports';
import { STRANGERS_MAX, STRANGER_PATIENCE_MS, StrangerQueue } from '@odradek/transport/strangers';

/** A page sends only `hello` before it is welcome. A larger WebSocket message would wait in memory until it is whole. */
export const STRANGER_BYTES_MAX = 64 * 1024;
export const WAITING_MAX = 4 * STRANGERS_MAX;
/** A page that gets its place at the last moment has the other half of the time to sign in. */
export const WAIT_MS_MAX = STRANGER_PATIENCE_MS / 2;

const TOO_MANY = 'too many pages are signing in';

type Watched = Pick<Socket, 'on' | 'off' | 'destroy'>;

interface Waiter {
  readonly arrivedMs: number;
  /** Takes it out of the line, and has its request answered. */
  readonly leave: (refusal?: string) => void;
}

export class Strangers {
  readonly #clock: Clock;
  readonly #queue: StrangerQueue<Watched>;
  readonly #releases = new Map<Watched, () => void>();
  /** Those that have given way. The listener counts them until their sockets have closed. */
  #leaving = 0;
  /** Oldest first. */
  readonly #line = new Set<Waiter>();
  /** Only for sockets that have waited. */
  readonly #arrivalsMs = new WeakMap<Watched, number>();
  /** For the next moment at which the first in the line gets a place or is refused. */
  #timer: TimerHandle | undefined;
  #isAdvanceDue = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#queue = new StrangerQueue(clock, (socket) => {
      this.remove(socket);
      this.#leaving++;
      socket.on('close', () => this.#leaving--);
      socket.destroy();
    });
  }

  /** Whether another one may come. May end the oldest for that. `freePlaces` is what is left of `max.connections`. */
  makeRoom(freePlaces = Infinity): boolean {
    return this.#queue.makeRoom(freePlaces + this.#leaving);
  }

  /** Calls `proceed` when the socket may be added, or with a reason if it may not. */
  pace(socket: Watched, proceed: (refusal?: string) => void): void {
    if (this.#line.size === 0 && this.makeRoom()) return proceed();
    if (this.#line.size >= WAITING_MAX) return proceed(TOO_MANY);
    const leave = (refusal?: string): void => {
      this.#line.delete(waiter);
      socket.off('data', onData).off('close', onClose);
      proceed(refusal);
    };
    // A WebSocket client sends nothing before the handshake's answer. Such bytes would pile up in memory.
    const onData = (): void => leave(TOO_MANY);
    const onClose = (): void => leave('the connection has closed');
    const waiter: Waiter = { arrivedMs: this.#clock.monotonicMs(), leave };
    socket.on('data', onData).on('close', onClose);
    this.#arrivalsMs.set(socket, waiter.arrivedMs);
    this.#line.add(waiter);
    if (this.#timer === undefined) this.#advanceSoon();
  }

  add(socket: Watched): void {
    let bytes = 0;
    const count = ({ length }: Uint8Array): void => {
      if ((bytes += length) > STRANGER_BYTES_MAX) socket.destroy();
    };
    const release = (): void => {
      this.#queue.remove(socket);
      this.#releases.delete(socket);
      socket.off('data', count).off('close', release);
      if (this.#line.size > 0) this.#advanceSoon();
    };
    socket.on('data', count).on('close', release);
    this.#queue.add(socket, this.#arrivalsMs.get(socket));
    this.#releases.set(socket, release);
  }

  remove(socket: Watched): void {
    this.#releases.get(socket)?.();
  }

  /** Not at once, because a place becomes free in the middle of another page's sign-in. */
  #advanceSoon(): void {
    if (this.#isAdvanceDue) return;
    this.#isAdvanceDue = true;
    queueMicrotask(() => {
      this.#isAdvanceDue = false;
      this.#advance();
    });
  }

  /** Refuses those that have waited too long, and gives the free places to the next ones. */
  #advance(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const { arrivedMs, leave } of this.#line) {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs >= arrivedMs + WAIT_MS_MAX) leave(TOO_MANY);
      else if (this.makeRoom()) leave();
      else {
        const dueMs = Math.min(arrivedMs + WAIT_MS_MAX, this.#queue.patienceEndMs);
        this.#timer = this.#clock.setTimeout(() => this.#advance(), Math.ceil(dueMs - nowMs));
        return;
      }
    }
  }
}
