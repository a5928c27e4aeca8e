/**
 * A handler's error may quote the write that it has failed on. Erasure takes the text and leaves the failure, because a
 * failed removal still needs its retry.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import {
  ERASED_ERROR,
  FAILURES_ROOM,
  parseFailure,
  type StoredFailure,
} from '../log/handler-rows.ts';
import type { Services } from '../services.ts';
import { NOBODY, erasureMarks } from './files.ts';
import { inSteps, visitAt } from './steps.ts';

/**
 * Resolves with the number of errors that it has marked. The caller requests the erasure of the state topic, and then
 * waits for its store.
 */
export async function eraseErrors(
  services: Services,
  isAffected: (failure: StoredFailure) => boolean | Promise<boolean>,
): Promise<number> {
  const byRoom = new Map<string, Set<string>>();
  let count = 0;
  const { partition } = services.logs.state;
  const offsets = await partition.whenSynced(() => failuresIn(partition));
  await visitAt(partition, offsets, async ({ room, key, value }) => {
    const failure = value && parseFailure(value);
    if (failure === null || failure.error === ERASED_ERROR) return;
    if (!(await isAffected(failure))) return;
    byRoom.set(room, (byRoom.get(room) ?? new Set<string>()).add(key!));
    count++;
  });
  for (const [room, ids] of byRoom) await eraseErrorsOf(services, room, [...ids]);
  return count;
}

/** `room` is that of a handler's failures. */
export async function eraseErrorsOf(
  { logs, serverWriter }: Services,
  room: string,
  ids: readonly string[],
): Promise<void> {
  const before = logs.state.partition.nextOffset;
  await inSteps(ids, (id) =>
    logs.changeState(
      room,
      id,
      (text) => text && JSON.stringify({ ...JSON.parse(text), error: ERASED_ERROR }),
    ),
  );
  for (const mark of erasureMarks(0, new Map(ids.map((id) => [id, before]))))
    await serverWriter.append(logs.state, { room, key: null, author: NOBODY }, mark);
}

/** The offsets of all versions, also of discarded failures. */
async function failuresIn(state: FollowedPartition): Promise<ReadonlySet<number>> {
  const offsets = new Set<number>();
  await state.ask(async (store) => {
    for (const room of store.rooms.names(FAILURES_ROOM)) {
      if (!room.startsWith(FAILURES_ROOM)) break;
      await store.versions(room, 'all', (offset) => offsets.add(offset));
    }
  });
  return offsets;
}
