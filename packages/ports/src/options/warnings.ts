/** Warns of each ignored option only once, because a program may pass the same extra key with every record. */
import type { Logger } from '../logger.ts';

export type WarningLogger = Pick<Logger, 'warn'>;

// Every host has a console, and many functions have no logger.
declare const console: { warn(message: string): void };

/** Keys can come from a program's data, so there may be any number of them, of any length. */
export const WARNINGS_MAX = 1000;
const NAME_LENGTH_MAX = 100;

export class OptionWarnings {
  /** For each function, the reported keys. Each has the option that it resembles, or null. */
  readonly #reported = new Map<string, Map<string, string | null>>();
  #count = 0;

  /** Returns undefined for a key that has not been reported. */
  resemblanceOf(subject: string, name: string): string | null | undefined {
    return this.#reported.get(placeOf(subject))?.get(shortened(name));
  }

  report(
    subject: string,
    name: string,
    resemblance: string | null,
    problem: string,
    logger: WarningLogger | undefined,
  ): void {
    if (this.#count >= WARNINGS_MAX || this.resemblanceOf(subject, name) !== undefined) return;
    const names = this.#reported.get(placeOf(subject)) ?? new Map<string, string | null>();
    names.set(shortened(name), resemblance);
    this.#reported.set(placeOf(subject), names);
    this.#count += 1;
    const last = this.#count === WARNINGS_MAX ? '. Further unknown options are not reported' : '';
    const message = `${subject}: ${problem}${last}`;
    if (typeof logger?.warn === 'function') logger.warn(message);
    // oxlint-disable-next-line no-console -- there is no other place to report it
    else console.warn(`odradek: ${message}`);
  }
}

export const shortened = (name: string): string => name.slice(0, NAME_LENGTH_MAX);

/** Stands between the name of a function and that of an option with options of its own: "connect, in `sasl`". */
export const NESTED = ', in ';

/** Functions pass a nested object on to each other, so its keys are reported once for all of them. */
const placeOf = (subject: string): string => subject.slice(Math.max(0, subject.indexOf(NESTED)));
