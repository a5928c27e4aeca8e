/**
 * Supplies the rows for the console's list of records. The records come from the topic's log, from a search, or from a
 * live tail (new records as they arrive).
 */
import type { RecordRow } from './record-row.ts';

export interface RowSource {
  readonly length: number;
  /** 'gone': the offset has no record. */
  at(index: number): RecordRow | 'reading' | 'gone';
  /** Reports the range of visible rows. */
  setVisible(first: number, last: number): void;
  readonly error: Error | undefined;
  retry(): void;
  close(): void;
}
