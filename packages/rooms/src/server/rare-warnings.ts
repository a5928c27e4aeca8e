import type { Clock, LogFields, Logger } from '@odradek/ports';

const INTERVAL_MS = 10_000;

/** Logs each kind of warning at most every ten seconds, with the number of those that were left out. */
export class RareWarnings {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #kinds = new Map<string, { loggedMs: number; leftOut: number }>();

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /**
   * @param message - a constant text
   * @param subject - a name from the app's code, whose warnings are counted apart
   */
  warn(message: string, fields: LogFields, subject = ''): void {
    const nowMs = this.#clock.monotonicMs();
    const kind = this.#kinds.get(message + subject);
    if (kind !== undefined && nowMs - kind.loggedMs < INTERVAL_MS) return void kind.leftOut++;
    this.#kinds.set(message + subject, { loggedMs: nowMs, leftOut: 0 });
    this.#logger.warn(message, kind?.leftOut ? { ...fields, leftOut: kind.leftOut } : fields);
  }
}
