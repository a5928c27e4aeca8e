/**
 * The source of the rows in a list of records: the log itself, the results of a search, or a live tail, which shows new
 * records as they arrive.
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
