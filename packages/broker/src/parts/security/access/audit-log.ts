/**
 * Writes a log line when a request is refused, as Kafka's authorizer does. The broker writes at most five such lines
 * per second for each principal, so that a client cannot fill the disk. Further refusals are only counted, and the
 * count is logged at the end of the second.
 */
import type { Clock, LogFields, Logger } from '@odradek/ports';

const LINES_PER_PERIOD = 5;
const PERIOD_MS = 1000;
/** Above this number of principals, those that were refused first are forgotten. */
const PRINCIPALS_MAX = 1000;

interface Period {
  readonly endsMs: number;
  lines: number;
  left: number;
}

export class AuditLog {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimeout'>;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #periods = new Map<string, Period>();

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimeout'>, logger: Pick<Logger, 'warn'>) {
    this.#clock = clock;
    this.#logger = logger;
  }

  refused(principal: string, fields: LogFields): void {
    const nowMs = this.#clock.monotonicMs();
    let period = this.#periods.get(principal);
    if (period === undefined || nowMs >= period.endsMs) {
      period = { endsMs: nowMs + PERIOD_MS, lines: 0, left: 0 };
      this.#periods.delete(principal);
      this.#periods.set(principal, period);
      this.#forgetFirst();
    }
    if (period.lines < LINES_PER_PERIOD) {
      period.lines += 1;
      this.#logger.warn('access denied', { principal, ...fields });
      return;
    }
    period.left += 1;
    if (period.left > 1) return;
    const ended = period;
    this.#clock.setTimeout(() => {
      this.#logger.warn('access denied: further refusals are not listed', {
        principal,
        count: ended.left,
      });
    }, ended.endsMs - nowMs);
  }

  #forgetFirst(): void {
    if (this.#periods.size <= PRINCIPALS_MAX) return;
    const [first] = this.#periods.keys();
    this.#periods.delete(first!);
  }
}
