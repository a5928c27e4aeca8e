/** Reads what one user may see of all rows of a room, or of its last events, on a server that follows its partition. */
import type { User } from '../../app/rules.ts';
import { isEventTable } from '../../app/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import type { View } from '../admission/views.ts';
import type { LogRecord } from '../log/log-record.ts';
import { ownTopic } from '../peers/calls/same-topic.ts';
import { checkRight, newerRowsError, viewFor } from '../readers/select-once.ts';
import { readShownEvents } from '../readers/shown-events.ts';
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
  let lacksNewerRows = false;
  const onNewerRow = (): void => void (lacksNewerRows = true);
  const view = viewFor(services, { room, table, user, onNewerRow });
  const records =
    view && isEventTable(table)
      ? await readShownEvents(services, { ...request, table, view })
      : await readRoom(services, request, async (step) => shownOf(step, view));
  // Once more, so that nothing is included that was written after the user has lost the right.
  await checkRight(services, user, room);
  if (lacksNewerRows) throw newerRowsError({ room, table });
  return records;
}

const shownOf = (records: readonly LogRecord[], view: View | undefined): LogRecord[] =>
  view ? records.flatMap((record) => view(record) ?? []) : [...records];
