/** Erases how far a user has read. Markers have no author and no index by user, so this looks into each room. */
import { markerKeyOf } from '../readers/read-marker.ts';
import type { Services } from '../services.ts';
import { NOBODY, erasureMarks } from './files.ts';
import { inSteps } from './steps.ts';

const ROOMS_PER_STEP = 200;
/** The server's own rooms sort in front of this. */
const BEFORE_APP_ROOMS = '\u0001';

/** Resolves with their number. The caller requests the erasure of the state topic, and then waits for its store. */
export async function eraseReadMarkers(
  { logs, serverWriter }: Services,
  user: string,
  topics: readonly string[],
): Promise<number> {
  const { partition } = logs.state;
  const keys = topics.flatMap((topic) => [
    markerKeyOf(topic, user, 'offset'),
    markerKeyOf(topic, user, 'timestampMs'),
  ]);
  await partition.sync();
  let count = 0;
  for (let after = BEFORE_APP_ROOMS; ;) {
    const step = await partition.ask(({ rooms, rows }) => {
      const found: { readonly room: string; readonly own: readonly string[] }[] = [];
      for (const room of rooms.names(after)) {
        // A tombstone counts too, because an interrupted call may have written no mark behind it.
        found.push({ room, own: keys.filter((key) => rows.get(room, key, true) !== undefined) });
        if (found.length === ROOMS_PER_STEP) break;
      }
      return found;
    });
    await inSteps(step, async ({ room, own }) => {
      if (own.length === 0) return;
      count += own.length;
      const before = partition.nextOffset;
      await inSteps(own, (key) => logs.changeState(room, key, () => null));
      for (const mark of erasureMarks(0, new Map(own.map((key) => [key, before]))))
        await serverWriter.append(logs.state, { room, key: null, author: NOBODY }, mark);
    });
    if (step.length < ROOMS_PER_STEP) return count;
    after = step.at(-1)!.room;
    await partition.changes.pause(0);
  }
}
