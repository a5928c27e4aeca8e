/**
 * A call in a database must not run on rows that a restore has taken back behind what its user had seen. Nobody knows which
 * rows its statements depend on, so any loss in its topic counts. If a loss is only possible, or is in another topic, the call
 * is *confined*: it may run, but must show either nothing new, or exactly what its first run has shown.
 */
import { utf8Encode } from '@odradek/protocol/utf8';
import type { Confinement, ShownValue } from '../../../mutations/outside-call.ts';
import { splitName } from '../../../queries/tables.ts';
import type { OutsideChange } from '../outside-change.ts';
import { proofOfShown } from '../shown-proofs.ts';
import { validateChange } from '../validate-change.ts';
import { isDuring, noteOf } from '../../log/database-losses.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { restoredMsOf } from '../../log/restore-time.ts';
import { isUndoneUpTo } from '../../log/undone-states.ts';
import type { Refused } from '../../log/writes/write.ts';
import type { Services } from '../../services.ts';
import { ORIGIN_UNREADABLE, hasProof, seenBy, shownBy } from '../seen-basis.ts';
import type { SentWrite } from '../validate-form.ts';

export const UNDONE: Refused = {
  errorName: 'Superseded',
  reason: 'a restore has taken back changes that this page may have shown when the call was made',
};

/** The moment at which a call has reached this server. */
export interface Arrival {
  readonly atMs: number;
  /** As in `Claimed`. */
  readonly proofCount: number;
}

/** A page that forges a proof gains no more than by `resend()`. */
async function whyExceeded(
  services: Services,
  write: SentWrite,
  writer: string,
  values: readonly ShownValue[],
): Promise<string | undefined> {
  if (values.length === 0) return undefined;
  const { room, topic, sequence } = write;
  const outside = values.find((it) => it.room !== room || it.topic !== topic);
  if (outside)
    return `it would put a value into the topic ${outside.topic} of the room ${outside.room}`;
  if (!hasProof(write))
    return 'it would show a value, and no first run is known to have shown that';
  const viewed = [...(services.app.rulesOf(room)?.view?.keys() ?? [])];
  if (viewed.some((it) => splitName(it)[0] === topic))
    return 'a view may now show its values to more readers than at first';
  const changes: OutsideChange[] = [];
  for (const { key, value, version, isOfTable } of values) {
    const change = await validateChange(services, room, topic, {
      ...{ position: 0, transaction: '', author: null, hasMore: false },
      ...{ key, value: utf8Encode(value), version, isOfTable },
    });
    if (typeof change === 'string') return 'one of its values does not fit the topic';
    changes.push(change);
  }
  return proofOfShown(services, { room, topic, writer, sequence }, changes) === write.origin
    ? undefined
    : 'it would show other values than its first run';
}

/** `incarnation` is that of the database in which the call is about to run. Rejects if the call has to wait. */
export async function whyUndone(
  services: Services,
  partition: FollowedPartition,
  write: SentWrite,
  writer: string,
  { atMs, proofCount }: Arrival,
  incarnation: string,
): Promise<Refused | Confinement | undefined> {
  const isProven = write.acceptedMs !== undefined && hasProof(write);
  if (!isProven && seenBy(write) === 'unreadable') return ORIGIN_UNREADABLE;
  // The proof of an accepted call has replaced what its tab had shown.
  const { boundMs = write.acceptedMs, offset, hasView, isWatched } = shownBy(write);
  const note = await noteOf(services.logs, incarnation);
  // An accepted call gets here only if the database has lost it.
  let isConfined = write.acceptedMs !== undefined;
  for (const loss of note?.losses ?? []) {
    const { topics, fromMs, foundMs } = loss;
    // A page that says nothing had made the call by the time of its arrival.
    const isAffected =
      boundMs === undefined ? atMs >= fromMs && atMs < foundMs : isDuring(loss, boundMs);
    if (isAffected && topics.includes(write.topic)) return UNDONE;
    isConfined ||= isAffected;
  }
  if (boundMs !== undefined) {
    // If the log has gone back too, it cannot tell what the database has lost. One that has run without a break has lost nothing.
    const hasRunSince = note !== undefined && (note.restartedMs ?? note.sinceMs) < boundMs;
    // Pages repeat their accepted calls after such a restore, and most of them were made on the lost effects of others.
    const needsItsState = hasView || (!hasRunSince && write.acceptedMs === undefined);
    const claimed = { partition, proofCount, boundMs, isWatched };
    if (needsItsState && offset !== undefined && (await isUndoneUpTo(claimed, offset)))
      return UNDONE;
    isConfined ||= !hasRunSince && (await restoredMsOf(partition)) > boundMs;
  }
  return isConfined
    ? { whyExceeded: (values) => whyExceeded(services, write, writer, values) }
    : undefined;
}
