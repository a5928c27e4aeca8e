/** What the steps of a reconciliation read from Postgres. Each read collects first, in the same snapshot. */
import type { StoredRow } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import { REPLACED_COUNT } from '../schema/replacements.ts';
import { definitionsWhere, type StoredDefinition } from '../tables/declarations.ts';
import { bookkeeping, inTurn, json, type ReservedConnection } from './connection.ts';
import { READING_INCARNATION, RECHECKS, type Cursors, type Polled } from './cursors.ts';
import type { Progress } from './progress.ts';

/** If a topic has more rows in `odradek.shown` when a run begins, the run does not try to save its later passes. */
const CHECKED_MAX = 2000;

export type Place = readonly [room: string, key: string];

/** What a place should have. `isNew` is true if `odradek.shown` did not know that. */
export type Wanted = readonly [
  room: string,
  key: string,
  value: string | Uint8Array | null,
  version: number,
  problem: string | null,
  isNew?: boolean,
];

/** Follows the rows of a walk that has not reached its end, and has the id behind which to go on. */
type Continuation = readonly [room: null, after: string, ...rest: unknown[]];

/** A place of the rooms that no row of a table has, or several. */
export type Misfit = readonly [at: number, owners: number, isAdopted: boolean];

/** What a step has read. */
export interface Snapshot<Row> {
  /** The end of the outbox. A position for each row is reserved behind it. */
  readonly position: number;
  /** True if the log had all changes of the topic up to `position`, and all rechecks, when this was fetched. */
  readonly isRelayed: boolean;
  readonly rows: readonly Row[];
  /** So many of them are replacements, which reach the rooms through the outbox. */
  readonly replaced: number;
  readonly revision: number;
  readonly definitions: readonly StoredDefinition[];
  readonly audiences: readonly {
    id: number;
    name: string;
    isExclusive: boolean;
    hasProblem: boolean;
  }[];
}

/** Makes some of the rows of a step. They are written before the next piece is made. */
export type Piece = () => readonly Wanted[];

/** What a step of a walk has read. */
export interface WalkStep extends Snapshot<Piece> {
  /** The id behind which to go on, or null at the end of the walk. */
  readonly after: string | null;
  /** Whether `odradek.shown` was wrong about one of the rows. */
  readonly hasNew: boolean;
  /** The length of all values. */
  readonly characters: number;
}

export interface WalkOptions {
  readonly recordBytes: number;
  readonly isDry: boolean;
  readonly skipsLocked: boolean;
}

/** Arguments of `json_build_object` for the fields of a `Snapshot` that describe its step. `count` is the number of its rows. */
export const describingStep = (topic: string, count: string): string => `
  'position', setval('odradek.positions', nextval('odradek.positions') + ${count}) - ${count},
  'replaced', coalesce(nullif(current_setting('${REPLACED_COUNT}', true), '')::integer, 0),
  'revision', (select revision from odradek.topics where topic = ${literal(topic)}),
  'definitions', ${definitionsWhere(`topic = ${literal(topic)}`)},
  'audiences', array(
    select json_build_object('id', id, 'name', name, 'isExclusive', is_exclusive, 'hasProblem', problem is not null)
    from odradek.audiences where topic = ${literal(topic)} order by id
  )`;

/** `declaring` makes the cursor `odradek_step`. That is fetched after the commit, so that a slow link does not keep the turn. */
export async function fetchStep<Answers extends unknown[]>(
  cursors: Cursors,
  { report }: Progress,
  skipsLocked: boolean,
  declaring: string,
): Promise<{ answers: Answers; isRelayed: boolean }> {
  const answers = await cursors.sql.run<unknown[]>(
    inTurn(`select odradek.collect(${skipsLocked})`, declaring) +
      bookkeeping(
        'fetch all odradek_step',
        'close odradek_step',
        cursors.polling,
        READING_INCARNATION,
      ),
  );
  cursors.checkIncarnation(answers.pop() as string);
  const polled = answers.pop() as Polled;
  const relevant = polled.cursors.filter(
    (it) => it.topic === report.topic || it.topic === RECHECKS,
  );
  const isRelayed = relevant.length === 2 && relevant.every(({ change }) => change === null);
  return { answers: answers as Answers, isRelayed };
}

/** `query` gives one JSON value for each row. */
export async function readSnapshot<Row>(
  cursors: Cursors,
  progress: Progress,
  skipsLocked: boolean,
  query: string,
): Promise<Snapshot<Row>> {
  const { answers, isRelayed } = await fetchStep<[Omit<Snapshot<Row>, 'isRelayed'>]>(
    cursors,
    progress,
    skipsLocked,
    `declare odradek_step no scroll cursor with hold for select json_build_object(
       'rows', coalesce(json_agg(found), '[]'), ${describingStep(progress.report.topic, 'count(*)')}
     )::text as answer from (${query}) as it (found)`,
  );
  return { ...answers[0], isRelayed };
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
const walking = (
  { report, revision, audience, walk, after, idsAtOnce }: Progress,
  { recordBytes, isDry, skipsLocked }: WalkOptions,
): string => `
  select json_build_array(room, key, case when bytes <= ${recordBytes} then value end, version,
    case when bytes > ${recordBytes} then format('the value has %s bytes, and may have ${recordBytes}', bytes) else problem end, is_new)
  from (
    select audiences as source from odradek.audiences join odradek.topics using (topic)
    where topic = ${literal(report.topic)} and revision = ${revision} and id = ${audience} and problem is null
  ) as it, odradek.walk(
    source, ${walk === 'table'}, ${after === null ? null : literal(after)}, ${idsAtOnce}, ${isDry}, ${skipsLocked}
  ), octet_length(value) as bytes`;

/** False if the place is only to be emptied. */
export const isRow = (it: Wanted): boolean => it[2] !== null || it[4] !== null;

export async function readWalkStep(
  cursors: Cursors,
  progress: Progress,
  options: WalkOptions,
): Promise<WalkStep> {
  const query = walking(progress, options);
  const read = await readSnapshot<Wanted | Continuation>(
    cursors,
    progress,
    options.skipsLocked,
    query,
  );
  const present = read.rows.filter((it) => it[0] !== null);
  // A dry run leaves `odradek.shown` as it is, so its second walk meets the differences of the first again.
  const wanted = options.isDry
    ? present.filter((it) => (progress.walk === 'table') === isRow(it))
    : present;
  return {
    ...read,
    rows: [() => wanted],
    after: read.rows.find((it) => it[0] === null)?.[1] ?? null,
    hasNew: read.rows.some((it) => it[5] === true),
    characters: wanted.reduce((sum, it) => sum + (it[2]?.length ?? 0), 0),
  };
}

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
