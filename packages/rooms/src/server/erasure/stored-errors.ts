/**
 * A handler's error may quote the write that it has failed on. Erasure takes the text and leaves the failure, because a
 * failed removal still needs its retry.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import {
  ERASED_ERROR,
  FAILURES_ROOM,
  PROGRESS_ROOM,
  encodeFailure,
  parseFailure,
  type StoredFailure,
} from '../log/handler-rows.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { erasureMarks } from './files.ts';
import { inSteps, scan } from './steps.ts';
import { countRows } from '../log/room-rows.ts';

/** A mark needs an author. Failures have none, so it takes only the rows that it names. */
const NOBODY = '-';

/** The store lacks discarded failures, so the log is read, but each part only once. */
const scans = new WeakMap<
  FollowedPartition,
  { readonly restarts: number; readonly end: number; readonly offsets: readonly number[] }
>();

/** Resolves with the number of errors that it has marked. The caller requests the erasure of the state topic. */
export async function eraseErrors(
  services: Services,
  isAffected: (failure: StoredFailure) => boolean | Promise<boolean>,
): Promise<number> {
  const byRoom = new Map<string, Set<string>>();
  let count = 0;
  for (const { room, key, value } of await errorsIn(services.logs.state.partition)) {
    if (!(await isAffected(parseFailure(value!)))) continue;
    byRoom.set(room, (byRoom.get(room) ?? new Set<string>()).add(key!));
    count++;
  }
  for (const [room, ids] of byRoom) await eraseErrorsOf(services, room, [...ids]);
  return count;
}

/** `room` is that of a handler's failures. */
export async function eraseErrorsOf(
  { logs: { state }, serverWriter }: Services,
  room: string,
  ids: readonly string[],
): Promise<void> {
  const before = state.partition.nextOffset;
  await inSteps(ids, (id) =>
    serverWriter.change(
      state,
      room,
      id,
      (value) => value && encodeFailure({ ...parseFailure(value), error: ERASED_ERROR }),
    ),
  );
  for (const mark of erasureMarks(0, new Map(ids.map((id) => [id, before]))))
    await serverWriter.append(state, { room, key: null, author: NOBODY }, mark);
}

async function errorsIn(state: FollowedPartition): Promise<LogRecord[]> {
  await state.sync();
  if ((await countRows(state, PROGRESS_ROOM)) === 0) return [];
  const { restarts, nextOffset: end } = state;
  const last = scans.get(state);
  const known = last?.restarts === restarts ? last : { end: 0, offsets: [] };
  const errors = await state.readAll(known.offsets);
  await scan(state, known.end, end, (record) => {
    const { room, value } = record;
    if (!room.startsWith(FAILURES_ROOM) || value === null) return;
    // A view would keep its whole fetch in memory.
    if (parseFailure(value).error !== ERASED_ERROR)
      errors.push(record.with({ value: new Uint8Array(value), headers: [] }));
  });
  scans.set(state, { restarts, end, offsets: errors.map(({ offset }) => offset) });
  return errors;
}
