/** The time of the source cluster. It decides which records are too old, because a device's clock may be wrong. */
import type { Clock } from '@odradek/ports';
import type { MirrorSource } from './mirror-source.ts';

export class SourceTime {
  readonly #source: MirrorSource;
  readonly #clock: Clock;
  #read: (() => number) | undefined;
  #asking: Promise<number> | undefined;

  constructor(source: MirrorSource, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
  }

  /** Undefined until the source has answered. It may be behind, because the monotonic clock can stop during sleep. */
  get nowMs(): number | undefined {
    return this.#read?.();
  }

  /** Asks the source. If the source does not tell its time, the own clock counts. */
  ask(): Promise<number> {
    return (this.#asking ??= this.#ask().finally(() => (this.#asking = undefined)));
  }

  async #ask(): Promise<number> {
    const clock = this.#clock;
    const timeMs = await this.#source.wallTimeMs?.();
    const answeredMs = clock.monotonicMs();
    this.#read =
      timeMs === undefined
        ? () => clock.wallTimeMs()
        : () => Math.floor(timeMs + clock.monotonicMs() - answeredMs);
    return this.#read();
  }
}
