/**
 * Makes users' mutations check and commit one after the other if they write a joined parent: one that is made of several
 * rows, such as a task that gets its room from its project. Otherwise one could write the task and another the project,
 * and neither would see the row that they create together.
 *
 * A lock is a row of `odradek.calls`, whose id no call can have. An advisory lock would do only under read committed. With
 * a snapshot, a transaction would get it and still not see what the previous holder has committed. If it updates a row
 * instead, Postgres reports a conflict, and the call runs again.
 */
import type { Queryable } from '../pool.ts';
import { OWN_NOTES, audiencesOf } from './changed-rows.ts';

/** An audience has a finder for each table that it reads, and that has a branch for each way to the table. */
const IS_JOINED = `(
  select count(*) > 1 or bool_or(strpos(finder, ' union all ') > 0) from jsonb_each_text(audience.finders) as it (tag, finder))`;

/** An SQL array of the locks that this transaction needs. A half that belongs to no row yet has a note, too. */
export const locksNeededFor = (parents: readonly string[]): string => `array(
  select distinct 'lock of ' || topic || '/' || name from (${audiencesOf(parents)}) as audience
  where case when ${IS_JOINED} then exists (select from (${OWN_NOTES}) as note where audience.finders ? note.tag::text) end)`;

/** The locks of one call. It remembers them from one run of the call to the next. */
export class ParentLocks {
  #ids: readonly string[] = [];

  /** They are held until the transaction ends. */
  async take(sql: Queryable, ids: readonly string[]): Promise<void> {
    this.#ids = ids;
    if (ids.length === 0) return;
    // The order prevents deadlocks. The date keeps the rows from being purged, which would hide a conflict.
    await sql.query(
      `insert into odradek.calls (id, called_at) select id, 'infinity' from unnest($1::text[]) as id order by id collate "C"
       on conflict (id) do update set called_at = excluded.called_at`,
      [ids],
    );
  }

  /** Takes those that the latest check has asked for. */
  takeAgain(sql: Queryable): Promise<void> {
    return this.take(sql, this.#ids);
  }
}
