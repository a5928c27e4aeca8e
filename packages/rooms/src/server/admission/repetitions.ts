/** An update of a set may repeat what the room had at some time, to keep it for a restore. That must not undo a deletion. */
import { deletedMs } from '../log/history.ts';
import type { Accepted, Outcome, Prepared } from '../log/writes/write.ts';
import { NO_RECORD, type Resent } from './lost-writes.ts';

export async function decideRepetition(
  { sender, write, authorize }: Resent,
  sinceMs: number,
): Promise<Accepted | Prepared | Outcome> {
  const lastDeletionMs = await deletedMs(sender.services.logs, write, sender.author);
  return sinceMs <= (lastDeletionMs ?? -1) ? NO_RECORD : authorize();
}
