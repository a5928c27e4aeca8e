/**
 * A repeated call without a proof may give its events new keys (renamed-events.ts). Unless a restore has left a sign, a server
 * cannot tell this from a call that had never been stored. So it logs all such keys, and remembers those that are likely to be new.
 * If a write names one of them with another beginning, that shows the restore.
 */
import type { LogFields } from '@odradek/ports';
import { endingOf } from '../log/event-endings.ts';
import type { Services } from '../services.ts';

const REMEMBERED_MAX = 10_000;
/** A page can mark any call as repeated. */
const LINES_PER_PERIOD = 10_000;
const PERIOD_MS = 3_600_000;

type Host = Pick<Services, 'clock' | 'logger' | 'warnings'>;

interface Remembered {
  readonly key: string;
  readonly atMs: number;
}

const ofServers = /*@__PURE__*/ new WeakMap<Host, RepeatedEvents>();

export class RepeatedEvents {
  readonly #host: Host;
  /** By ending, the oldest first. */
  readonly #remembered = new Map<string, Remembered>();
  #periodEndMs = -Infinity;
  #lines = 0;

  static of(host: Host): RepeatedEvents {
    if (!ofServers.has(host)) ofServers.set(host, new RepeatedEvents(host));
    return ofServers.get(host)!;
  }

  private constructor(host: Host) {
    this.#host = host;
  }

  get isEmpty(): boolean {
    return this.#remembered.size === 0;
  }

  log(fields: LogFields): void {
    const { clock, logger, warnings } = this.#host;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + PERIOD_MS;
      this.#lines = 0;
    }
    if (++this.#lines <= LINES_PER_PERIOD)
      logger.info(
        'a repeated call appends events: if a restore has lost it, their former keys end with the same 9 characters',
        fields,
      );
    else warnings.warn('too many repeated calls append events to log the keys of each', fields);
  }

  remember(keys: readonly string[]): void {
    const atMs = this.#host.clock.wallTimeMs();
    for (const key of keys) {
      this.#remembered.set(endingOf(key), { key, atMs });
      if (this.#remembered.size > REMEMBERED_MAX)
        this.#remembered.delete(this.#remembered.keys().next().value!);
    }
  }

  /** When the event that had this key has got another one. Undefined if this server knows of no such event. */
  renamedMs(key: string): number | undefined {
    const present = this.#remembered.get(endingOf(key));
    return present?.key === key ? undefined : present?.atMs;
  }
}
