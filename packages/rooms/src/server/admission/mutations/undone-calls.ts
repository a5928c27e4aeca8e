/**
 * A call in a database must not run on rows that a restore has taken back behind what its user had seen. Nobody knows which
 * rows its statements depend on, so any loss in its topic counts. If a loss is only possible, or is in another topic, the call
 * is *confined*: it may run, but must show nothing outside the room in which it was made.
 */
import type { Confinement } from '../../../mutations/outside-call.ts';
import { splitName } from '../../../queries/tables.ts';
import { isDuring, noteOf } from '../../log/database-losses.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { restoredMsOf } from '../../log/restore-time.ts';
import { isUndoneUpTo } from '../../log/undone-states.ts';
import type { Refused } from '../../log/writes/write.ts';
import type { Services } from '../../services.ts';
import { shownBy } from '../seen-basis.ts';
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

/** A view may hide a row by a change that is lost. Only for its own topic does a call tell what its tab had shown. */
function confinementOf({ app }: Services, write: SentWrite): Confinement {
  const viewed = [...(app.rulesOf(write.room)?.view?.keys() ?? [])].map((it) => splitName(it)[0]);
  return {
    allows: ({ room, topic }) =>
      room === write.room && (topic === write.topic || !viewed.includes(topic)),
  };
}

/** `incarnation` is that of the database in which the call is about to run. Rejects if the call has to wait. */
export async function whyUndone(
  services: Services,
  partition: FollowedPartition,
  write: SentWrite,
  { atMs, proofCount }: Arrival,
  incarnation: string,
): Promise<Refused | Confinement | undefined> {
  const { boundMs, offset, hasView, isWatched } = shownBy(write);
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
  return isConfined ? confinementOf(services, write) : undefined;
}
