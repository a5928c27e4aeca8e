/**
 * Of the servers that compete for a partition, the one nearest to its leader would win every time. So a server that has
 * lost several times in a row asks the others to pause for a moment.
 */
import type { Clock } from '@odradek/ports';
import type { ControlChannel } from './control-channel.ts';

const PAUSE_MS_MAX = 500;

export class RightOfWay {
  readonly #channel: ControlChannel;
  readonly #clock: Clock;
  /** The maps have the name of a partition as their key. */
  readonly #asked = new Map<string, number>();
  readonly #pausedUntilMs = new Map<string, number>();

  constructor(channel: ControlChannel, clock: Clock) {
    this.#channel = channel;
    this.#clock = clock;
    channel.add<{ pauses?: readonly (readonly [partition: string, pauseMs: number])[] }>({
      collect: () => {
        const pauses = [...this.#asked];
        this.#asked.clear();
        return pauses.length === 0 ? {} : { pauses };
      },
      receive: ({ server, pauses = [] }) => {
        if (server === channel.serverId) return;
        for (const [partition, pauseMs] of pauses)
          this.#pausedUntilMs.set(partition, clock.monotonicMs() + Math.min(pauseMs, PAUSE_MS_MAX));
      },
      onGap() {},
    });
  }

  askFor(partition: string, pauseMs: number): void {
    this.#asked.set(partition, Math.ceil(pauseMs));
    this.#channel.send();
  }

  /** How long this server should still wait before it appends. */
  waitMs(partition: string): number {
    const untilMs = this.#pausedUntilMs.get(partition);
    this.#pausedUntilMs.delete(partition);
    return untilMs === undefined ? 0 : Math.max(0, untilMs - this.#clock.monotonicMs());
  }
}
