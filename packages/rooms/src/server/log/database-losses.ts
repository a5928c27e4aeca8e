/**
 * Remembers when a database has lost changes that the rooms had shown. A bridge finds that out when it notes a new incarnation
 * (lost-calls.ts). The loss is *mended* when the rooms follow the restored tables again.
 */
import type { Clock } from '@odradek/ports';
import type { Position } from '../../records/room-record.ts';
import { hasNoRowBehind } from '../../store/state/rooms.ts';
import type { RoomLogs } from './room-logs.ts';
import { ROOM, notesOf, readNotes, type DatabaseLoss, type Note } from './lost-calls.ts';
import { unstampedMs } from './undone-states.ts';

/** The unit of a page's time bound (client/undone.ts). */
const SECOND_MS = 1000;

export interface Unmended {
  readonly incarnation: string;
  readonly topics: readonly string[];
}

/** As `SourceLog.unmended`. */
export async function unmendedOf(logs: RoomLogs, source: string): Promise<Unmended | undefined> {
  const note = (await readNotes(logs)).get(source);
  const open = (note?.losses ?? []).filter(({ mendedMs }) => mendedMs === undefined);
  if (open.length === 0) return undefined;
  return { incarnation: note!.incarnation, topics: open.flatMap(({ topics }) => topics) };
}

/** As `SourceLog.noteMended`. */
export async function noteMended(
  logs: RoomLogs,
  clock: Clock,
  source: string,
  incarnation: string,
): Promise<void> {
  // No state with a time bound of the noted second may be from before the mending.
  await new Promise<void>((resolve) => clock.setTimeout(resolve, SECOND_MS));
  const mendedMs = Math.floor(clock.wallTimeMs() / SECOND_MS) * SECOND_MS;
  await logs.changeState(ROOM, source, (text) => {
    const note = text === undefined ? undefined : (JSON.parse(text) as Note);
    if (note?.incarnation !== incarnation) return undefined;
    if (note.losses?.every((it) => it.mendedMs !== undefined) ?? true) return undefined;
    const losses = note.losses!.map((it) => ({ mendedMs, ...it }));
    return JSON.stringify({ ...note, losses, isMended: true } satisfies Note);
  });
}

/** What the log has noted of the database that has this incarnation. Rejects while no bridge has looked at it. */
export async function noteOf(logs: RoomLogs, incarnation: string): Promise<Note | undefined> {
  const isIt = (note: Note): boolean => note.incarnation === incarnation;
  const known = [...(await readNotes(logs)).values()].find(isIt);
  if (known !== undefined) return known;
  const notes = [...(await notesOf(logs)).values()];
  // A log that has never had a bridge has shown nothing of any database.
  if (notes.length === 0 || notes.some(isIt)) return notes.find(isIt);
  const error = new Error('the database was restarted or restored, and no bridge has seen it yet');
  throw Object.assign(error, { retriable: true });
}

/** Whether a state with this time bound is from between the backup and the mending. */
export const isDuring = ({ fromMs, mendedMs = Infinity }: DatabaseLoss, boundMs: number): boolean =>
  boundMs + SECOND_MS > fromMs && boundMs < mendedMs;

/** Whether a copy of a room's rows may have changes that the database has lost. */
export async function mayShowLostRows(
  logs: RoomLogs,
  { topic, room }: { readonly topic: string; readonly room: string },
  { offset, timestampMs }: Position,
): Promise<boolean> {
  const timeMs = unstampedMs(timestampMs);
  const losses = [...(await readNotes(logs)).values()]
    .flatMap((note) => note.losses ?? [])
    .filter((loss) => loss.topics.includes(topic) && isDuring(loss, timeMs));
  if (losses.length === 0) return false;
  if (losses.some(({ mendedMs }) => mendedMs === undefined)) return true;
  // The position of a quiet room keeps its time after the mending.
  return logs
    .of(topic, room)
    .partition.ask(({ rooms }) => !hasNoRowBehind(rooms.get(room), offset));
}
