/** The id by which a database knows this log. */
import type { Random } from '@odradek/ports';
import { uuidFromBytes, uuidToBase64 } from '@odradek/protocol/core';
import type { LogRecord } from './log-record.ts';
import type { RoomLogs } from './room-logs.ts';
import { readRows } from './room-rows.ts';

/** A room of the state topic that no page can name. Its rows are the ids, by source. */
const LOG_IDS = '\u0000sources';

/** Whether any bridge has reached its database, as far as this server has read the state topic. */
export const hasLogIds = ({ state }: RoomLogs): boolean =>
  state.partition.peek(({ rooms }) => rooms.get(LOG_IDS).rows) !== 0;

/** The keys of these rows are the ids of the databases. */
export const readLogIds = ({ state }: RoomLogs): Promise<readonly LogRecord[]> =>
  readRows(state.partition, LOG_IDS);

/** Makes one if there is none, or if it is `outdated`. */
export async function logIdOf(
  { logs, random }: { readonly logs: RoomLogs; readonly random: Random },
  source: string,
  outdated?: string,
): Promise<string> {
  const made = uuidToBase64(uuidFromBytes(random.bytes(16)));
  let id = made;
  await logs.changeState(LOG_IDS, source, (stored) => {
    id = stored === undefined || stored === outdated ? made : stored;
    return id === made ? id : undefined;
  });
  return id;
}
