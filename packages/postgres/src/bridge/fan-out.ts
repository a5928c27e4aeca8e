/**
 * A change *fans out* if its few notes affect very many rows, as when a table is truncated, or a project moves with all its
 * issues. Such a change is a bulk change too, but only the finders of the audiences can tell.
 */
import { literal } from '../pool.ts';

/** A condition on a note. A finder has a join if it leads from the noted row to other rows. */
const MAY_AFFECT_MANY = `(columns = '' or tag in (
  select key::integer from odradek.audiences, jsonb_each_text(finders) where value like '% join %'
))`;

/** A cheap condition, which looks at only the first `count` notes that wait. */
export const mayFanOut = (count: number): string =>
  `exists (select from (select tag, columns from odradek.new_notes() limit ${count}) as it where ${MAY_AFFECT_MANY})`;

/** The topics that `findingFanOuts` has found earlier in this transaction. */
export const FANNED_OUT = "current_setting('odradek.fanned_out')::text[]";

/** A statement that finds the topics in which fewer than `count` notes of one table affect at least `count` rows. */
export const findingFanOuts = (count: number): string =>
  `do ${literal(`declare
    noted_tag integer;
    notes text[];
    source odradek.audiences;
    finder text;
    affected bigint;
    topics text[] := '{}';
  begin
    for noted_tag in
      select tag from odradek.new_notes() where ${MAY_AFFECT_MANY} group by tag having count(*) < ${count}
    loop
      notes := array(select distinct columns collate "default" from odradek.new_notes() where tag = noted_tag and columns is not null);
      for source in select * from odradek.audiences where problem is null and finders ? noted_tag::text loop
        finder := source.finders ->> noted_tag::text;
        begin
          if '' = any(notes) then
            affected := (select count(*) from (select from odradek.shown where audience = source.id limit ${count}) as it);
          elsif finder is not null then
            affected := (select count(*) from odradek.find(source, format('select * from (%s) as it limit ${count}', finder), notes));
          else
            -- Such a change is left to a reconciliation, which works in steps.
            affected := 0;
          end if;
          if affected = ${count} then topics := topics || source.topic; end if;
        exception when others then
          -- The round that collects these notes runs the same finder, and handles or reports its error.
        end;
      end loop;
    end loop;
    perform set_config('odradek.fanned_out', topics::text, true);
  end`)}`;
