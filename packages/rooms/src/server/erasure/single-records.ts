/** Erases records one by one, where a mark for their whole room or author would also take records that have to stay. */
import { changeMark, erasureMark } from '../log/change-marks.ts';
import { purgeMark } from '../log/erased-events.ts';
import type { LogRecord } from '../log/log-record.ts';
import { readOnward } from '../log/read-onward.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Accepted } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { editsOf } from './erase-event.ts';
import { NOBODY, erasureMarks } from './files.ts';
import { inSteps } from './steps.ts';

/** Takes an event, which goes with its edits, or an edit that no reader is shown. */
export async function eraseSingle(
  { serverWriter }: Services,
  log: RoomLog,
  record: LogRecord,
): Promise<void> {
  const { partition } = log;
  const { room, offset } = record;
  const append = (mark: Accepted): Promise<number> =>
    serverWriter.append(log, { room, key: null, author: null }, mark);
  if (record.mark === undefined) {
    if ((await partition.ask(({ events }) => events.valueAt(room, offset))) !== undefined)
      await append(changeMark(record, { value: null, headers: [] }));
    await inSteps((await editsOf(partition, record)).marks, append);
  }
  await append(purgeMark(record));
}

/** Erases a room's records below `end`. Its rows must have their tombstones. It reads the log, because the store does not list all. */
export async function eraseOlder(
  services: Services,
  log: RoomLog,
  room: string,
  end: number,
): Promise<void> {
  const { partition } = log;
  const { deletedAt } = await partition.ask(({ rooms }) => rooms.get(room));
  const rows = new Map<string, number>();
  // The result of a mutation that has changed no row can be named only by its author.
  const callers = new Set<string>();
  for (let from = Math.max(partition.logStart, deletedAt); from < end;) {
    const { records, next } = await readOnward(partition, from);
    const older = records.filter(
      (it) => it.room === room && it.offset < end && (it.value !== null || it.group?.result),
    );
    if (partition.hasRows)
      for (const { key, author } of older) {
        if (key) rows.set(key, end);
        else if (author !== null) callers.add(author);
      }
    else await inSteps(older, (record) => eraseSingle(services, log, record));
    from = next;
  }
  const append = (author: string, mark: Accepted): Promise<number> =>
    services.serverWriter.append(log, { room, key: null, author }, mark);
  if (rows.size > 0) await inSteps(erasureMarks(0, rows), (mark) => append(NOBODY, mark));
  await inSteps([...callers], (author) => append(author, erasureMark(end)));
}
