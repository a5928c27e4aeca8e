/**
 * Tells a restore of the database from a restart: only after a restore does the log have a position that the database has never given.
 * Calls that pages had made on the lost state are then refused or confined. For that only an app with mutations in a database is examined.
 * Rules must not read the lost state either (stale-rights.ts).
 */
import type { BridgePort, FoundLoss, SourceLog } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import { COLLECTOR_ROW } from '../schema/newest.ts';
import { readMemory } from './accepted-options.ts';
import { bookkeeping, type ReservedConnection } from './connection.ts';

/** A position is at least this many times the time in milliseconds at which it was given. */
const POSITIONS_PER_MS = 100;
/** How far the clock of the database may be ahead of those of the servers. */
const SKEW_MS = 300_000;

export const IS_COLLECTED: string = `(select incarnation is not distinct from odradek.incarnation() from ${COLLECTOR_ROW} as it)`;

/** What this file needs of the class `Cursors`, which calls it. */
interface Cursors {
  readonly sql: ReservedConnection;
  readonly port: BridgePort;
  readonly log: SourceLog;
  readonly topics: readonly string[];
  readonly rows: string;
  readonly polling: string;
}

interface Polled {
  readonly cursors: readonly { topic: string; generation: number; goal: number }[];
}

function topicsWithCalls({ app }: BridgePort): Set<string> {
  const all = [...(app.mutations?.values() ?? [])];
  return new Set(all.filter((it) => it.runOutside).map((it) => it.topic.name));
}

/** A call can change the rows of any synced topic, not only of its own. */
async function examinedTopics({ sql, port }: Cursors): Promise<Set<string>> {
  const withCalls = topicsWithCalls(port);
  if (withCalls.size === 0) return withCalls;
  const [synced] = await sql.run<[string[]]>(
    bookkeeping('select to_json(array(select topic from odradek.audiences))::text as answer'),
  );
  return new Set([...withCalls, ...synced.filter((it) => port.app.topics.has(it))]);
}

/** What the database knows of a topic in this log. */
interface Known {
  /** The last position that the cursor names. */
  readonly position: number;
  /** Whether a reconciliation may have written later positions, which are in no outbox. */
  readonly mayBeBehind: boolean;
}

const knownOf = ({ rows }: Pick<Cursors, 'rows'>, topic: string): string => `
  select json_build_object(
    'position', greatest(position, (select max((value ->> 'position')::bigint) from jsonb_each(witnesses))),
    'mayBeBehind', witnesses = '{}' or it.generation < topics.generation + requests
  )::text as answer
  from ${rows} as it left join odradek.topics using (topic) where topic = ${literal(topic)}`;

/**
 * The sequence is only the last resort. `pg_dump` reads it later than the tables, and the first round after a restore moves it
 * past all lost positions.
 */
const hasGiven = (topic: string, position: number, { mayBeBehind }: Known): string => `
  select (
    exists (select from odradek.outbox where topic = ${literal(topic)} and position = ${position})
    or ${mayBeBehind === true} and not ${IS_COLLECTED} and ${position} <= coalesce(pg_sequence_last_value('odradek.positions'), 0)
  )::text as answer`;

/** Whether the database has been replaced by a dump. A restart and a failover change only the first part of an incarnation. */
const IS_FROM_DUMP = `(
  select substring(incarnation from ' .*') is distinct from substring(odradek.incarnation() from ' .*') from ${COLLECTOR_ROW} as it
)`;

/** Resolves with the time from which the database has lost changes of the topic, or with undefined. */
async function lossIn(
  cursors: Pick<Cursors, 'sql' | 'log' | 'rows'>,
  topic: string,
  trustsSequence: boolean,
): Promise<number | undefined> {
  const { sql, log } = cursors;
  const [known = { position: 0, mayBeBehind: false }] = await sql.run<[Known?]>(
    bookkeeping(knownOf(cursors, topic)),
  );
  const afterMs = Math.floor(known.position / POSITIONS_PER_MS) - SKEW_MS;
  const last = await log.lastPosition(topic, afterMs);
  if (last <= known.position) return undefined;
  const mayBeBehind = known.mayBeBehind && trustsSequence;
  const [isGiven] = await sql.run<[boolean]>(
    bookkeeping(hasGiven(topic, last, { ...known, mayBeBehind })),
  );
  return isGiven ? undefined : afterMs;
}

/** As `findLoss`, for the rows of one topic. It does not rely on the sequence of a dump. */
export async function mayHaveLost(
  cursors: Pick<Cursors, 'sql' | 'log' | 'rows'>,
  topic: string,
): Promise<boolean> {
  const [[isFromDump, isSynced]] = await cursors.sql.run<[[boolean, boolean]]>(
    bookkeeping(
      `select json_build_array(${IS_FROM_DUMP}, exists (select from odradek.topics where topic = ${literal(topic)}))::text as answer`,
    ),
  );
  // A backup may be older than the topic's first audience.
  const wasSynced =
    isSynced || ((await readMemory(cursors.log, topic))?.definitions.length ?? 0) > 0;
  return wasSynced && (await lossIn(cursors, topic, !isFromDump)) !== undefined;
}

/** To be called for a new incarnation of the database, before the bridge collects or writes. */
export async function findLoss(cursors: Cursors): Promise<FoundLoss | undefined> {
  const topics: string[] = [];
  let fromMs = Infinity;
  for (const topic of await examinedTopics(cursors)) {
    const afterMs = await lossIn(cursors, topic, true);
    if (afterMs === undefined) continue;
    topics.push(topic);
    fromMs = Math.min(fromMs, afterMs);
  }
  return topics.length > 0 ? { topics, fromMs } : undefined;
}

/** Tells the log when the topics of a loss have been reconciled. */
export async function noteMending(cursors: Cursors): Promise<void> {
  const { sql, port, log } = cursors;
  const unmended = topicsWithCalls(port).size > 0 ? await log.unmended() : undefined;
  if (unmended === undefined) return;
  const { incarnation, topics } = unmended;
  // The first round of an incarnation is what asks for the reconciliations.
  const [hasAsked, polled] = await sql.run<[boolean, Polled]>(
    bookkeeping(
      `select (${IS_COLLECTED} and odradek.incarnation() = ${literal(incarnation)})::text as answer`,
      cursors.polling,
    ),
  );
  const hasAllCursors = polled.cursors.length === cursors.topics.length;
  const isReconciled = polled.cursors.every(
    ({ topic, generation, goal }) => !topics.includes(topic) || generation >= goal,
  );
  if (hasAsked && hasAllCursors && isReconciled) await log.noteMended(incarnation);
}
