/**
 * Prints progress messages on stderr for work that takes longer than a second. A terminal shows one line that is
 * updated in place. If stderr is not a terminal, a new line is printed every five seconds.
 */
import { control } from './terminal.ts';
import type { World } from '../host/world.ts';

const FIRST_AFTER_MS = 1000;
const TERMINAL_EVERY_MS = 100;
const LINES_EVERY_MS = 5000;
const CLEAR_LINE = '\r\u001b[2K';

export class Progress {
  readonly #world: World;
  readonly #startedMs: number;
  #nextMs: number;
  #isShown = false;

  constructor(world: World) {
    this.#world = world;
    this.#startedMs = world.monotonicMs();
    this.#nextMs = this.#startedMs + FIRST_AFTER_MS;
  }

  get elapsedMs(): number {
    return this.#world.monotonicMs() - this.#startedMs;
  }

  /**
   * Writes a message if one is due, and calls `text` only then. There is no timer, because a timer could keep the
   * process running. So messages appear only when the caller reports progress.
   */
  update(text: () => string): void {
    const nowMs = this.#world.monotonicMs();
    if (nowMs < this.#nextMs) return;
    const { stderr } = this.#world;
    this.#nextMs = nowMs + (stderr.isTerminal ? TERMINAL_EVERY_MS : LINES_EVERY_MS);
    const line = text();
    // A closed stderr must not stop the work.
    if (stderr.isTerminal)
      stderr
        .write(`${control(CLEAR_LINE)}${line.slice(0, (stderr.columns ?? 80) - 1)}`)
        .catch(() => {});
    else stderr.write(`${line}\n`).catch(() => {});
    this.#isShown = stderr.isTerminal;
  }

  /** Removes the line from the terminal. */
  async end(): Promise<void> {
    if (!this.#isShown) return;
    this.#isShown = false;
    await this.#world.stderr.write(control(CLEAR_LINE)).catch(() => {});
  }
}
