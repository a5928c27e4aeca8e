/** What a restore of the server means for the copies of a topic: which are from before it, and which own records it has lost. */
import type { Want } from '../link.ts';
import { copyKeyOf, type CopiedRecord, type CopyHead, type CopyName } from '../storage/format.ts';
import { isClearlyBefore, isUndone, reachedOf, type Reached } from '../undone.ts';
import type { Context, RoomState } from './part.ts';
import { reachedBy } from './seeds.ts';

type Lane = Omit<CopyName, 'kind'>;

/**
 * The keys of the copies from before `restoredAt`, which is as in `CopyChange`. A tab has seen that restore, but its session may
 * have crashed before the storage has lost them.
 */
export function* copiesBefore(
  { cache }: Context,
  lane: Lane,
  restoredAt: number,
): Iterable<string> {
  // The numbers begin anew when the storage is cleared.
  if (restoredAt > cache.stampAt(-1, 0).connection) return;
  for (const [key, { room, topic, live }] of cache.heads) {
    const isOfLane = room === lane.room && topic.split('?')[0] === lane.topic;
    if (isOfLane && live && live.connection < restoredAt && !cache.verified.has(key)) yield key;
  }
}

/**
 * If a preloaded answer proves a restore, the earlier copies of its topic end as if the server had told of it. Otherwise a reload
 * would bring them back. It takes an answer that ends with a blank record, because only that has the offset of its whole partition.
 */
export function endUndoneCopies(
  { cache }: Context,
  room: RoomState,
  topic: string,
  { seed, undoneBy }: Pick<Want<'rows'>, 'seed' | 'undoneBy'>,
): void {
  const preloaded = seed?.records.at(-1)!.key === null ? reachedBy(seed) : undoneBy;
  if (preloaded === undefined) return;
  const stateOf = (it: CopyHead): Reached => reachedOf(it.position, it.knownAtMs, it.boundMs);
  const earlier = [...cache.heads.values()].filter(
    (it) =>
      it.kind === 'rows' &&
      it.room === room.name &&
      it.topic.split('?')[0] === topic &&
      isClearlyBefore(stateOf(it), preloaded),
  );
  // The tab may have its proof from a state that the storage has never had.
  if (preloaded !== undoneBy && !earlier.some((it) => isUndone(stateOf(it), preloaded))) return;
  const open = earlier.filter((it) => !cache.spare.has(copyKeyOf(it)));
  for (const key of earlier.map(copyKeyOf))
    if (cache.spare.has(key)) cache.drop(key);
    else cache.doubted.add(key);
  if (!room.isOpen) for (const head of open) room.restartCopy(head);
}

/**
 * For own records that the outbox does not keep, because they are old or their server was. They count as lost if they
 * have not come back, and no later record of the old copy has.
 */
export function reportLosses(
  { outbox, report }: Context,
  { room, topic }: Lane,
  doubted: readonly CopiedRecord[],
  now: readonly CopiedRecord[],
): void {
  const timestamps = new Map(now.map(({ offset, timestampMs }) => [offset, timestampMs]));
  const intactOffset = doubted
    .filter(({ offset, timestampMs }) => timestamps.get(offset) === timestampMs)
    .reduce((highest, { offset }) => Math.max(highest, offset), -1);
  const lost = new Set(doubted.filter((it) => it.offset > intactOffset).map((it) => it.sequence));
  for (const { outcome, sequence, ...write } of outbox.receipts.values())
    if (write.room === room && write.topic === topic && write.body === undefined)
      if (outcome?.state === 'sent' && outcome.offset > intactOffset) lost.add(sequence);
  for (const { sequence } of [...now, { sequence: undefined }]) lost.delete(sequence);
  for (const sequence of lost) if (outbox.watches(room, topic, sequence!)) lost.delete(sequence);
  if (lost.size === 0) return;
  outbox.forget(({ sequence }) => lost.has(sequence));
  const reason = `the server may no longer have ${lost.size} of the records that it had accepted from here for ${topic}: it was restored from a backup, or their retention has ended`;
  report({ errorName: 'RecordsLost', reason }, room);
}
