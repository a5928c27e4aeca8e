/**
 * An open tab that does not know views keeps a row through a reset, unless its offset or its time differs. So it would go on
 * showing a field that is hidden by now. Such a page gets each row that lacks fields with a time that is up to a second early.
 *
 * All these rows of a whole table have the same *shift*, and each load takes the next one. The page's position carries the
 * shift in place of a user's stamp, so the server that it connects to next goes on from there.
 */
import { digestTimeOf } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { stampIn } from './user-stamp.ts';

const SHIFTS = 997;

/** The shift that the page has, or any if its position does not tell. */
export const shiftAt = (position: Position | undefined, nowMs: number): number =>
  ((position && stampIn(position)) ?? Math.floor(nowMs)) % SHIFTS;

export const nextShift = (shift: number): number => (shift + 1) % SHIFTS;

/** A window changes without a reset, so its rows have no `shift`, and take one from the fields that are shown. */
export function withShiftedTime(
  row: LogRecord | undefined,
  shift: number | undefined,
): LogRecord | undefined {
  if (row === undefined || digestTimeOf(row) === row.timestampMs) return row;
  const shiftMs = shift ?? (digestTimeOf(row) >>> 0) % SHIFTS;
  return row.with({ timestampMs: row.timestampMs - 1 - shiftMs });
}
