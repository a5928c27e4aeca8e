/** A migration that waits for a long read of ours would hold up all writers of its table. So such a read looks out for one. */

const LOOKS_PER_SECOND = 25;

export const GIVING_WAY = `
create function odradek.give_way() returns boolean language plpgsql as $$
begin
  if exists (
    select from pg_locks where not granted and mode = 'AccessExclusiveLock' and locktype = 'relation'
      and pg_backend_pid() = any(pg_blocking_pids(pid))
  ) then
    raise lock_not_available using message = 'Odradek has given way to a migration';
  end if;
  return true;
end $$;
`;

/** The rows of a query, with two more columns. */
export const givingWay = (query: string): string => `
  select * from (
    select *, lag(odradek_tick) over (rows unbounded preceding) as odradek_last from (
      select *, floor(date_part('epoch', clock_timestamp()) * ${LOOKS_PER_SECOND}) as odradek_tick from (${query}) as it
    ) as it
  ) as it where case when odradek_tick > odradek_last then odradek.give_way() else true end`;
