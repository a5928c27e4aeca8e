/**
 * Tells a page that does not name its defaults which fields of its accepted writes were left out
 * (admission/unnamed-defaults.ts). The code of such a page cannot change. It passes the reason of a `delayed` to `onError`,
 * also without having joined the room, and forgets the delay with the write's answer. So the notice is a `delayed` right in
 * front of `written`.
 */
import type { Clock } from '@odradek/ports';

/** A page drops an error that follows another of its name and room within 5 seconds. The rest allows for the network. */
const QUIET_MS = 10_000;
const REMEMBERED_MAX = 256;
const NAMED_MAX = 16;

/** The page puts "waits: " in front of it. */
const ADVICE = 'this page needs a reload with the current build of the app';

/** One for each connection that needs it. */
export class LeftOutNotices {
  readonly #clock: Clock;
  /** The fields of which the page has heard, each with its table. */
  readonly #told = new Set<string>();
  #quietUntilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The reason to send. Undefined if the page has heard of all these fields. */
  reasonFor(table: string, fields: readonly string[]): string | undefined {
    const untold = [...new Set(fields)].filter((field) => !this.#told.has(`${table} ${field}`));
    if (untold.length === 0) return undefined;
    const named = untold.slice(0, NAMED_MAX);
    // The page may drop a notice within the quiet time, so a later write brings it again.
    if (this.#beginQuietTime() && this.#told.size < REMEMBERED_MAX)
      for (const field of named) this.#told.add(`${table} ${field}`);
    const list = named.map((field) => JSON.stringify(field)).join(', ');
    const rest = untold.length > named.length ? ' and more' : '';
    return `${ADVICE}: its writes to ${table} are stored without the fields that are retired or hidden, such as ${list}${rest}`;
  }

  /** The reason to send for a write of which this server does not know what was left out. */
  reasonForUnknown(table: string): string {
    this.#beginQuietTime();
    return `${ADVICE}: its write to ${table} is stored, but without any field that is retired or hidden`;
  }

  /** Returns false if an earlier one has not ended. */
  #beginQuietTime(): boolean {
    const nowMs = this.#clock.monotonicMs();
    const hasEnded = nowMs >= this.#quietUntilMs;
    this.#quietUntilMs = nowMs + QUIET_MS;
    return hasEnded;
  }
}
