/** The statements around a mutation's function. Its verdict commits with its changes, so a repeated call finds that. */
import type { AcceptedCall, GuardedOutsideCall, OutsideFunction } from '@odradek/rooms/bridges';
import { literal, type Queryable } from '../pool.ts';
import { HAS_PUBLISHED } from '../schema/functions.ts';
import { cursorsOfTopic } from '../schema/newest.ts';
import { NO_BITMAP_SCANS } from '../schema/settings.ts';
import type { Isolation } from './options.ts';

type Call = GuardedOutsideCall<unknown>;
export type Answer = Awaited<ReturnType<OutsideFunction<unknown>>>;
export type Refused = Extract<Answer, { reason: string }>;
export type Verdict = Refused | { readonly result: string | undefined };

/** The transaction as it was before the function ran. */
export interface Opened {
  readonly isolation: Isolation;
  readonly login: string;
  readonly role: string;
  readonly incarnation: string;
}

export const UNDO_FUNCTION = 'rollback to savepoint odradek_call';

/**
 * A commit evaluates this cursor, and so fails while it is open. A deferred trigger would not do: `set constraints`
 * fires that early.
 */
const GUARD = `declare odradek_guard cursor with hold for
  select ('a mutation cannot commit without its verdict ' || random())::integer`;

/** So that closing the connection cancels its statement, also behind a pooler. Other systems reject the setting. */
const WATCH_CONNECTION = `select set_config('client_connection_check_interval', '50', true)
  where version() ~ 'linux' or version() ~ 'darwin|bsd' and current_setting('server_version_num')::integer >= 150000`;

const atMost = (setting: string, ms: number): string => `set_config('${setting}', least(
  nullif(extract(epoch from current_setting('${setting}')::interval) * 1000, 0), ${Math.ceil(ms)}
)::integer::text, true)`;

export const idOf = ({
  user,
  writer,
  sequence,
  room,
  topic,
}: Omit<AcceptedCall, 'acceptedMs'>): string =>
  JSON.stringify([user.id, writer, sequence, room, topic]);

/** A further row of `odradek.calls` with this id says that the call has published something. Nothing else can tell that later. */
const idOfPublishing = (call: Call): string => `published by ${idOf(call)}`;

/** Sends all statements in one round trip. */
async function rowOf<Row>(
  sql: Queryable,
  before: string[],
  statement: string,
  after: string[],
): Promise<Row | undefined> {
  const results: unknown = await sql.query([...before, statement, ...after].join(';\n'));
  return (results as { rows: Row[] }[])[before.length]!.rows[0];
}

/** Begins a transaction. Resolves with undefined if the call has run before, or runs elsewhere. */
export const openCall = (
  sql: Queryable,
  call: Call,
  isolation: Isolation | undefined,
  lockTimeoutMs: number,
): Promise<Opened | undefined> =>
  rowOf(
    sql,
    [
      isolation ? `begin isolation level ${isolation}` : 'begin',
      // The last two free the locks of a server that hangs.
      `select ${atMost('lock_timeout', lockTimeoutMs)}, ${atMost('statement_timeout', call.timeoutMs)},
         set_config('idle_in_transaction_session_timeout', '${Math.ceil(3 * call.timeoutMs)}', true)`,
      WATCH_CONNECTION,
    ],
    `insert into odradek.calls (id) select id from (values (${literal(idOf(call))})) as it (id)
     where pg_try_advisory_xact_lock(hashtextextended(id, 0)) on conflict do nothing
     returning current_setting('transaction_isolation') as isolation, session_user::text as login,
       current_setting('role') as role, odradek.incarnation() as incarnation`,
    [GUARD, 'savepoint odradek_call'],
  );

/** Ends a role or a session user that the function has set. */
export const restoringRole = ({ login, role }: Opened): string => `
  select set_config('session_authorization', ${literal(login)}, true) where session_user <> ${literal(login)};
  set local role ${literal(role)}`;

export async function commitCall(
  sql: Queryable,
  call: Call,
  opened: Opened,
  verdict: Verdict,
): Promise<void> {
  const { user, room, topic, writer, sequence, follows } = call;
  // An update would read the index, and under serializable conflict with every other call.
  const store = (change: string): string => `
    insert into odradek.calls (id, verdict, change)
    values (${literal(idOf(call))}, ${literal(JSON.stringify({ ...verdict, cause: undefined }))}, ${change})
    on conflict (id) do update set verdict = excluded.verdict, change = excluded.change`;
  const end =
    'reason' in verdict
      ? `${UNDO_FUNCTION}; release savepoint odradek_call; ${store('null')}`
      : `release savepoint odradek_call;
         ${restoringRole(opened)};
         with noted as (
           insert into odradek.calls (id) select ${literal(idOfPublishing(call))}
           where current_setting('${HAS_PUBLISHED}', true) = 'on' on conflict do nothing
         ), added as (
           insert into odradek.changes (room, topic, author, call) values (
             ${literal(room)}, ${literal(topic)}, nullif(${literal(user.id)}, ''),
             ${literal(JSON.stringify({ writer, sequence, follows, result: verdict.result }))}
           ) returning id
         ) ${store('(table added)')}`;
  await sql.query(`${end}; close odradek_guard; commit`);
}

interface EarlierCall {
  readonly verdict: string | null;
  readonly source: string;
  readonly passed: string | null;
  readonly has_published: boolean;
}

/** Ends the transaction of `openCall`. */
export async function earlierAnswer(sql: Queryable, call: Call): Promise<Answer> {
  const row = await rowOf<EarlierCall>(
    sql,
    [
      'rollback',
      'begin isolation level read committed',
      `select ${atMost('statement_timeout', call.timeoutMs)}, ${NO_BITMAP_SCANS}`,
    ],
    // `passed` lists the logs that have passed the call's end. It is null once that is kept for none.
    `select verdict, (select id::text from odradek.source) as source, coalesce(
       (select '[]' from odradek.changes where id = calls.change),
       (select to_json(array(
          select log from ${cursorsOfTopic('outbox.topic')} as it where position >= outbox.position
        ))::text from odradek.outbox where change = calls.change limit 1)
     ) as passed, exists (select from odradek.calls where id = ${literal(idOfPublishing(call))}) as has_published
     from odradek.calls where id = ${literal(idOf(call))}`,
    ['commit'],
  );
  if (row === undefined) throw new Error('another connection still runs this call');
  // Servers of format 1 had no guard.
  if (row.verdict === null)
    return { errorName: 'MutationFailed', reason: 'the mutation has ended its own transaction' };
  const verdict = JSON.parse(row.verdict) as Verdict;
  if ('reason' in verdict) return verdict;
  const relayed = row.has_published ? { ...verdict, hasPublished: true } : verdict;
  if (row.passed === null) return { relayed };
  const logs = JSON.parse(row.passed) as string[];
  return logs.length > 0 && logs.includes(await call.logId(row.source)) ? { relayed } : {};
}
