/** Erases one event with its edits. Readers hear only of its removal. Each step can be repeated. */
import type { Position } from '../../records/room-record.ts';
import { findEvent, mayOnlyClaim, type EventName } from '../admission/event-lookup.ts';
import { rejectRivalClaims } from '../admission/unsigned-claims.ts';
import { changeMark, eventNamesIn } from '../log/change-marks.ts';
import { purgeMark } from '../log/erased-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { topicOfFailure } from '../log/handler-rows.ts';
import { deletedMs } from '../log/history.ts';
import { claimOfEvent, firstPositionKeyOf, hasSignedPosition } from '../log/log-record.ts';
import type { LogRecord, WriteName } from '../log/log-record.ts';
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
  readonly first?: Position & { readonly write?: string };
}

export interface EventToErase extends EventName {
  /** As in `first`. It takes the place of the position. */
  readonly write?: string | undefined;
}

const WAS_RESENT =
  'an erased event had been sent again after a restore: to repeat its erasure after a further restore, name its first offset and time';
const WAS_CLAIMED =
  'an erased event had been sent again after a restore, without a signed position: to repeat its erasure after a further restore, name this offset, time and write';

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
  named: EventToErase,
): Promise<Erased> {
  const { partition } = log;
  const { write } = named;
  const present = write && (await stopWrite(services, partition, room, writeNamed(write)));
  if (present) return eraseEvent(services, unfinished, log, room, present);
  const [shown, event] = write ? [] : await eventToErase(partition, room, named);
  const name: ErasedEvent = { topic: partition.client.topic, room, offset: named.offset };
  if (named.timestampMs !== undefined) {
    const erasure: EventErasure = { type: 'event', ...name, timestampMs: named.timestampMs, write };
    if (event === undefined || mayOnlyClaim(event, erasure))
      await eraseLost(services, unfinished, log, erasure);
  }
  if (unfinished !== undefined && !write) await rejectRivalClaims(partition, room, named);
  if (event === undefined) {
    // An earlier attempt may have left only the files.
    if (await hasHadFiles(services)) await eraseNotedFiles(services, name);
    return { isFound: false, isErased: false };
  }
  const first = lastingNameOf(event, named);
  if (first)
    services.logger.warn(first.write ? WAS_CLAIMED : WAS_RESENT, {
      topic: name.topic,
      room,
      ...first,
    });
  const work = async (): Promise<Erased> => ({
    ...(await eraseFound(services, log, name, event, shown !== undefined)),
    ...(first && { first }),
  });
  if (unfinished === undefined) return work();
  // With a time, the note cannot name another event that gets this offset after a restore.
  const { timestampMs = event.timestampMs } = named;
  return unfinished.during({ type: 'event', ...name, timestampMs }, work);
}

/** The reverse of `claimOfEvent`. */
function writeNamed(text: string): WriteName {
  const parts = /^(.+\|[\w-]+):(\d{1,15})$/s.exec(text);
  if (parts === null) throw new RangeError('`write` must be as in the `first` of an erasure');
  return { writer: parts[1]!, sequence: Number(parts[2]) };
}

/** Keeps the write from returning. If it has done so already, this resolves with the position of its event. */
async function stopWrite(
  { logs }: Services,
  partition: FollowedPartition,
  room: string,
  write: WriteName,
): Promise<Position | undefined> {
  await noteEventErasure(logs, partition.client.topic, room, write);
  return partition.whenSynced(async () => {
    const stored = await partition.ask(({ writes }) =>
      writes.find(room, write.writer, write.sequence),
    );
    const event =
      typeof stored === 'object' ? await recordOrTrace(partition, room, stored.offset) : undefined;
    return event && { offset: event.offset, timestampMs: event.timestampMs };
  });
}

/** The second is also set for an event that was removed. */
async function eventToErase(
  partition: FollowedPartition,
  room: string,
  named: EventName,
): Promise<[shown: LogRecord | undefined, event: LogRecord | undefined]> {
  const shown = await partition.whenSynced(() => findEvent(partition, room, named));
  return [
    shown,
    shown ?? (await partition.despiteDamage(() => removedEvent(partition, room, named))),
  ];
}

/** What finds a resent event after a further restore. Undefined if the caller has named that. */
function lastingNameOf(event: LogRecord, named: EventName): Erased['first'] {
  const { firstOffset, acceptedMs, writer, sequence } = event;
  if (firstOffset === undefined || writer === undefined) return undefined;
  const first = { offset: firstOffset, timestampMs: acceptedMs };
  if (firstOffset === named.offset && acceptedMs === named.timestampMs) return undefined;
  if (hasSignedPosition(event, first)) return first;
  // A position that no server has signed may be that of another user's event, which a repeated erasure would take.
  const { offset, timestampMs } = event;
  return { offset, timestampMs, write: claimOfEvent({ writer, sequence }) };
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
  const { topic, room, offset, timestampMs, write } = erasure;
  const position = { offset, timestampMs };
  // The note stays for ever, and no page can bring back an event that has expired or whose room was deleted.
  const isGone =
    offset < partition.logStart || timestampMs <= ((await deletedMs(logs, erasure, NOBODY)) ?? -1);
  if (!isGone && !write) await noteEventErasure(logs, topic, room, position);
  const edits = await partition.despiteDamage(() =>
    editsNamed(partition, room, [write || claimOfEvent(position)]),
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
