/**
 * Lists the mirrors that must be deleted and copied again. If the new copy of a topic fails as well before it is up to
 * date, the next attempt waits longer. So a faulty source cannot make a device download a topic all the time.
 */
import { backoffMs, type Backoff, type Clock } from '@odradek/ports';
import type { MirrorNotice } from './snapshot.ts';

const PAUSES: Backoff = { firstMs: 1_000, maxMs: 300_000 };

interface Restart {
  /** The id of the mirror that must be replaced, or that was. */
  readonly topicId: string;
  readonly notice: MirrorNotice;
  readonly notBeforeMs: number;
  /** How many restarts of the topic have come before this one. */
  readonly earlier: number;
}

export class Restarts {
  readonly #clock: Clock;
  /** By topic name. */
  readonly #restarts = new Map<string, Restart>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(topic: string, topicId: string): boolean {
    return this.#restarts.get(topic)?.topicId === topicId;
  }

  add(topicId: string, notice: MirrorNotice): void {
    const last = this.#restarts.get(notice.topic);
    const pauseMs = last === undefined ? 0 : backoffMs(PAUSES, last.earlier);
    this.#restarts.set(notice.topic, {
      topicId,
      notice,
      notBeforeMs: this.#clock.monotonicMs() + pauseMs,
      earlier: last === undefined ? 0 : last.earlier + 1,
    });
  }

  /** The notice for a mirror that must be replaced now. */
  due(topic: string, topicId: string): MirrorNotice | undefined {
    const restart = this.#restarts.get(topic);
    return restart?.topicId === topicId && restart.notBeforeMs <= this.#clock.monotonicMs()
      ? restart.notice
      : undefined;
  }

  /** Forgets the restarts of the topics that are up to date, or gone. */
  prune(isSettled: (topic: string) => boolean): void {
    for (const topic of this.#restarts.keys()) if (isSettled(topic)) this.#restarts.delete(topic);
  }
}
