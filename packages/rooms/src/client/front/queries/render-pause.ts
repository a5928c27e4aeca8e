/**
 * A render looks at every open answer, and answers arrive one by one. So where there are many, what arrives shortly after a
 * render waits for the rest of a pause, and shares the next render.
 */
import type { Clock } from '@odradek/ports';
import { Timer } from '../../timer.ts';

/** With fewer answers there is no pause. */
const ANSWERS_MIN = 64;
/** The pause has a millisecond for so many. */
const ANSWERS_PER_MS = 20;

export class RenderPause {
  readonly #timer: Timer;
  readonly #render: () => void;
  #hasNews = false;

  constructor(clock: Clock, render: () => void) {
    this.#timer = new Timer(clock);
    this.#render = render;
  }

  request(): void {
    this.#hasNews = this.#timer.isSet;
    if (!this.#hasNews) this.#render();
  }

  /** Follows a render. */
  begin(answers: number): void {
    if (answers >= ANSWERS_MIN && !this.#timer.isSet)
      this.#timer.set(Math.ceil(answers / ANSWERS_PER_MS), () => this.#hasNews && this.request());
  }
}
