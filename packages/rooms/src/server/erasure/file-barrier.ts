/**
 * Keeps new bytes out of the store while an erasure that would take them has its note. So whoever finishes the erasure knows that the
 * stored files are older. Their times would not tell that after a copy of the store, nor would an index built from a compacted log.
 */
import { FileError } from '../files/contents/errors.ts';
import { countRows, rowsIn } from '../log/room-rows.ts';
import type { Services } from '../services.ts';
import { isBeingDeleted } from './unfinished.ts';

/** A room of the state topic that no page can name. The key of each row is a `Scope` as JSON. */
export const POSTPONED = '\u0000postponed';

/** A running server takes up another's note within two minutes. */
const WAIT_MS_MAX = 150_000;
const POLL_MS = 1000;

interface Scope {
  readonly type: string;
  readonly room?: string;
  readonly owner?: string;
}

const heldUp = (): FileError =>
  new FileError('Unavailable', 'an earlier erasure of this room or user must be finished first');

function isPostponed({ logs }: Services, room: string, owner: string | null): Promise<boolean> {
  const { partition } = logs.state;
  const covers = (it: Scope): boolean =>
    it.type === 'room' ? it.room === room : it.owner === owner;
  return partition.whenSynced(async () => {
    if ((await countRows(partition, POSTPONED)) === 0) return false;
    for await (const notes of rowsIn(partition, POSTPONED))
      if (notes.some(({ key }) => covers(JSON.parse(key!) as Scope))) return true;
    return false;
  });
}

/** For an upload, which its device tries again. */
export async function rejectIfPostponed(
  services: Services,
  room: string,
  owner: string,
): Promise<void> {
  if (await isPostponed(services, room, owner)) throw heldUp();
}

/** For a file of server code. It has no reference yet, so any deletion of its room would take it, too. */
export async function waitForErasures(
  services: Services,
  room: string,
  owner: string | null,
): Promise<void> {
  const { clock, logs } = services;
  const untilMs = clock.monotonicMs() + WAIT_MS_MAX;
  // A deletion writes the second note before it removes the first, so this order misses neither.
  while ((await isBeingDeleted(services, room)) || (await isPostponed(services, room, owner))) {
    if (clock.monotonicMs() >= untilMs) throw heldUp();
    await logs.state.partition.changes.pause(POLL_MS);
  }
}
