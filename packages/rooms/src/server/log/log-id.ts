/** The id by which a database knows this log. */
import type { Random } from '@odradek/ports';
import { utf8Decode, utf8Encode, uuidFromBytes, uuidToBase64 } from '@odradek/protocol/core';
import type { RoomLogs } from './room-logs.ts';
import type { ServerWriter } from './writes/server-writer.ts';

/** A room of the state topic that no page can name. Its rows are the ids, by source. */
const LOG_IDS = '\u0000sources';

interface Parts {
  readonly logs: RoomLogs;
  readonly random: Random;
  readonly serverWriter: ServerWriter;
}

/** Makes one if there is none, or if it is `outdated`. */
export async function logIdOf(
  { logs, random, serverWriter }: Parts,
  source: string,
  outdated?: string,
): Promise<string> {
  const made = uuidToBase64(uuidFromBytes(random.bytes(16)));
  let id = made;
  await serverWriter.change(logs.state, LOG_IDS, source, (stored) => {
    id = stored === undefined || utf8Decode(stored) === outdated ? made : utf8Decode(stored);
    return id === made ? utf8Encode(id) : undefined;
  });
  return id;
}
