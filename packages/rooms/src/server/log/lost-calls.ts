/**
 * Finds the calls of mutations that the log has, but that their database has lost in a restore or a failover.
 *
 * A bridge cannot tell these from a restart, so it notes each of them in the state topic. Pages then ask once about the
 * calls that they keep, and the database answers from its own record of calls.
 */
import type { Clock } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/utf8';
import type { App } from '../../app/rules.ts';
import type { AcceptedCall, CallRecords } from '../../mutations/call-records.ts';
import type { RoomLogs } from './room-logs.ts';
import { readRows } from './room-rows.ts';

/** A room of the state topic that no page can name. Its keys are the ids of the databases. */
export const ROOM = '\u0000incarnations';
const LOSSES_MAX = 8;

/** The database lacks changes that the log has in these topics. The log got none of them before `fromMs`. */
export interface FoundLoss {
  readonly topics: readonly string[];
  readonly fromMs: number;
}

/** See database-losses.ts. */
export interface DatabaseLoss extends FoundLoss {
  readonly foundMs: number;
  readonly mendedMs?: number;
}

export interface Note {
  readonly incarnation: string;
  /** Earlier calls may have run in another database, or in a schema that was uninstalled. */
  readonly sinceMs: number;
  /** When a bridge has last found a new incarnation. */
  readonly restartedMs?: number;
  /** The oldest first. */
  readonly losses?: readonly DatabaseLoss[] | undefined;
  /** Set if the last change of the note was that its losses are mended. */
  readonly isMended?: true;
}

export interface LostCallParts {
  readonly app: App;
  readonly logs: RoomLogs;
}

/** As `SourceLog.noteIncarnation`. Resolves with the loss if it is this call that has noted one. */
export async function noteIncarnation(
  logs: RoomLogs,
  clock: Clock,
  source: string,
  incarnation: string,
  findLoss?: () => Promise<FoundLoss | undefined>,
): Promise<FoundLoss | undefined> {
  const earlier = findLoss && (await notesOf(logs)).get(source);
  const found = earlier && earlier.incarnation !== incarnation ? await findLoss() : undefined;
  const nowMs = clock.wallTimeMs();
  let isNew = false;
  await logs.changeState(ROOM, source, (text) => {
    const stored = text === undefined ? undefined : (JSON.parse(text) as Note);
    isNew = stored?.incarnation !== incarnation;
    if (!isNew) return undefined;
    if (stored === undefined) return JSON.stringify({ incarnation, sinceMs: Math.floor(nowMs) });
    const restartedMs = Math.ceil(nowMs);
    const losses = found
      ? withLoss(stored.losses, { ...found, foundMs: restartedMs })
      : stored.losses;
    const note: Note = { incarnation, sinceMs: stored.sinceMs, restartedMs, losses };
    return JSON.stringify(note);
  });
  return isNew ? found : undefined;
}

/** Beyond the limit, the two oldest become one. */
function withLoss(earlier: readonly DatabaseLoss[] = [], loss: DatabaseLoss): DatabaseLoss[] {
  if (earlier.length < LOSSES_MAX) return [...earlier, loss];
  const [first, second, ...rest] = earlier as [DatabaseLoss, DatabaseLoss];
  const topics = [...new Set([...first.topics, ...second.topics])];
  return [{ ...second, topics, fromMs: Math.min(first.fromMs, second.fromMs) }, ...rest, loss];
}

/** To be called when the state topic has been read. */
export function watchRestarts(
  { app, logs }: LostCallParts,
  onRestart: () => void,
  onMended: () => void,
): void {
  if (databasesOf(app).length === 0) return;
  logs.state.partition.listen(ROOM, {
    onRecord({ value }) {
      const note = value === null ? undefined : parse(value);
      if (note?.isMended) onMended();
      else if (note?.restartedMs !== undefined) onRestart();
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

/**
 * The sequence numbers of the lost ones. Rejects if a database cannot tell now. Calls since the last noted restart count as kept,
 * unless a page doubts them: a bridge may have yet to note the next one.
 */
export async function lostCalls(
  { app, logs }: LostCallParts,
  topic: string,
  calls: readonly AcceptedCall[],
  areDoubted = false,
): Promise<number[]> {
  const databases = databasesOf(app, topic);
  if (databases.length === 0) return [];
  const notes = await notesOf(logs);
  const untilMs = lastRestartOf(notes) ?? -Infinity;
  let lost = calls.filter(({ acceptedMs }) => areDoubted || acceptedMs <= untilMs);
  let hasUnnotedRestart = false;
  for (const database of databases) {
    if (lost.length === 0) break;
    const { source, incarnation, missing } = await database.findMissing(lost);
    const note = notes.get(source);
    hasUnnotedRestart ||= incarnation !== note?.incarnation;
    lost = missing.filter(({ acceptedMs }) => acceptedMs >= (note?.sinceMs ?? Infinity));
  }
  // Without a restart, a missing call has run in a database that the app no longer uses.
  return lost
    .filter(({ acceptedMs }) => hasUnnotedRestart || acceptedMs <= untilMs)
    .map(({ sequence }) => sequence);
}

const parse = (value: Uint8Array): Note => JSON.parse(utf8Decode(value)) as Note;

export const notesOf = (logs: RoomLogs): Promise<Map<string, Note>> =>
  logs.state.partition.whenSynced(() => readNotes(logs));

/** As far as this server has read the state topic. */
export async function readNotes({ state }: RoomLogs): Promise<Map<string, Note>> {
  const rows = await readRows(state.partition, ROOM);
  return new Map(rows.map(({ key, value }) => [key!, parse(value!)]));
}

function lastRestartOf(notes: ReadonlyMap<string, Note>): number | undefined {
  const times = [...notes.values()].flatMap((note) => note.restartedMs ?? []);
  return times.length > 0 ? Math.max(...times) : undefined;
}

/** Whether any mutation, or any of this topic, runs in a database. */
export function hasDatabase(app: App, topic?: string): boolean {
  return app.mutations !== undefined && databasesOf(app, topic).length > 0;
}

function databasesOf(app: App, topic?: string): CallRecords[] {
  const databases = new Set<CallRecords>();
  for (const mutation of app.mutations?.values() ?? [])
    if (mutation.callRecords && (topic === undefined || mutation.topic.name === topic))
      databases.add(mutation.callRecords);
  return [...databases];
}
