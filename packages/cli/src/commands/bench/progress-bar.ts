/**
 * Shows a progress bar on stderr while a command processes a known number of records. If stderr is not a terminal, the
 * progress is printed as a line every five seconds instead.
 */
import { SingleBar } from 'cli-progress';
import pc from 'picocolors';
import { Progress } from '../../output/progress.ts';
import { hasColors } from '../../output/style.ts';
import { control } from '../../output/terminal.ts';
import type { World } from '../../host/world.ts';

const BAR_WIDTH = 30;

export class ProgressBar {
  readonly #bar: SingleBar | undefined;
  readonly #lines: Progress;
  readonly #what: string;
  readonly #total: number;
  #value = 0;

  constructor(world: World, what: string, total: number) {
    this.#what = what;
    this.#total = total;
    this.#lines = new Progress(world);
    if (!world.stderr.isTerminal) return;
    const { cyan } = pc.createColors(hasColors(world, world.stderr));
    this.#bar = new SingleBar({
      stream: streamOf(world),
      format: `${what} ${cyan('{bar}')} {percentage}% | {value}/{total} | {eta_formatted}`,
      barCompleteChar: '\u2588',
      barIncompleteChar: '\u2591',
      barsize: BAR_WIDTH,
      clearOnComplete: true,
      // The bar does not hide the cursor. Otherwise the cursor would stay hidden if a signal ends the process.
      hideCursor: false,
    });
    this.#bar.start(total, 0);
  }

  add(count: number): void {
    this.#value += count;
    if (this.#bar === undefined)
      this.#lines.update(() => `${this.#what}: ${this.#value} of ${this.#total}`);
    else this.#bar.update(this.#value);
  }

  end(): void {
    this.#bar?.stop();
  }
}

/** Implements the part of a stream that cli-progress and node:readline use. The bar has no text of others. */
const streamOf = ({ stderr }: World): NodeJS.WritableStream =>
  ({
    isTTY: true,
    columns: stderr.columns ?? 80,
    write: (text: string) => {
      stderr.write(control(text)).catch(() => {});
      return true;
    },
  }) as unknown as NodeJS.WritableStream;
