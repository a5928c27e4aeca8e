/** Waits for a commit inside Postgres, where a look costs neither a round trip nor a plan. */
import { literal } from '../pool.ts';

/** A watch keeps its connection, also one of a pooler, so it is short. */
export const WATCH_MS_MAX = 20;

/** A statement that ends when there is something to collect, or after `ms`. It needs read committed. */
export const watching = (argsOfPoll: string, ms: number): string =>
  `do ${literal(`declare
    deadline timestamptz := clock_timestamp() + interval '${ms} ms';
    seen text := '';
  begin
    for look in 1..${ms} loop
      if seen <> pg_current_snapshot()::text then
        seen := pg_current_snapshot()::text;
        exit when odradek.poll(${argsOfPoll})::json ->> 'note' is not null;
      end if;
      exit when clock_timestamp() >= deadline;
      perform pg_sleep(0.0009);
    end loop;
  end`)}`;
