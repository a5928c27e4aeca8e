/** Keeps one scan within `scannedRowsPerSecond`. A long one leaves a second of the rate to the user's short ones. */
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { Recipient } from '../recipient.ts';
import type { Scan } from './answer.ts';

const RATE = 'scannedRowsPerSecond';
const ROWS_PER_STEP = 500;
const STEPS_PER_SECOND_MIN = 4;

export class ScanPace {
  readonly #page: Recipient;
  readonly #perSecond: number;
  readonly #rowsPerStep: number;
  #scanned = 0;

  constructor(page: Recipient) {
    const { user, connection } = page.services.app.limits;
    this.#page = page;
    this.#perSecond = Math.min(user[RATE], connection[RATE]);
    this.#rowsPerStep = Math.min(ROWS_PER_STEP, Math.ceil(this.#perSecond / STEPS_PER_SECOND_MIN));
  }

  /** Until the next step. */
  get waitMs(): number {
    const isLong = this.#scanned > this.#rowsPerStep;
    return Math.ceil(this.#page.allowance.waitMs(RATE, isLong ? this.#perSecond : 1));
  }

  /** False if another scan has used up the rate meanwhile. */
  tryStep(store: RoomStore, scan: Scan): boolean {
    if (this.waitMs > 0) return false;
    this.charge(scan(store, this.#rowsPerStep));
    return true;
  }

  /** For one step, which costs a row by itself. */
  charge(rows: number): void {
    this.#scanned += rows + 1;
    this.#page.allowance.take(RATE, rows + 1);
  }
}

export type Pace = Pick<ScanPace, 'waitMs' | 'tryStep'>;

/** For a scan that is free of the rate. */
export const UNPACED: Pace = {
  waitMs: 0,
  tryStep(store, scan) {
    scan(store, ROWS_PER_STEP);
    return true;
  },
};
