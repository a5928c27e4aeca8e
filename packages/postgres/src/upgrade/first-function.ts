/** Reads the trigger function that `syncTable` has made in format 1, and writes the bodies that it has during its upgrade. */
import { literal } from '../pool.ts';
import type { Subject } from '../tables/planner.ts';

export type Stage = 'publishing' | 'adopting' | 'adopted';

export interface FirstOptions extends Subject {
  readonly topic: string;
  readonly version: number;
  readonly stage: Stage;
}

/** An expression may contain any of the text around it, but only the true ones fit everywhere they are repeated. */
const FIRST_BODY = new RegExp(
  [
    String.raw`perform odradek\.publish\(it\.room, E'(?<topic>[^']+)', it\.key::text, null, null, (?<version>\d+)\) `,
    String.raw`from \(select (?<columns>\((?<room>.*?)\)::text as room, \((?<key>.*?)\) as key, \((?<value>.*?)\)::jsonb as value) `,
    String.raw`from (?<table>.*?) as (?<alias>"(?:[^"]|"")+")\) as it where it\.room is not null;\s+return null;\s+end if;\s+`,
    String.raw`select \k<columns> into odradek_old .*`,
    String.raw`where \(\k<key>\) = odradek_old\.key and \(\k<room>\)::text = odradek_old\.room\s`,
  ].join(''),
  's',
);

/** Undefined if somebody has edited the function. */
export function optionsIn(body: string): FirstOptions | undefined {
  const noted = /^-- (\{"table":[^\n]*)/.exec(body);
  if (noted) return JSON.parse(noted[1]!) as FirstOptions;
  const found = FIRST_BODY.exec(body)?.groups as Record<keyof FirstOptions, string> | undefined;
  if (!found) return undefined;
  const { table, alias, room, key, value, topic, version } = found;
  return { table, alias, room, key, value, topic, version: Number(version), stage: 'publishing' };
}

const placesIn = (rows: string, { topic, room, key, alias }: FirstOptions): string => `
    select odradek.place(${literal(topic)}, room, key)
    from (select (${room})::text as room, (${key})::text as key from ${rows} as ${alias}) as it where room is not null`;

/** Its first line keeps the options, so that any server can go on with the upgrade. */
export const bodyOf = (options: FirstOptions): string => `-- ${JSON.stringify(options)}
#variable_conflict use_column
begin
  if ${options.stage === 'adopted'} or tg_op = 'INSERT' then
    null;
  elsif tg_op = 'TRUNCATE' then
    insert into odradek.adopted ${placesIn(options.table, options)};
  else
    insert into odradek.adopted ${placesIn('(select old.*)', options)};
  end if;
  return null;
exception when others or assert_failure then
  return null;
end`;

const OF_ROW =
  'data_exception or cardinality_violation or integrity_constraint_violation or plpgsql_error';

/** Adopts the rows that the table has. One whose place cannot be told any more is left for the sweep to report. */
export const adoptionOf = (options: FirstOptions): string =>
  `do ${literal(`#variable_conflict use_column
declare
  odradek_row ${options.table}%rowtype;
  odradek_places uuid[];
begin
  insert into odradek.adopted ${placesIn(options.table, options)};
exception when syntax_error_or_access_rule_violation or invalid_schema_name then
  null;
when ${OF_ROW} then
  for odradek_row in select * from ${options.table} loop
    begin
      odradek_places := array(${placesIn('(select odradek_row.*)', options)});
    exception when ${OF_ROW} then
      continue;
    end;
    insert into odradek.adopted select unnest(odradek_places);
  end loop;
end`)}`;
