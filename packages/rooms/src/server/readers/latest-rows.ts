/** Reads the rows of a room backwards from an offset, in steps. A row that changes meanwhile is left out. */
import { tableOfKey } from '../../queries/tables.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { LogRecord } from '../log/log-record.ts';

const ROWS_PER_STEP = 200;

/** Without `table`, those of all tables. */
export async function* latestRows(
  partition: FollowedPartition,
  room: string,
  table: string | undefined,
  before: number,
): AsyncGenerator<LogRecord, undefined> {
  const range = { after: -1, before: Math.min(before, partition.nextOffset) };
  for (;;) {
    const { rows, isAll } = await partition.ask((store) =>
      store.step(() => store.rows.between(room, range, { count: ROWS_PER_STEP, isBackward: true })),
    );
    for (const row of rows) {
      range.before = row.record.offset;
      if (table === undefined || tableOfKey(row.record.key) === table)
        yield new LogRecord({ room, row });
    }
    if (isAll) return;
    await partition.changes.pause(0);
  }
}
