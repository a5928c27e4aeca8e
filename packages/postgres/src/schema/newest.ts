/**
 * Queries for the rows that change in every round, and for the tables that serve as queues.
 *
 * While a session holds an old snapshot, Postgres keeps each version of a row, and a usual query visits them all. So the
 * indexes of `odradek.collector` and `odradek.cursors` end with a value that increases with each round, and these queries
 * stop at the first version that they see. That order only saves work. They give the same rows without these indexes, and
 * after a clock has gone back.
 */

const NEWEST_FIRST = 'order by topic desc, log desc, seen_at desc limit 1';

/** `now()` is the start of the transaction. After a wait for the row's lock, it would sort the row behind earlier versions. */
export const MARK_AS_SEEN = 'seen_at = clock_timestamp()';

/** The only row of `odradek.collector`, with its `tuple`. */
export const COLLECTOR_ROW = `(
  select ctid as tuple, * from odradek.collector order by pg_snapshot_xmax(snapshot::pg_snapshot) desc limit 1
)`;

/** A statement whose caller has locked `odradek.turn`. */
export const updatingCollector = (changes: string): string =>
  `update odradek.collector set ${changes} where ctid = (select tuple from ${COLLECTOR_ROW} as it)`;

const newestCursor = (condition: string, locking = ''): string =>
  `(select ctid as tuple, * from odradek.cursors as stored where ${condition} ${NEWEST_FIRST} ${locking})`;

/** One cursor, or none. The arguments are expressions, in which the name of a column has to be qualified. */
export const cursorOf = (log: string, topic: string, locking?: 'for update'): string =>
  newestCursor(`stored.topic = ${topic} and stored.log = ${log}`, locking);

/** The cursors of one log for an array of different topics. */
export const cursorsOfLog = (log: string, topics: string): string => `(
  select found.* from unnest(${topics}) as asked (name), lateral ${cursorOf(log, 'asked.name')} as found
)`;

/** Skips from each cursor to the next, past its earlier versions. */
const walking = (first: string, next: string): string => `(
  with recursive walked as (
    ${newestCursor(first)}
    union all select found.* from walked, lateral ${newestCursor(next)} as found
  ) select * from walked
)`;

/** The cursors of all logs for one topic. */
export const cursorsOfTopic = (topic: string): string =>
  walking(`stored.topic = ${topic}`, 'stored.topic = walked.topic and stored.log < walked.log');

/** For each topic that has cursors, one of them. */
export const CURSOR_OF_EACH_TOPIC: string = walking('true', 'stored.topic < walked.topic');

export const ALL_CURSORS: string = `(
  select found.* from ${CURSOR_OF_EACH_TOPIC} as named, lateral ${cursorsOfTopic('named.topic')} as found
)`;

/**
 * Two statements that change those of the `cursors` that meet a condition. They need read committed. The first locks the
 * rows in the order of their topics, as all statements do that change several. The second then finds the versions that
 * the first may have waited for.
 */
export function changingCursors(
  change: string,
  cursors: string,
  condition: string,
  verb: 'select' | 'perform' = 'select',
): string {
  const chosen = `(select * from ${cursors} as cursors where ${condition} order by topic, log) as chosen`;
  return `${verb} count(*) from ${chosen}, lateral ${cursorOf('chosen.log', 'chosen.topic', 'for update')} as locked;
    ${change} where ctid = any(array(select tuple from ${chosen})) and ${condition}`;
}

/** The rows of `odradek.changes` that are committed and not yet collected. The deleted ones are of earlier transactions. */
export const NEW_CHANGES = `(
  select found.* from odradek.new_transactions(),
  lateral (select * from odradek.changes where transaction between low and high offset 0) as found
)`;
