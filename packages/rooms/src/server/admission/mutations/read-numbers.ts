/** A mutation's function gets long numbers rounded. If it writes them back, they get their stored digits again. */
import type { LogRecord } from '../../log/log-record.ts';
import {
  largeNumbersIn,
  mayHaveLongNumber,
  withNumbersOf,
  type LargeNumbers,
} from '../exact-numbers.ts';

const NO_ROW = /* @__PURE__ */ new Uint8Array(0);

export class ReadNumbers {
  readonly #rows = new Map<string, Uint8Array>();
  #ofAllRows: LargeNumbers | undefined;

  constructor(read: readonly LogRecord[]) {
    for (const { key, value } of read) if (value !== null) this.#rows.set(key!, value);
  }

  /** `written` is JSON. A large number that its row did not have may come from any row that was read. */
  restore(key: string, written: Uint8Array): Uint8Array {
    if (this.#rows.size === 0) return written;
    const row = this.#rows.get(key);
    const source = row !== undefined && mayHaveLongNumber(row) ? row : NO_ROW;
    if (source === NO_ROW && !mayHaveLongNumber(written)) return written;
    return withNumbersOf(source, written, (value) => {
      this.#ofAllRows ??= largeNumbersIn([...this.#rows.values()].filter(mayHaveLongNumber));
      return this.#ofAllRows.get(value);
    });
  }
}
