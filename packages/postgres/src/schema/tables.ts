/** The tables of the schema `odradek`. docs/internals/postgres.md shows the way of a change through them. */

/** Truncating a table takes a lock that would make the app's writes wait. */
const OF_QUEUE = `with (
  autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 10000, vacuum_truncate = off
)`;

/** Beyond so many waiting notes the triggers add none, and the tables are reconciled instead. */
export const NOTES_MAX = 10_000_000;

/** `newest.ts` explains these two. */
export const COLLECTOR_INDEX =
  'create index collector_newest on odradek.collector (pg_snapshot_xmax(snapshot::pg_snapshot))';
export const CURSORS_KEY = 'primary key (topic, log, seen_at)';

/** These have been there since format 1. */
export const FIRST_TABLES: string = `
create table odradek.source (format integer not null, id uuid not null default gen_random_uuid());

create sequence odradek.positions;

-- What publish, recheck and mutations have added, until a bridge collects it. A recheck has the topic ''.
create table odradek.changes (
  id bigint generated always as identity primary key,
  transaction xid8 not null default pg_current_xact_id(),
  room text not null,
  topic text not null,
  key text,
  value text,
  version integer not null default 1 check (version >= 1),
  author text check (octet_length(author) between 1 and 255),
  call json,
  -- Its place among the notes of its transaction. A call has none, and comes last.
  sequence bigint
) ${OF_QUEUE};
create index on odradek.changes (transaction);

create table odradek.rejected (
  position bigint primary key,
  rejected_at timestamptz not null default now(),
  problem text not null,
  room text not null,
  topic text not null,
  key text,
  value text,
  version integer not null,
  author text,
  is_of_table boolean not null default false
);

create table odradek.calls (
  id text primary key,
  called_at timestamptz not null default now(),
  change bigint,
  verdict text
);
create index on odradek.calls (called_at);
`;

/** What format 2 adds. An upgrade runs this while the app writes, so it must not touch the first tables. */
export const SECOND_TABLES: string = `
-- Which rows have changed. The tag 0 notes the commit of a transaction that has added to odradek.changes.
create table odradek.notes (
  transaction xid8 not null default pg_current_xact_id(),
  sequence bigint not null,
  noted_at timestamptz not null default statement_timestamp(),
  tag integer not null,
  -- A JSON object with the columns that find the row. '' after a truncate, and null if they could not be read.
  columns text collate "C"
) ${OF_QUEUE};
create index on odradek.notes (transaction);
create sequence odradek.note_numbers;
-- Only its last value counts. Unlike a row, it can be read without a conflict under serializable.
create sequence odradek.note_limit;
select setval('odradek.note_limit', ${NOTES_MAX});

-- Locked by whoever collects, or changes an audience. The app's transactions never touch it.
create table odradek.turn ();

create table odradek.collector (
  -- A pg_snapshot. That type has no equality, which a logical replica needs to find this row.
  snapshot text,
  -- Changes with each restore. Ids of transactions mean nothing across one.
  incarnation text,
  note_limit bigint not null default ${NOTES_MAX},
  -- Transactions up to this one may have left notes out.
  overflow xid8
) ${OF_QUEUE};
${COLLECTOR_INDEX};
insert into odradek.collector default values;

-- One call of syncTable. tables/plan.ts explains the statements.
create table odradek.audiences (
  id serial primary key,
  table_name text not null,
  topic text not null,
  name text not null,
  version integer not null,
  is_exclusive boolean not null default false,
  options jsonb not null,
  search_path text not null,
  relation regclass,
  relations regclass[] not null,
  finders jsonb not null,
  lister text not null,
  evaluator text not null,
  fingerprint text,
  problem text,
  unique (table_name, topic, name)
);

-- Where each row of an audience is shown. A note cannot tell that once the row or its parent is gone.
create table odradek.shown (
  place uuid not null,
  digest bigint,
  audience integer not null,
  id text collate "C" not null,
  room text collate "C" not null,
  key text collate "C"
) with (fillfactor = 85);
create index on odradek.shown (audience, id);
create index on odradek.shown (place);

-- Places whose records are of a table, but do not say so, as in format 1.
create table odradek.adopted (place uuid not null);
create index on odradek.adopted (place);

-- A log reconciles a topic until it has reached its generation. A new revision makes it begin again.
create table odradek.topics (
  topic text primary key,
  generation integer not null default 1,
  revision integer not null default 1,
  reason text not null
);

-- What has been collected, until each log has it.
create table odradek.outbox (
  position bigint not null,
  transaction xid8 not null,
  noted_at timestamptz not null default now(),
  version integer not null,
  is_of_table boolean not null default false,
  -- Whether it has to be shown together with the next change of its room and topic.
  has_more boolean not null default false,
  topic text collate "C" not null,
  room text collate "C" not null,
  key text collate "C",
  value text,
  author text,
  call json,
  -- For a call: the id that it had in odradek.changes. For a row, see replacements.ts.
  change bigint,
  problem text,
  primary key (topic, position)
) ${OF_QUEUE};
create index on odradek.outbox (change) where change is not null;

create table odradek.cursors (
  log text not null,
  topic text collate "C" not null,
  position bigint not null,
  -- The bridge that does the work.
  holder text,
  seen_at timestamptz not null default now(),
  -- What the outbox keeps for it. That becomes less while it is silent.
  keeps text not null default 'all' check (keeps in ('all', 'published', 'nothing')),
  -- The last write to each partition. A log that lacks one was restored.
  witnesses jsonb not null default '{}',
  has_rejects boolean not null default false,
  -- It reconciles until its generation is that of the topic plus its own requests.
  generation integer not null default 0,
  requests integer not null default 0,
  reason text,
  progress jsonb,
  -- Of the last one that has ended.
  report json,
  ${CURSORS_KEY}
) ${OF_QUEUE};
`;
