/**
 * Takes what an erasure covers out of the schema `odradek`. Changes that a log has yet to get are only counted, because that
 * log may be another deployment's.
 */
import type { Clock } from '@odradek/ports';
import { inTime, type ErasedInDatabase, type LeftInDatabase } from '@odradek/rooms/bridges';
import { literal, type Pool } from '../pool.ts';
import { ReservedConnection, bookkeeping, isLockTimeout, texts } from './connection.ts';

/** Another bridge takes over from a stalled one within this time. */
const RELAY_MS_MAX = 5000;
const POLL_MS = 50;
const COUNT_MS_MAX = 10_000;
const ERASE_MS_MAX = 70_000;
const ATTEMPTS_MAX = 5;
const COUNTED_MAX = 1000;
const ERASED_REASON = '"reason":"its reason was erased"}';

const UNTIL_RELAYED =
  'every log has got the changes that wait in odradek.changes and odradek.outbox, and you erase again. If a log is gone for good, such as one that a restore has replaced, call bridge.retireSilentLogs() first';
const UNTIL_DELETED =
  "you delete the published changes without an author from odradek.rejected, because they may be the user's";

/** Its table still has this value, so the entry shows nothing that was deleted or blanked there. */
const IS_IN_TABLE = `exists (
  select from odradek.shown where place = odradek.place(rejected.topic, rejected.room, rejected.key)
    and digest = hashtextextended(rejected.value collate "C", rejected.version)
)`;

/** Waits for the changes that were committed before the call, and counts those that are still in the database. */
export function awaitRelay(
  pool: Pool,
  clock: Clock,
  erased: ErasedInDatabase,
): Promise<readonly LeftInDatabase[]> {
  return ifInstalled(pool, clock, RELAY_MS_MAX + COUNT_MS_MAX, async (run) => {
    const endMs = clock.monotonicMs() + RELAY_MS_MAX;
    const [[time, lastId]] = await run<[[string, number]]>(
      'select json_build_array(now(), (select coalesce(max(id), 0) from odradek.changes))::text as answer',
    );
    const isEarlier = `noted_at <= ${literal(time)}::timestamptz`;
    const isCovered = waitingCondition(erased);
    const counting = `select count(*)::text as answer from (
      select from odradek.changes where id <= ${lastId} and ${isCovered}
      union all select from odradek.outbox where ${isEarlier} and ${isCovered}
      ${'author' in erased ? `union all select from odradek.new_notes() where tag <> 0 and ${isEarlier}` : ''}
      limit ${COUNTED_MAX}
    ) as it`;
    // With several logs, a change that all of them have can stay until the next purge.
    const trimming = `select odradek.trim(topic, 0)
      from (select distinct topic from odradek.outbox where ${isEarlier} and ${isCovered} order by 1) as it`;
    let [records] = await run<[number]>(counting);
    while (records > 0 && clock.monotonicMs() < endMs) {
      await new Promise<void>((resolve) => clock.setTimeout(resolve, POLL_MS));
      [records] = await run<[number]>(trimming, counting);
    }
    return records > 0 ? [{ records, until: UNTIL_RELAYED }] : [];
  });
}

/** Deletes rejected changes, and blanks what calls have returned. A call keeps its row, so that it does not run again. */
export function eraseCopies(
  pool: Pool,
  clock: Clock,
  erased: ErasedInDatabase,
): Promise<readonly LeftInDatabase[]> {
  return ifInstalled(pool, clock, ERASE_MS_MAX, async (run) => {
    await run(`delete from odradek.rejected where ${rejectedCondition(erased)}`);
    await run(`update odradek.calls set verdict = case
        when starts_with(verdict, '{"result"') then '{}'
        else concat('{', substring(verdict from '"errorName":"[A-Za-z]+"') || ',', ${literal(ERASED_REASON)})
      end
      where ${callCondition(erased)} and verdict <> '{}' and strpos(verdict, ${literal(ERASED_REASON)}) = 0`);
    if (!('author' in erased)) return [];
    // Nothing else has these changes, so it is for the operator to give them up.
    const [records] = await run<[number]>(`select count(*)::text as answer from odradek.rejected
      where author is null and not is_of_table and value is not null and topic <> all(${texts(erased.except)})`);
    return records > 0 ? [{ records, until: UNTIL_DELETED }] : [];
  });
}

/** Postgres has no text with a NUL, so such a name becomes null and equals nothing. */
const nameOf = (name: string): string => (name.includes('\0') ? 'null' : literal(name));

/** The changes of a mutation have no author yet, but its call waits as long as they do. */
function waitingCondition(erased: ErasedInDatabase): string {
  if ('author' in erased)
    return `topic <> all(${texts(erased.except)}) and (
      author = ${nameOf(erased.author)} or author is null and value is not null and topic = any(${texts(erased.topicsOfRows)})
    )`;
  const inTopic = erased.topic === undefined ? 'true' : `topic = ${literal(erased.topic)}`;
  return `room = ${nameOf(erased.room)} and ${inTopic}`;
}

/** A row on which an expression has failed has the room '', and its problem may quote it. */
const rejectedCondition = (erased: ErasedInDatabase): string =>
  'author' in erased
    ? `topic <> all(${texts(erased.except)}) and (author = ${nameOf(erased.author)} or is_of_table and not ${IS_IN_TABLE})`
    : `room = ${nameOf(erased.room)} or is_of_table and room = ''`;

/** The id of a call is the JSON of `[user, writer, sequence, room, topic]`. Postgres cannot parse all of these. */
function callCondition(erased: ErasedInDatabase): string {
  const topic = `substring(id from '"([^"]*)"]$')`;
  if ('author' in erased)
    return `starts_with(id, ${literal(`[${JSON.stringify(erased.author)},`)}) and ${topic} <> all(${texts(erased.except)})`;
  return `strpos(id, ${literal(`,${JSON.stringify(erased.room)},"`)}) > 0`;
}

/** Runs the statements as one transaction. */
type Run = <Answers extends unknown[] = []>(...statements: string[]) => Promise<Answers>;

async function ifInstalled(
  pool: Pool,
  clock: Clock,
  timeoutMs: number,
  work: (run: Run) => Promise<readonly LeftInDatabase[]>,
): Promise<readonly LeftInDatabase[]> {
  const sql = new ReservedConnection(pool);
  const run: Run = async (...statements) => {
    for (let attempt = 1; ; attempt++)
      try {
        return await sql.run(bookkeeping('set local synchronous_commit = on', ...statements));
      } catch (error) {
        if (!isLockTimeout(error) || attempt === ATTEMPTS_MAX) throw error;
      }
  };
  const done = run<[boolean]>(
    "select (to_regclass('odradek.source') is not null)::text as answer",
  ).then(([isInstalled]) => (isInstalled ? work(run) : []));
  return inTime(clock, timeoutMs, done).finally(() => sql.close());
}
