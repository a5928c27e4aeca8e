/** A host may have an actor in memory, and would write it again. So the host has to remove it before its room is deleted. */
import { OutcomeUnknown } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { ACTOR_TOPICS, REMOVED_HEADER, REMOVE_ACTOR } from '../../records/actors.ts';
import type { Services } from '../services.ts';

const HOST_WAIT_MS = 10_000;

/** Does nothing if the room is no actor. `topics` are those of all versions of the app. */
export async function removeActor(
  { logs, serverWriter }: Services,
  topics: readonly string[],
  room: string,
): Promise<void> {
  const kind = /^([^/]+)\/./s.exec(room)?.[1];
  const events = `${ACTOR_TOPICS}${kind}.events`;
  if (kind === undefined || !topics.includes(events)) return;
  const log = logs.of(events, room);
  let removedOffset = -1;
  const unlisten = log.partition.listen(room, {
    onRecord({ headers }) {
      const note = headers.find(({ key }) => key === REMOVED_HEADER)?.value;
      if (note) removedOffset = Number(utf8Decode(note));
    },
  });
  try {
    const command = { value: utf8Encode(JSON.stringify({ type: REMOVE_ACTOR })), headers: [] };
    const offset = await serverWriter.append(log, { room, key: null, author: null }, command);
    if (!(await log.partition.changes.until(() => removedOffset >= offset, HOST_WAIT_MS)))
      throw new OutcomeUnknown(
        `${room} is an actor, and no host has answered within ${HOST_WAIT_MS} ms: the next host removes it, then delete the room again`,
      );
  } finally {
    unlisten();
  }
}
