/** The schema `odradek` in the app's database. docs/internals/postgres.md has the reasons. */
import { inTransaction, type Pool, type Queryable } from './pool.ts';

const FORMAT = 1;
/** The first half of the advisory locks: "odra". */
export const LOCKS = 0x6f647261;
const COMMIT_LOCK = 1;
const INSTALL_LOCK = 2;
export const CHANNEL = 'odradek';

const SCHEMA = `
create schema if not exists odradek;

create table odradek.source (format integer not null, id uuid not null default gen_random_uuid());
insert into odradek.source (format) values (${FORMAT});

create sequence odradek.positions;

create table odradek.changes (
  id bigint generated always as identity primary key,
  position bigint,
  transaction xid8 not null default pg_current_xact_id(),
  room text not null,
  topic text not null,
  key text,
  value text,
  version integer not null default 1 check (version >= 1),
  author text check (octet_length(author) between 1 and 255),
  call json
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 10000);
create index on odradek.changes (position) where position > 0;

create table odradek.rejected (
  position bigint primary key,
  rejected_at timestamptz not null default now(),
  problem text not null,
  room text not null,
  topic text not null,
  key text,
  value text,
  version integer not null,
  author text
);

create table odradek.calls (
  id text primary key,
  called_at timestamptz not null default now(),
  change bigint,
  verdict text
);
create index on odradek.calls (called_at);

create function odradek.publish(
  room text, topic text, key text, value jsonb, author text default null, version integer default 1
) returns void language sql security definer set search_path = pg_catalog, pg_temp as $$
  insert into odradek.changes (room, topic, key, value, author, version)
  values ($1, $2, $3, nullif($4, 'null')::text, $5, $6)
$$;

-- A plan that was made while the table was empty would scan it for each change of a large transaction.
create function odradek.take_position() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
begin
  if tg_op = 'INSERT' then
    -- Queues this trigger again, behind the deferred constraints, which may wait for other transactions.
    update odradek.changes set position = 0 where id = new.id;
  else
    perform pg_advisory_xact_lock(${LOCKS}, ${COMMIT_LOCK});
    -- With the clock, positions also increase after the database was restored from a backup.
    update odradek.changes set position = setval('odradek.positions', greatest(
      nextval('odradek.positions'), (extract(epoch from clock_timestamp()) * 100000)::bigint
    )) where id = new.id;
    perform pg_notify('${CHANNEL}', '');
  end if;
  return null;
end $$;

create constraint trigger take_position after insert or update on odradek.changes
deferrable initially deferred for each row when (coalesce(new.position, 0) = 0)
execute function odradek.take_position();
`;

/** Runs `work` while no other server changes the schema or a trigger. */
export const whileInstalling = <T>(pool: Pool, work: (sql: Queryable) => Promise<T>): Promise<T> =>
  inTransaction(pool, async (sql) => {
    await sql.query('set transaction isolation level read committed');
    await sql.query(`select pg_advisory_xact_lock(${LOCKS}, ${INSTALL_LOCK})`);
    const { rows } = await sql.query(
      "select from pg_tables where schemaname = 'odradek' and tablename = 'source'",
    );
    if (rows.length === 0) await sql.query(SCHEMA);
    await sourceOf(sql);
    return work(sql);
  });

/** The id of the database. Rejects if the schema is missing, or of a later format. */
export async function sourceOf(sql: Queryable): Promise<string> {
  const { rows } = await sql.query<{ format: number; id: string }>('table odradek.source');
  const { format, id } = rows[0]!;
  if (Number(format) === FORMAT) return id;
  throw new RangeError(`the schema odradek has format ${format}: use a newer version of Odradek`);
}
