/**
 * Tells a *replacement*, in which a new row takes the place of another, from a change of one row. A round merges the two, but a
 * late write that was made for the former row must not reach the new one. The marks use no column and no function of their own,
 * which would stop a logical replica and the `uninstall` of earlier versions.
 */
import { cursorsOfTopic } from './newest.ts';
import { tableNameOf } from './table-names.ts';

/** Follows the JSON of a note if a row has got or lost its id. Earlier versions parse past it. */
export const NOTE_MARK = "' '";
/** The `digest` in `odradek.shown` of a row that is gone. It differs from that of any value, so a refresh ends the mark. */
export const GONE = 0;
/** The `change` in the outbox of a row that replaces another. The ids of calls are positive. */
export const REPLACES = -1;
/** A setting in which `odradek.walk` leaves how many replacements it has added to the outbox. */
export const REPLACED_COUNT = 'odradek.replaced';

const NOTES_AT_ONCE = 20_000;

/** An SQL condition: the audience's table has a view or children for some log. A log that has not said so counts. */
export const isGuarded = (audience: string): string => `exists (
  select from ${cursorsOfTopic("''")} as cursors
  where keeps = 'all' and (progress -> 'guarded' ? (${tableNameOf(`${audience}.topic`, `${audience}.name`)})) is not false)`;

/**
 * An SQL condition on `it`, a result of `odradek.refresh` for `source`. It has to be in the statement that calls that function,
 * where `odradek.shown` is as it was before. Several audiences of one table may show the same row in one place.
 */
export const IS_REPLACEMENT: string = `it.is_new and it.value is not null and (
  select bool_or(former.digest = ${GONE}) or not bool_or(former.id = it.id collate "C" and owner.relation = source.relation)
  from odradek.shown as former join odradek.audiences as owner on owner.id = former.audience
  where former.place = odradek.place(source.topic, it.room, it.key))`;

/** An SQL condition on `it`, a row of a round. Like `IS_REPLACEMENT`, it sees `odradek.shown` as it was before. */
export const WAS_MARKED: string = `exists (
  select from odradek.shown as former where former.place = odradek.place(it.topic, it.room, it.key) and former.digest = ${GONE})`;

/** The same kind of condition: the row that has left this place in another audience is the one that has it in `it.audience`. */
export const HAS_MOVED: string = `exists (
  select from (
    select taker, former.id collate "default" from odradek.shown as former, odradek.audiences as owner, odradek.audiences as taker
    where former.place = odradek.place(it.topic, it.room, it.key) and former.digest <> ${GONE}
      and owner.id = former.audience and taker.id = it.audience and owner.id <> taker.id
      and owner.relation = taker.relation and owner.options -> 'identity' = taker.options -> 'identity'
    offset 0
  ) as candidate, lateral odradek.evaluate(candidate.taker, array[candidate.id]) as taken
  where taken.room = it.room and taken.key = it.key)`;

/** A condition on a row of `odradek.audiences`. Only the lister of a table without a key has to merge rows (tables/identity.ts). */
const HAS_UNIQUE_IDS = "strpos(lister, '(select distinct ') = 0";

/** The finder of a table that reads its own rows has further parts, which lead to the readers (tables/finders.ts). */
const DIRECT_FINDER = `split_part((finders ->> tag::text) || ' union all ', ' as notes union all ', 1) || ' as notes'`;

/**
 * PL/pgSQL that marks the rows of `odradek.shown` whose ids have a marked note. It reads no table of the app, so it also serves
 * a paused audience. It reads the variables `tags` and `skips_locked`. To the JSON object `replacers` it adds, by their places,
 * the transactions of the last such notes, if these may be calls.
 */
export const MARKING: string = `
  declare
    marked record;
  begin
    for marked in
      select guarded.*, grouped.* from (
        select audiences as source, audiences.id as audience, tag, ${DIRECT_FINDER} as finder,
          -- Without a key, rows in other rooms can have the same id. So it takes a deletion and an insert.
          case when ${HAS_UNIQUE_IDS} then 1
            when exists (select from odradek.new_notes() as it where it.tag = own.tag and columns = '') then 1 else 2 end as notes_min
        from odradek.audiences, jsonb_to_recordset(options -> 'sources') as own (name text, tag integer)
        where own.name = options ->> 'table' and tag = any(tags) and finders ->> tag::text is not null and ${isGuarded('audiences')}
        offset 0
      ) as guarded, lateral (
        select batch, array_agg(columns collate "default" order by sequence) as notes, array_agg(transaction order by sequence) as transactions
        from (
          select *, (row_number() over (order by sequence desc) - 1) / ${NOTES_AT_ONCE} as batch
          from odradek.new_notes() as it where it.tag = guarded.tag and right(columns, 1) = ${NOTE_MARK}
        ) as it group by batch
      ) as grouped
    loop
      begin
        with hit as materialized (
          select former.*, note from (
            select id collate "C", max(note) as note from odradek.find(marked.source, marked.finder, marked.notes)
            group by 1 having count(*) >= marked.notes_min
          ) as asked, lateral (
            select ctid as tuple, place from odradek.shown where audience = marked.audience and shown.id = asked.id offset 0
          ) as former
        ), changed as (
          update odradek.shown set digest = ${GONE} where ctid = any(array(select tuple from hit))
        )
        select replacers || coalesce(jsonb_object_agg(place, transaction::text), '{}') into replacers
        from (select distinct on (place) place, marked.transactions[note] as transaction from hit order by place, note desc) as it
        where marked.batch = 0 and transaction in (select transaction from odradek.new_notes() where tag = 0);
      exception when others then
        if not odradek.suspend(marked.audience, sqlstate, sqlerrm, skips_locked) then raise; end if;
      end;
    end loop;
  end;`;
