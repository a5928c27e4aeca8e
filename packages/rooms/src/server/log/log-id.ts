/** The id by which a database knows this log. */
import type { Random } from '@odradek/ports';
import { uuidFromBytes, uuidToBase64 } from '@odradek/protocol/core';
import type { RoomLogs } from './room-logs.ts';

/** A room of the state topic that no page can name. Its rows are the ids, by source. */
const LOG_IDS = '\u0000sources';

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
