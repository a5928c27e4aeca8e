/** What the steps of a reconciliation read from Postgres. Each read collects first, in the same snapshot. */
import type { StoredRow } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import { bookkeeping, inTurn, json, type ReservedConnection } from './connection.ts';
import { RECHECKS, type Cursors, type Polled } from './cursors.ts';
import type { Progress } from './progress.ts';

/** If a topic has more rows in `odradek.shown` when a run begins, the run does not try to save its later passes. */
const CHECKED_MAX = 2000;

export type Place = readonly [room: string, key: string];

/** What a place should have. `isNew` is true if `odradek.shown` did not know that. */
export type Wanted = readonly [
  room: string,
  key: string,
  value: string | null,
  version: number,
  problem: string | null,
  isNew?: boolean,
];

/** Follows the rows of a walk that has not reached its end, and has the id behind which to go on. */
export type Continuation = readonly [room: null, after: string, ...rest: unknown[]];

/** A place of the rooms that no row of a table has, or several. */
export type Misfit = readonly [at: number, owners: number, isAdopted: boolean];

/** What a step has read. */
export interface Snapshot<Row> {
  /** The end of the outbox. A position for each row is reserved behind it. */
  readonly position: number;
  /** True if the log had all changes of the topic up to `position`, and all rechecks, when this was fetched. */
  readonly isRelayed: boolean;
  readonly rows: readonly Row[];
  readonly revision: number;
  readonly audiences: readonly {
    id: number;
    name: string;
    isExclusive: boolean;
    hasProblem: boolean;
  }[];
}

/** `query` gives one JSON value for each row. They are fetched after the commit, so that a slow link does not keep the turn. */
export async function readSnapshot<Row>(
  cursors: Cursors,
  { report }: Progress,
  skipsLocked: boolean,
  query: string,
): Promise<Snapshot<Row>> {
  const topic = literal(report.topic);
  const [snapshot, polled] = await cursors.sql.run<[Omit<Snapshot<Row>, 'isRelayed'>, Polled]>(
    `${inTurn(
      `select odradek.collect(${skipsLocked})`,
      `declare odradek_step no scroll cursor with hold for select json_build_object(
         'rows', coalesce(json_agg(found), '[]'),
         'position', setval('odradek.positions', nextval('odradek.positions') + count(*)) - count(*),
         'revision', (select revision from odradek.topics where topic = ${topic}),
         'audiences', array(
           select json_build_object('id', id, 'name', name, 'isExclusive', is_exclusive, 'hasProblem', problem is not null)
           from odradek.audiences where topic = ${topic} order by id
         )
       )::text as answer from (${query}) as it (found)`,
    )} ${bookkeeping('fetch odradek_step', 'close odradek_step', cursors.polling)}`,
  );
  const relevant = polled.cursors.filter(
    (it) => it.topic === report.topic || it.topic === RECHECKS,
  );
  const isRelayed = relevant.length === 2 && relevant.every(({ change }) => change === null);
  return { ...snapshot, isRelayed };
}

/**
 * Gives each `Place` that `odradek.shown` has for the topic, if they are few and the tables confirm all of them.
 * Otherwise it gives a single null.
 */
export const checking = ({ report }: Progress, skipsLocked: boolean): string => `
  with sources as (
    select audiences as source, id, problem from odradek.audiences where topic = ${literal(report.topic)}
  ), places as (
    select it.* from sources, lateral (
      select room, key from odradek.shown where audience = sources.id order by id limit ${CHECKED_MAX}
    ) as it limit ${CHECKED_MAX}
  ), verdict as materialized (
    select case
      when (select count(*) from places) = ${CHECKED_MAX} or exists (select from sources where problem is not null) then false
      else not exists (select from sources, odradek.walk(source, false, null, ${CHECKED_MAX}, true, ${skipsLocked}))
    end as is_right
  )
  select json_build_array(room, key) from places, verdict where is_right
  union all select 'null' from verdict where not is_right`;

/** Gives a `Wanted` for each of the next rows, and perhaps a `Continuation`. */
export const walking = (
  { report, revision, audience, walk, after, idsAtOnce }: Progress,
  {
    recordBytes,
    isDry,
    skipsLocked,
  }: { recordBytes: number; isDry: boolean; skipsLocked: boolean },
): string => `
  select json_build_array(room, key, case when bytes <= ${recordBytes} then value end, version,
    case when bytes > ${recordBytes} then format('the value has %s bytes, and may have ${recordBytes}', bytes) else problem end, is_new)
  from (
    select audiences as source from odradek.audiences join odradek.topics using (topic)
    where topic = ${literal(report.topic)} and revision = ${revision} and id = ${audience} and problem is null
  ) as it, odradek.walk(
    source, ${walk === 'table'}, ${after === null ? null : literal(after)}, ${idsAtOnce}, ${isDry}, ${skipsLocked}
  ), octet_length(value) as bytes`;

/** Gives each `Misfit` among the rows. */
export function sweeping(topic: string, stored: readonly StoredRow[], isDry: boolean): string {
  // Postgres has no NUL in a text, and no table's row has this character in its place.
  const places = stored.map(({ room, key, isOfTable }) => [
    ...[room, key].map((it) => it.replaceAll('\0', '\u0001')),
    !isOfTable && !isDry,
  ]);
  return `select json_build_array(at, owners, is_adopted) from odradek.sweep(${literal(topic)}, ${json(places)})`;
}

/** Whether several rows of tables have one of these places. */
export async function hasDuplicates(
  sql: ReservedConnection,
  topic: string,
  places: readonly Place[],
): Promise<boolean> {
  if (places.length === 0) return false;
  const [found] = await sql.run<[boolean]>(
    bookkeeping(
      `select exists (select from odradek.sweep(${literal(topic)}, ${json(places)}) where owners > 1)::text as answer`,
    ),
  );
  return found;
}
