/**
 * An open tab that does not know views keeps a row through a reset, unless its offset or its time differs. So it would go on
 * showing a field that is hidden by now. Such a page gets each row that lacks fields with a time that is up to a second early.
 *
 * All these rows of a whole table have the same *shift*, and each load takes the next one. The page's position carries the
 * shift in place of a user's stamp, so the server that it connects to next goes on from there. A page whose position does not
 * tell its shift is loaded twice, because at most one of two shifts can be the one that its tab has.
 */
import { digestTimeOf } from '../../../records/digest.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { NO_STAMP } from './user-stamp.ts';

const SHIFTS = 997;

/**
 * - sure: the tab has no row with the shift of the present load from an earlier one.
 * - unknown: no load has begun, and the page's position does not tell its shift.
 * - guessed: the load that follows has given no row its shift yet.
 * - doubtful: it has done so, and the tab may have kept an earlier form of that row.
 */
type State = 'sure' | 'unknown' | 'guessed' | 'doubtful';

/** The shift of one whole table in one page. */
export class TimeShift {
  #shiftMs: number;
  /** The shift of the last state that the page has shown. */
  #shownMs: number;
  #state: State;

  /** Takes the stamp of the page's position. */
  constructor(stamp = NO_STAMP) {
    this.#shiftMs = stamp;
    this.#shownMs = stamp;
    this.#state = stamp === NO_STAMP ? 'unknown' : 'sure';
  }

  /** For the page's next position. */
  get stamp(): number {
    return this.#state === 'doubtful' ? NO_STAMP : this.#shiftMs;
  }

  get needsSecondLoad(): boolean {
    return this.#state === 'doubtful';
  }

  beginLoad(): void {
    this.#shiftMs = (this.#shownMs % SHIFTS) + 1;
    if (this.#state !== 'sure') this.#state = 'guessed';
  }

  /** The page has been sent a state that it shows. From then on it has no other shift than the present one. */
  onShown(): void {
    this.#shownMs = this.#shiftMs;
    this.#state = 'sure';
  }

  take(): number {
    if (this.#state === 'guessed') this.#state = 'doubtful';
    return this.#shiftMs;
  }
}

/** A window changes without a reset, so its rows have no `shift`, and take one from the fields that are shown. */
export function withShiftedTime(
  row: LogRecord | undefined,
  shift: TimeShift | undefined,
): LogRecord | undefined {
  if (row === undefined || digestTimeOf(row) === row.timestampMs) return row;
  const shiftMs = shift?.take() ?? ((digestTimeOf(row) >>> 0) % SHIFTS) + 1;
  return row.with({ timestampMs: row.timestampMs - shiftMs });
}
