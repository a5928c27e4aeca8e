/** Knows since when a reconciliation has been due. The changes that it brings have no note that could tell their age. */
import type { Clock } from '@odradek/ports';

/** For each topic. A further request counts as being as old as the last of these. */
const REQUESTS_MAX = 100;

interface Requested {
  goal: number;
  readonly seenMs: number;
}

export class DueTimes {
  readonly #clock: Clock;
  /** The goals that each topic has not reached, the oldest first. */
  readonly #requests = new Map<string, Requested[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The age of the oldest request that is not fulfilled, or 0. */
  get lagSeconds(): number {
    const nowMs = this.#clock.monotonicMs();
    const times = Array.from(this.#requests.values(), ([oldest]) => oldest?.seenMs ?? nowMs);
    return (nowMs - Math.min(nowMs, ...times)) / 1000;
  }

  update(cursors: readonly { topic: string; generation: number; goal: number }[]): void {
    for (const { topic, generation, goal } of cursors) {
      if (generation >= goal) {
        this.#requests.delete(topic);
        continue;
      }
      const open = (this.#requests.get(topic) ?? []).filter((it) => it.goal > generation);
      const last = open.at(-1);
      if (last === undefined || (last.goal < goal && open.length < REQUESTS_MAX))
        open.push({ goal, seenMs: this.#clock.monotonicMs() });
      else last.goal = goal;
      this.#requests.set(topic, open);
    }
  }
}
