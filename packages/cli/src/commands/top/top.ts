/**
 * `odradek top`: shows how many records, bytes and requests the cluster handles per second. The command takes a sample
 * of the counters at regular intervals, and calculates the rates from two successive samples. On a terminal, the new
 * rates replace the previous ones. In a file or a pipe, each update adds new lines.
 */
import type { Clock } from '@odradek/ports';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { interruptible } from '../../host/interruption.ts';
import { styleFor } from '../../output/style.ts';
import { writeJson } from '../../output/table.ts';
import { control } from '../../output/terminal.ts';
import { linesOfRates, screenOfRates } from './screen.ts';
import { ratesBetween } from './rates.ts';
import { takeSample } from './sample.ts';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface TopOptions extends ClientOptions {
  readonly interval: number;
  readonly number?: number;
  readonly metrics?: string;
}

export const top = (world: World, options: TopOptions): Promise<number> =>
  withCluster(world, options, (cluster) =>
    interruptible(
      world,
      async (signal) => {
        const { clock } = cluster.host;
        const screen = new Screen(world);
        const style = styleFor(world, world.stdout);
        let before = await takeSample(world, cluster, options.metrics);
        for (let look = 0; look < (options.number ?? Number.POSITIVE_INFINITY); look += 1) {
          await pause(clock, options.interval * 1000, signal);
          if (signal.aborted) break;
          const now = await takeSample(world, cluster, options.metrics);
          const rates = ratesBetween(before, now);
          before = now;
          const time = new Date(clock.wallTimeMs()).toISOString();
          if (options.json) await writeJson(world, [{ time, ...rates }]);
          else if (world.stdout.isTerminal) await screen.show(screenOfRates(rates, time, style));
          else await world.stdout.write(linesOfRates(rates, time));
        }
        return EXIT_OK;
      },
      { runsUntilStopped: options.number === undefined },
    ),
  );

/** Disables line wrapping. A wrapped line would need two lines, and the next update would start at the wrong line. */
const NO_WRAP = '\u001b[?7l';
const WRAP = '\u001b[?7h';

/**
 * Replaces its previous output on the terminal. Lines that do not fit are left out, because the cursor cannot move
 * above the first line of the terminal.
 */
class Screen {
  readonly #world: World;
  #height = 0;

  constructor(world: World) {
    this.#world = world;
  }

  async show(text: string): Promise<void> {
    const { stdout } = this.#world;
    const lines = text
      .trimEnd()
      .split('\n')
      .slice(0, (stdout.rows ?? 24) - 1);
    const up = this.#height === 0 ? '' : `\u001b[${this.#height}A\r\u001b[J`;
    this.#height = lines.length;
    await stdout.write(`${control(`${up}${NO_WRAP}`)}${lines.join('\n')}\n${control(WRAP)}`);
  }
}

const pause = (clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) {
      resolve();
      return;
    }
    const end = (): void => {
      clock.clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.setTimeout(end, delayMs);
    signal.addEventListener('abort', end);
  });
