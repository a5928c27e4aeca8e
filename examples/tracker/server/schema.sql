-- Runs at every start. The columns have the names of the fields of `Issue` in shared/topics.ts.
create table if not exists issues (
  id text primary key default gen_random_uuid() check (id ~ '^[A-Za-z0-9_-]{1,64}$'),
  number integer not null unique generated always as identity,
  title text not null check (length(title) between 1 and 200 and title ~ '\S'),
  status text not null default 'backlog' check (status in ('backlog', 'todo', 'doing', 'done')),
  -- See shared/ranks.ts. By default it is a random one.
  rank text collate "C" not null default 'a0' || left(md5(random()::text), 8) || '1'
    check (rank ~ '^[A-Za-z][A-Za-z0-9]+$'),
  priority text not null default 'normal' check (priority in ('low', 'normal', 'high', 'urgent')),
  creator text not null check (creator ~ '^[A-Za-z0-9_-]{1,64}$'),
  "createdMs" bigint not null default extract(epoch from now()) * 1000,
  assignment jsonb,
  voters text[] not null default '{}',
  "isArchived" boolean not null default false
);
alter table issues add column if not exists labels text[] not null default '{}';
create index if not exists issues_by_creator on issues (creator);
