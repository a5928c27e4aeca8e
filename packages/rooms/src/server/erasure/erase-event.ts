/** Erases one event with its edits. Readers hear only of its removal. Each step can be repeated. */
import type { Position } from '../../records/room-record.ts';
import { findEvent, mayOnlyClaim, type EventName } from '../admission/event-lookup.ts';
import { changeMark, eventNamesIn } from '../log/change-marks.ts';
import { purgeMark } from '../log/erased-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { topicOfFailure } from '../log/handler-rows.ts';
import { deletedMs } from '../log/history.ts';
import { claimOfEvent, firstPositionKeyOf, hasSignedPosition } from '../log/log-record.ts';
import type { LogRecord } from '../log/log-record.ts';
import { noteEventErasure } from '../log/lost-versions.ts';
import { recordOrTrace } from '../log/record-or-trace.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Accepted } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { eraseNotedFiles, noteFiles, type ErasedEvent } from './event-files.ts';
import { NOBODY, erasesEvents, requestErasure } from './files.ts';
import { hasHadFiles } from './postponed-files.ts';
import { inSteps } from './steps.ts';
import { eraseErrors } from './stored-errors.ts';
import type { EventErasure, UnfinishedErasures } from './unfinished.ts';

export interface Erased {
  readonly isFound: boolean;
  readonly isErased: boolean;
  /** As in the result of `ServerRoom.erase`. */
  readonly first?: Position;
}

const WAS_RESENT =
  'an erased event had been sent again after a restore: to repeat its erasure after a further restore, name its first offset and time';
const WAS_CLAIMED =
  'an erased event had been sent again after a restore, with this unsigned position: it can return after a further restore unless you erase the position, which may be that of another event';

interface Edits {
  readonly offsets: ReadonlySet<number>;
  readonly marks: readonly Accepted[];
}

/** @param unfinished - undefined if the erasure has its note already */
export async function eraseEvent(
  services: Services,
  unfinished: UnfinishedErasures | undefined,
  log: RoomLog,
  room: string,
  named: EventName,
): Promise<Erased> {
  const { partition } = log;
  const shown = await partition.whenSynced(() => findEvent(partition, room, named));
  const event =
    shown ?? (await partition.despiteDamage(() => removedEvent(partition, room, named)));
  const name: ErasedEvent = { topic: partition.client.topic, room, offset: named.offset };
  if (named.timestampMs !== undefined) {
    const erasure: EventErasure = { type: 'event', ...name, timestampMs: named.timestampMs };
    if (event === undefined || mayOnlyClaim(event, erasure))
      await eraseLost(services, unfinished, log, erasure);
  }
  if (event === undefined) {
    // An earlier attempt may have left only the files.
    if (await hasHadFiles(services)) await eraseNotedFiles(services, name);
    return { isFound: false, isErased: false };
  }
  const former = otherFirstPositionOf(event, named);
  // A position that no server has signed may be that of another user's event, which a repeated erasure would take.
  const first = former && hasSignedPosition(event, former) ? former : undefined;
  if (former)
    services.logger.warn(first ? WAS_RESENT : WAS_CLAIMED, { topic: name.topic, room, ...former });
  const work = async (): Promise<Erased> => ({
    ...(await eraseFound(services, log, name, event, shown !== undefined)),
    ...(first && { first }),
  });
  if (unfinished === undefined) return work();
  // With a time, the note cannot name another event that gets this offset after a restore.
  const { timestampMs = event.timestampMs } = named;
  return unfinished.during({ type: 'event', ...name, timestampMs }, work);
}

/** Undefined unless a page has sent the event again, and the caller has named its new position. */
function otherFirstPositionOf(event: LogRecord, named: EventName): Position | undefined {
  const { firstOffset: offset, acceptedMs: timestampMs } = event;
  const isNamed = offset === named.offset && timestampMs === named.timestampMs;
  return offset === undefined || isNamed ? undefined : { offset, timestampMs };
}

/** A restore may have lost the event. Then its page sends it again, and its edits may be back already. */
async function eraseLost(
  services: Services,
  unfinished: UnfinishedErasures | undefined,
  log: RoomLog,
  erasure: EventErasure & Position,
): Promise<void> {
  const { logs, serverWriter } = services;
  const { partition } = log;
  const { topic, room, offset, timestampMs } = erasure;
  const position = { offset, timestampMs };
  // The note stays for ever, and no page can bring back an event that has expired or whose room was deleted.
  const isGone =
    offset < partition.logStart || timestampMs <= ((await deletedMs(logs, erasure, NOBODY)) ?? -1);
  if (!isGone) await noteEventErasure(logs, topic, room, position);
  const edits = await partition.despiteDamage(() =>
    editsNamed(partition, room, [claimOfEvent(position)]),
  );
  if (edits.marks.length === 0) return;
  const work = async (): Promise<void> => {
    if (await hasHadFiles(services)) await noteFiles(services, partition, erasure, edits.offsets);
    await inSteps(edits.marks, (mark) =>
      serverWriter.append(log, { room, key: null, author: null }, mark),
    );
    await requestErasure(partition.client.cluster, topic);
  };
  return unfinished === undefined ? work() : unfinished.during(erasure, work);
}

async function eraseFound(
  services: Services,
  log: RoomLog,
  name: ErasedEvent,
  event: LogRecord,
  isShown: boolean,
): Promise<Erased> {
  const { partition } = log;
  const { topic, cluster } = partition.client;
  const { room } = event;
  const append = (mark: Accepted): Promise<number> =>
    services.serverWriter.append(log, { room, key: null, author: null }, mark);
  // A broker that is upgraded after it has passed over the marks does not come back to them.
  const canErase = await erasesEvents(cluster);
  if (isShown) await append(changeMark(event, { value: null, headers: [] }));
  const edits = await partition.despiteDamage(() => editsOf(partition, event));
  const offsets = new Set([event.offset, ...edits.offsets]);
  const mayHaveFiles = await hasHadFiles(services);
  if (mayHaveFiles) await noteFiles(services, partition, name, offsets);
  // The event's mark comes last, because it would take the edits without their traces.
  await inSteps(edits.marks, append);
  await append(purgeMark(event));
  const requests = [await requestErasure(cluster, topic)];
  const errors = await eraseErrors(
    services,
    (it) => it.room === room && topicOfFailure(it) === topic && offsets.has(it.offset),
  );
  if (errors > 0) {
    const state = services.logs.state.partition;
    requests.push(await requestErasure(cluster, state.client.topic));
    await services.storeWaits.unlessDiskHangs(state.whenErased());
  }
  const areFilesErased = !mayHaveFiles || (await eraseNotedFiles(services, name));
  return { isFound: true, isErased: canErase && areFilesErased && requests.every(Boolean) };
}

/** As `findEvent`. A handler gets a removal with the offset of its event, but with a later time. */
async function removedEvent(
  partition: FollowedPartition,
  room: string,
  { offset, timestampMs = Infinity }: EventName,
): Promise<LogRecord | undefined> {
  const at = await partition.ask(({ events, rooms, writes }) => {
    const resent = writes.find(room, firstPositionKeyOf({ offset, timestampMs }), 0);
    const isMoved = typeof resent === 'object' && !events.has(room, offset, timestampMs);
    const found = isMoved ? resent.offset : offset;
    const isRemoved =
      found > rooms.get(room).deletedAt && events.valueAt(room, found) === undefined;
    return isRemoved ? found : undefined;
  });
  const event = at === undefined ? undefined : await recordOrTrace(partition, room, at);
  return event && event.mark === undefined && event.acceptedMs <= timestampMs ? event : undefined;
}

/** It includes the edits that an earlier call has erased, perhaps not on all replicas. */
export const editsOf = (
  partition: FollowedPartition,
  { room, offset, writer, sequence }: LogRecord,
): Promise<Edits> =>
  editsNamed(partition, room, [
    String(offset),
    ...(writer === undefined ? [] : [claimOfEvent({ writer, sequence })]),
  ]);

async function editsNamed(
  partition: FollowedPartition,
  room: string,
  names: readonly string[],
): Promise<Edits> {
  const offsets = new Set<number>();
  await partition.ask((store) => store.versions(room, names, (at) => offsets.add(at)));
  const marks: Accepted[] = [];
  await inSteps([...offsets], async (at) => {
    const edit = await recordOrTrace(partition, room, at);
    if (edit === undefined) return;
    if (edit.value === null || eventNamesIn(edit).some((it) => names.includes(it)))
      marks.push(purgeMark(edit));
    else offsets.delete(at);
  });
  return { offsets, marks };
}
