/** Reads what one user may see of all rows of a room, or of its last events, on a server that follows its partition. */
import type { AnyTopic, User } from '../../app/rules.ts';
import { isEventTable } from '../../app/tables.ts';
import { splitName } from '../../queries/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import type { View } from '../admission/views.ts';
import type { LogRecord } from '../log/log-record.ts';
import { ROWS_PER_STEP } from '../log/select-rows.ts';
import { ownTopic } from '../peers/calls/same-topic.ts';
import { latestOffsets } from '../readers/latest-rows.ts';
import { checkRight, viewFor } from '../readers/select-once.ts';
import type { Services } from '../services.ts';
import { readRoom, rowsOfTable, type RoomRead } from './owner-reads.ts';

export interface UserRead extends RoomRead {
  readonly user: User;
}

/** Rejects as `checkRight` does. */
export async function readAsUser(services: Services, request: UserRead): Promise<RoomRecord[]> {
  const { room, user } = request;
  const table = ownTopic(services.app, request);
  if (table.keep === 'latest' && !isEventTable(table))
    return rowsOfTable(services, room, table, user);
  await checkRight(services, user, room);
  const view = viewFor(services, { room, table, user });
  const records =
    view && isEventTable(table)
      ? await lastShown(services, request, table, view)
      : await readRoom(services, request, async (step) => shownOf(step, view));
  // Once more, so that nothing is included that was written after the user has lost the right.
  await checkRight(services, user, room);
  return records;
}

const shownOf = (records: readonly LogRecord[], view: View | undefined): LogRecord[] =>
  view ? records.flatMap((record) => view(record) ?? []) : [...records];

/** Reads back through a table of events until the view has shown enough of them, at the user's rate of scanning. */
async function lastShown(
  { logs, accounts }: Services,
  { room, user, last, before }: UserRead,
  { name }: AnyTopic,
  view: View,
): Promise<LogRecord[]> {
  const [topic, table] = splitName(name);
  const { partition } = logs.of(topic, room);
  const account = accounts.enter(user.id);
  const read = async (): Promise<LogRecord[]> => {
    const shown: LogRecord[] = [];
    let end = before;
    let count = Math.min(last, ROWS_PER_STEP);
    while (shown.length < last) {
      const owedMs = account.allowance.waitMs('scannedRowsPerSecond');
      if (owedMs) await partition.changes.pause(Math.ceil(owedMs));
      const offsets = await latestOffsets(partition, { room, table, before: end, count });
      account.allowance.take('scannedRowsPerSecond', 1 + offsets.length);
      shown.unshift(...shownOf(await partition.readAll(offsets), view));
      if (offsets.length < count) break;
      end = offsets[0]!;
      count = Math.min(2 * count, ROWS_PER_STEP);
    }
    return shown.slice(-last);
  };
  try {
    return await partition.whenSynced(read);
  } finally {
    accounts.leave(account);
  }
}
