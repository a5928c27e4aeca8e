/** Tells the app if the device has files to upload, but the page has not loaded the code that would upload them. */
import type { Clock } from '@odradek/ports';
import { RoomError } from '@odradek/rooms/client';
import { openClients } from '../files/open-clients.ts';
import type { Unsent } from '../users/user-data.ts';

/** A page has so long to load the code lazily. */
const WAIT_MS = 30_000;

/** Returns the function to call when the client closes. */
export function watchIdleUploads(
  clock: Clock,
  count: () => Promise<readonly Unsent[]>,
  report: (error: unknown) => void,
): () => void {
  async function check(): Promise<void> {
    if (openClients.onOpen || !(await count()).some(({ pending }) => pending > 0)) return;
    const reason = 'this page does not send its unsent files: call uploads(rooms) at its start';
    report(new RoomError({ errorName: 'FilesNotLoaded', reason }));
  }
  const timer = clock.setTimeout(() => void check().catch(report), WAIT_MS);
  return () => clock.clearTimeout(timer);
}
