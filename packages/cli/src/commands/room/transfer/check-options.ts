/** Refuses options of `odradek room import` that contradict each other, or that would have no effect. */
import { UsageError } from '../../../host/world.ts';
import { checkRoom } from '../operator.ts';
import { offsetMsAt } from './dates.ts';
import type { ImportOptions } from './import-options.ts';

const FOR_PLAIN_VALUES = [
  ...(['keyField', 'roomField', 'authorField', 'timeField', 'rename', 'ignore'] as const),
  ...(['delimiter', 'headerLine', 'decimal', 'dateOrder', 'timeZone'] as const),
  ...(['percent', 'empty', 'allowFallbacks', 'rowsAt', 'columns'] as const),
];

export function checkOptions(options: ImportOptions): void {
  const { room, roomField, topic, encoding, timeZone, delimiter } = options;
  if (room !== undefined) checkRoom(room);
  const idle = topic === undefined && FOR_PLAIN_VALUES.find((name) => options[name] !== undefined);
  if (idle) throw new UsageError(`--${idle.replace(/[A-Z]/, '-$&').toLowerCase()} needs --topic`);
  if (topic !== undefined && (room === undefined) === (roomField === undefined))
    throw new UsageError(
      '--topic needs either --room or --room-field. An export needs none of them',
    );
  if (delimiter !== undefined && !/^([^"\r\n]|tab)$/u.test(delimiter))
    throw new UsageError('--delimiter takes one character, or tab');
  if (options.rowsAt !== undefined && ((options.format ?? 'json') !== 'json' || options.columns))
    throw new UsageError('--rows-at is for JSON');
  if (options.columns !== undefined && (options.format === 'json' || options.headerLine))
    throw new UsageError('--columns is for a table without a header');
  if (options.format === 'postgres' && (delimiter ?? options.headerLine) !== undefined)
    throw new UsageError('--delimiter and --header-line are for CSV');
  if (encoding !== undefined && fails(() => new TextDecoder(encoding)))
    throw new UsageError(`--encoding ${encoding} is unknown: use a name such as windows-1252`);
  if (timeZone !== undefined && fails(() => offsetMsAt(timeZone, 0)))
    throw new UsageError(`--time-zone ${timeZone} is unknown: use a name such as Europe/Prague`);
}

function fails(attempt: () => unknown): boolean {
  try {
    attempt();
    return false;
  } catch {
    return true;
  }
}
