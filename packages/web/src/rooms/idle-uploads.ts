/** Tells the app if the device has files, but the page has not loaded the code that uploads them and removes erased ones. */
import type { Clock } from '@odradek/ports';
import { RoomError } from '@odradek/rooms/client';
import { openClients } from '../files/open-clients.ts';

/** A page has so long to load the code lazily. */
const WAIT_MS = 30_000;

/** Returns the function to call when the client closes. */
export function watchIdleUploads(
  clock: Clock,
  isNeeded: () => Promise<boolean>,
  report: (error: unknown) => void,
): () => void {
  async function check(): Promise<void> {
    if (openClients.onOpen || !(await isNeeded())) return;
    const reason =
      'this page neither sends files nor removes erased ones: call uploads(rooms) at its start';
    report(new RoomError({ errorName: 'FilesNotLoaded', reason }));
  }
  const timer = clock.setTimeout(() => void check().catch(report), WAIT_MS);
  return () => clock.clearTimeout(timer);
}
