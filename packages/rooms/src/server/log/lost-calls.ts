/**
 * Finds the calls of mutations that the log has, but that their database has lost in a restore or a failover.
 *
 * A bridge cannot tell these from a restart, so it notes each of them in the state topic. Pages then ask once about the
 * calls that they keep, and the database answers from its own record of calls.
 */
import { utf8Decode } from '@odradek/protocol/utf8';
import type { App } from '../../app/rules.ts';
import type { AcceptedCall, CallRecords } from '../../mutations/call-records.ts';
import type { RoomLogs } from './room-logs.ts';
import { readRows } from './room-rows.ts';

/** A room of the state topic that no page can name. Its keys are the ids of the databases. */
const ROOM = '\u0000incarnations';

interface Note {
  readonly incarnation: string;
  /** Earlier calls may have run in another database, or in a schema that was uninstalled. */
  readonly sinceMs: number;
  /** When a bridge has last found a new incarnation. */
  readonly restartedMs?: number;
}

export interface LostCallParts {
  readonly app: App;
  readonly logs: RoomLogs;
}

/** As `SourceLog.noteIncarnation`. */
export const noteIncarnation = (
  logs: RoomLogs,
  source: string,
  incarnation: string,
  nowMs: number,
): Promise<void> =>
  logs.changeState(ROOM, source, (text) => {
    const stored = text === undefined ? undefined : (JSON.parse(text) as Note);
    if (stored?.incarnation === incarnation) return undefined;
    const note: Note = stored
      ? { ...stored, incarnation, restartedMs: Math.ceil(nowMs) }
      : { incarnation, sinceMs: Math.floor(nowMs) };
    return JSON.stringify(note);
  });

/** To be called when the state topic has been read. */
export function watchRestarts({ app, logs }: LostCallParts, onRestart: () => void): void {
  if (databasesOf(app).length === 0) return;
  logs.state.partition.listen(ROOM, {
    onRecord({ value }) {
      if (value !== null && parse(value).restartedMs !== undefined) onRestart();
    },
  });
}

/** The calls in this topic that were accepted up to the result may be lost. */
export async function restartedMs(
  { app, logs }: LostCallParts,
  topic: string,
): Promise<number | undefined> {
  if (databasesOf(app, topic).length === 0) return undefined;
  return lastRestartOf(await notesOf(logs));
}

/** The sequence numbers of the lost ones. Rejects if a database cannot tell now. */
export async function lostCalls(
  { app, logs }: LostCallParts,
  topic: string,
  calls: readonly AcceptedCall[],
): Promise<number[]> {
  const databases = databasesOf(app, topic);
  if (databases.length === 0) return [];
  const notes = await notesOf(logs);
  const untilMs = lastRestartOf(notes) ?? -Infinity;
  let lost = calls.filter(({ acceptedMs }) => acceptedMs <= untilMs);
  for (const database of databases) {
    if (lost.length === 0) break;
    const { source, missing } = await database.findMissing(lost);
    const sinceMs = notes.get(source)?.sinceMs ?? Infinity;
    lost = missing.filter(({ acceptedMs }) => acceptedMs >= sinceMs);
  }
  return lost.map(({ sequence }) => sequence);
}

const parse = (value: Uint8Array): Note => JSON.parse(utf8Decode(value)) as Note;

async function notesOf({ state: { partition } }: RoomLogs): Promise<Map<string, Note>> {
  const rows = await partition.whenSynced(() => readRows(partition, ROOM));
  return new Map(rows.map(({ key, value }) => [key!, parse(value!)]));
}

function lastRestartOf(notes: ReadonlyMap<string, Note>): number | undefined {
  const times = [...notes.values()].flatMap((note) => note.restartedMs ?? []);
  return times.length > 0 ? Math.max(...times) : undefined;
}

function databasesOf(app: App, topic?: string): CallRecords[] {
  const databases = new Set<CallRecords>();
  for (const mutation of app.mutations?.values() ?? [])
    if (mutation.callRecords && (topic === undefined || mutation.topic.name === topic))
      databases.add(mutation.callRecords);
  return [...databases];
}
