/** How DDL gets its locks. Writers queue behind whoever waits for one, so it waits briefly, and often. */

/** Leaves the rest of 50 ms for the work under the lock. */
export const LOCK_MS = 20;
/** How long DDL tries. */
export const PATIENCE_MS = 30_000;
/** How long a server waits for the upgrade that another one runs. */
const UPGRADE_MS_MAX = 600_000;

/** Ends a message that has locked a table. Otherwise its writers would also wait for a slow link, or a busy server. */
export const COMMIT_AT_ONCE = 'commit and chain';

export const PAUSE = 'pg_sleep(0.05 + random() * 0.15)';

/** Format 1 took the same lock. Its first half is "odra". */
export const INSTALL_LOCK: string = `set_config('lock_timeout', '${UPGRADE_MS_MAX}', true),
  pg_advisory_xact_lock(${0x6f647261}, 2)`;

/** An expression. Postgres does not say who has caused a lock timeout. Statements are left out: they may quote secrets. */
export const GIVING_UP = `'Odradek has not got a lock in time: try again. The oldest transactions that hold locks: ' || coalesce((
  select string_agg(holder, '; ') from (
    select concat_ws(' ', coalesce('process ' || pid, 'a prepared transaction'), 'of ' || usename,
      '(' || nullif(application_name, '') || ')', state, 'since ' || date_trunc('second', xact_start),
      'on ' || left(string_agg(distinct relation::regclass::text, ', '), 200)) as holder
    from pg_locks join pg_class on pg_class.oid = relation left join pg_stat_activity using (pid)
    where granted and relkind in ('r', 'p') and pid is distinct from pg_backend_pid()
      and database = (select oid from pg_database where datname = current_database())
    group by pid, usename, application_name, state, xact_start order by xact_start limit 5
  ) as oldest
), 'none')`;

/** One statement, which runs PL/pgSQL and leaves the settings of its transaction as they were. */
export const block = (body: string): string => `do $odradek_block$
declare
  given_timeout text := current_setting('lock_timeout');
  given_role text := current_setting('role');
  command text;
begin
${body}
perform set_config('lock_timeout', given_timeout, true), set_config('role', given_role, true);
end $odradek_block$;
`;

/** PL/pgSQL. An earlier snapshot would hide what commits until the lock is granted, and that would be dropped. */
export const READ_COMMITTED = `
if current_setting('transaction_isolation') <> 'read committed' then
  if transaction_timestamp() <> statement_timestamp() then
    raise 'begin this transaction with "set transaction isolation level read committed"';
  end if;
  commit;
  set transaction isolation level read committed;
end if;`;

/** PL/pgSQL that repeats `attempt` until it gets its locks. A failed attempt releases them, but what `before` has done stays. */
export const retrying = (attempt: string, before = ''): string => `
declare
  deadline timestamptz;
begin
  loop
    ${before}
    deadline := coalesce(deadline, clock_timestamp() + interval '${PATIENCE_MS} ms');
    begin
      ${attempt}
      exit;
    exception when lock_not_available or deadlock_detected then
      if clock_timestamp() > deadline then
        raise lock_not_available using message = ${GIVING_UP};
      end if;
    end;
    perform ${PAUSE};
  end loop;
end;`;

/** PL/pgSQL that locks the tables of a query, all within one timeout. */
export const locking = (tables: string, mode = 'access exclusive'): string => `
declare
  targets regclass[] := array(${tables});
  target regclass;
  latest timestamptz;
begin
  -- No writer waits for this mode. An autovacuum gives way only after deadlock_timeout.
  perform set_config('lock_timeout', (setting::bigint + 1000)::text, true) from pg_settings where name = 'deadlock_timeout';
  foreach target in array targets loop
    execute format('lock table only %s in share update exclusive mode', target);
  end loop;
  latest := clock_timestamp() + interval '${LOCK_MS} ms';
  foreach target in array targets loop
    perform set_config('lock_timeout', greatest(1, 1000 * extract(epoch from latest - clock_timestamp()))::integer::text, true);
    execute format('lock table only %s in ${mode} mode', target);
  end loop;
  set local lock_timeout = ${LOCK_MS};
end;`;

/** PL/pgSQL that runs the statements which a query gives. */
export const executing = (query: string): string => `
for command in ${query}
loop execute command; end loop;`;
