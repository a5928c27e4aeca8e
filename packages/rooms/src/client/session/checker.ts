import type { Clock } from '@odradek/ports';
import { Timer } from '../timer.ts';
import type { ServerLink } from './server-link.ts';
import type { Shelf } from './shelf.ts';

/** The joined rooms come first. */
const FIRST_MS = 1_000;
const PAUSE_MS = 100;
const RETRY_MS = 30_000;

/** After each connect, asks the server whether the copies that nobody uses may be kept, one after the other. */
export class Checker {
  readonly #server: ServerLink;
  readonly #shelf: Shelf;
  readonly #onGone: (room: string, topic?: string) => void;
  readonly #timer: Timer;
  /** What an interrupted round has left comes first in the next one. */
  readonly #due = new Set<string>();

  constructor(
    clock: Clock,
    server: ServerLink,
    shelf: Shelf,
    onGone: (room: string, topic?: string) => void,
  ) {
    this.#server = server;
    this.#shelf = shelf;
    this.#onGone = onGone;
    this.#timer = new Timer(clock);
  }

  start(): void {
    for (const key of this.#shelf.spare) this.#due.add(key);
    if (this.#due.size > 0) this.#timer.set(FIRST_MS, () => this.#next());
  }

  stop(): void {
    this.#timer.clear();
  }

  #next(): void {
    for (const key of this.#due) {
      const head = this.#shelf.heads.get(key);
      if (head?.position === undefined || !this.#shelf.spare.has(key)) {
        this.#due.delete(key);
        continue;
      }
      const { room, topic, position: after } = head;
      return void this.#server.request({ type: 'check', room, topic, after }, (answer) => {
        this.#due.delete(key);
        const isLater = answer.type === 'failed' && answer.errorName === 'Unavailable';
        if (isLater) this.#due.add(key);
        const isUnchanged = this.#shelf.spare.has(key) && this.#shelf.heads.get(key) === head;
        if (answer.type === 'checked' && answer.verdict !== 'valid' && isUnchanged) {
          if (answer.verdict === 'denied') this.#shelf.dropSpareOf(room);
          else this.#shelf.drop(key);
          this.#onGone(room, answer.verdict === 'denied' ? undefined : topic);
        }
        const pauseMs = isLater ? Math.max(FIRST_MS, RETRY_MS / this.#due.size) : PAUSE_MS;
        if (this.#due.size > 0) this.#timer.set(pauseMs, () => this.#next());
      });
    }
  }
}
