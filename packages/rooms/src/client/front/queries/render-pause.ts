/**
 * A render looks at every open answer, and answers arrive one by one. So where there are many, what arrives shortly after a
 * render waits for the rest of a pause, and shares the next render.
 */
import type { Clock } from '@odradek/ports';
import { Timer } from '../../timer.ts';

/** With fewer answers there is no pause. */
const ANSWERS_MIN = 64;
/** The pause lasts at least a millisecond for every so many answers. */
const ANSWERS_PER_MS = 20;
/** It also lasts at least so many times as long as the render before it. */
const RENDER_TIMES = 4;
const PAUSE_MAX_MS = 200;

export class RenderPause {
  readonly #clock: Clock;
  readonly #timer: Timer;
  readonly #render: () => void;
  #hasNews = false;

  constructor(clock: Clock, render: () => void) {
    this.#clock = clock;
    this.#timer = new Timer(clock);
    this.#render = render;
  }

  request(): void {
    this.#hasNews = this.#timer.isSet;
    if (!this.#hasNews) this.#render();
  }

  /** Runs the part of a render that costs by the number of the answers, and begins the pause. */
  after(answers: number, work: () => void): void {
    if (answers < ANSWERS_MIN || this.#timer.isSet) return work();
    const startMs = this.#clock.monotonicMs();
    work();
    const tookMs = this.#clock.monotonicMs() - startMs;
    const pauseMs = Math.max(answers / ANSWERS_PER_MS, RENDER_TIMES * tookMs);
    this.#timer.set(
      Math.min(Math.ceil(pauseMs), PAUSE_MAX_MS),
      () => this.#hasNews && this.request(),
    );
  }
}
