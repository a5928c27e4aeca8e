import { Timer } from '../timer.ts';
import type { Context } from './part.ts';

type CheckerContext = Pick<Context, 'clock' | 'server' | 'cache' | 'outbox'>;

/** The joined rooms come first. */
const FIRST_MS = 1_000;
const PAUSE_MS = 100;
const RETRY_MS = 30_000;

/** After each connect, asks the server whether the copies that nobody uses may be kept, one after the other. */
export class Checker {
  readonly #context: CheckerContext;
  readonly #timer: Timer;
  /** What an interrupted round has left comes first in the next one. */
  readonly #due = new Set<string>();

  constructor(context: CheckerContext) {
    this.#context = context;
    this.#timer = new Timer(context.clock);
  }

  start(): void {
    for (const key of this.#context.cache.spare) this.#due.add(key);
    if (this.#due.size > 0) this.#timer.set(FIRST_MS, () => this.#next());
  }

  stop(): void {
    this.#timer.clear();
  }

  #next(): void {
    const { server, cache, outbox } = this.#context;
    for (const key of this.#due) {
      const head = cache.heads.get(key);
      if (head?.position === undefined || !cache.spare.has(key)) {
        this.#due.delete(key);
        continue;
      }
      const { room, topic, position: after } = head;
      return void server.request({ type: 'check', room, topic, after }, (answer) => {
        this.#due.delete(key);
        const isLater = answer.type === 'failed' && answer.errorName === 'Unavailable';
        if (isLater) this.#due.add(key);
        const isUnchanged = cache.spare.has(key) && cache.heads.get(key) === head;
        if (answer.type === 'checked' && answer.verdict !== 'valid' && isUnchanged) {
          const isDenied = answer.verdict === 'denied';
          if (isDenied) cache.dropSpareOf(room);
          else cache.drop(key);
          outbox.strip((write) => write.room === room && (isDenied || write.topic === topic));
        }
        const pauseMs = isLater ? Math.max(FIRST_MS, RETRY_MS / this.#due.size) : PAUSE_MS;
        if (this.#due.size > 0) this.#timer.set(pauseMs, () => this.#next());
      });
    }
  }
}
