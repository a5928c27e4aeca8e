import { decodeRecords } from '../../wire/records.ts';
import { Timer } from '../timer.ts';
import type { Context } from './part.ts';

type ReviewerContext = Pick<Context, 'clock' | 'server' | 'outbox'>;

/** The changes of this time need one question. */
const SOON_MS = 3_000;
const PAUSE_MS = 100;
const RETRY_MS = 30_000;

/** Asks the server which kept writes have text that was removed, edited or erased, one lane after the other. */
export class Reviewer {
  readonly #context: ReviewerContext;
  readonly #isVerified: (room: string) => boolean;
  readonly #timer: Timer;
  /** By `laneKeyOf`. */
  readonly #due = new Set<string>();
  /** Set from a question until its answer is stored. */
  #asking: object | undefined;

  constructor(context: ReviewerContext, isVerified: (room: string) => boolean) {
    this.#context = context;
    this.#isVerified = isVerified;
    this.#timer = new Timer(context.clock);
  }

  start(): void {
    for (const key of this.#context.outbox.lanes.keys()) this.request(key);
  }

  stop(): void {
    this.#asking = undefined;
    this.#timer.clear();
  }

  request(key: string): void {
    if (!this.#context.server.welcome?.reviews) return;
    this.#due.add(key);
    if (!this.#asking && !this.#timer.isSet) this.#after(SOON_MS);
  }

  #after(delayMs: number): void {
    this.#asking = undefined;
    if (this.#due.size > 0) this.#timer.set(delayMs, () => this.#next());
  }

  #next(): void {
    const { server, outbox } = this.#context;
    for (const key of this.#due) {
      const lane = outbox.lanes.get(key);
      // The offsets of lost writes belong to other records.
      if (lane && !this.#isVerified(lane.room)) continue;
      this.#due.delete(key);
      if (lane === undefined) continue;
      const { room, topic, oldest, dropped = oldest, reviewed: after } = lane;
      const asking = (this.#asking = server.request(
        { type: 'review', room, topic, from: dropped[1], after },
        async (answer, body) => {
          const isLater = answer.type === 'failed' && answer.errorName === 'Unavailable';
          const isAnswer = answer.type === 'reviewed';
          if (isAnswer) await outbox.review(lane, { ...answer, edited: decodeRecords(body) });
          const pauseMs = isLater ? RETRY_MS : this.#due.has(key) ? SOON_MS : PAUSE_MS;
          if (isLater || (isAnswer && answer.hasMore)) this.#due.add(key);
          if (asking === this.#asking) this.#after(pauseMs);
        },
      ));
      return;
    }
    this.#after(SOON_MS);
  }
}
