/** What identifies a row, and the statements that list and evaluate rows by it. */
import { identifier } from '../pool.ts';
import { hasIndexFor, type Column, type Relation } from './catalog.ts';

export interface Expressions {
  readonly room: string;
  readonly key: string;
  readonly value: string;
}

export interface Identity {
  readonly table: string;
  readonly columns: readonly Column[];
  readonly isUnique: boolean;
  readonly isIndexed: boolean;
}

/** `fallback` has the numbers of the columns to use if the table has no key. */
export function identityOf(table: Relation, fallback: ReadonlySet<number>): Identity {
  const real = table.columns.filter((it) => !it.isVirtual);
  const columnsOf = (numbers: Iterable<number>): (Column | undefined)[] =>
    [...numbers].map((number) => real.find((it) => it.number === number));
  const key = table.indexes
    .filter((it) => it.isUnique)
    .map((it) => columnsOf(it.columns))
    .find((columns) => columns.every((it) => it?.isNullable === false));
  const leading = table.indexes.find((it) => fallback.has(it.columns[0]!))?.columns ?? [];
  const chosen =
    key ?? columnsOf(new Set([...leading.filter((it) => fallback.has(it)), ...fallback]));
  const columns = (chosen.every((it) => it !== undefined) ? chosen : real).map((it) => ({
    ...it,
    // A whole document can be too long for an id.
    operators: !key && it.type === 'pg_catalog.jsonb' ? null : it.operators,
    isNullable: it.isNullable || table.isInherited,
  }));
  return {
    ...{ table: table.name, columns, isUnique: !!key && !table.isInherited },
    isIndexed: hasIndexFor(
      table,
      columns.filter((it) => it.operators),
    ),
  };
}

/** Ids and their order stay valid while this stays the same. */
export const meaningOf = ({ columns }: Identity): string =>
  JSON.stringify(
    columns.map((it) => [it.name, it.type, it.collation, it.labels, it.isNullable, !it.operators]),
  );

export const valueIn = (row: string, column: Column): string =>
  `${row}.${identifier(column.name)}::${column.type}`;

const isBare = ({ columns }: Identity): boolean => columns.length === 1 && !columns[0]!.isNullable;

const comparable = (column: Column, value: string): string =>
  column.operators ? value : `encode(sha256(convert_to(${value}::text, 'UTF8')), 'hex')`;

export function idOf(identity: Identity, valueOf: (column: Column, at: number) => string): string {
  const texts = identity.columns.map((it, at) => `${comparable(it, valueOf(it, at))}::text`);
  return `(${isBare(identity) ? texts[0] : `json_build_array(${texts.join(', ')})::text`} collate "default")`;
}

/** One column of a row, beside its part of an id. */
interface Part {
  readonly value: string;
  readonly text: string;
  readonly isNullable: boolean;
  is(operator: string): string;
}

const partsOf = (identity: Identity, row: string, id: string): Part[] =>
  identity.columns.map((column, at) => {
    const value = comparable(column, valueIn(row, column));
    const text = isBare(identity) ? id : `(${id}::json ->> ${at})`;
    const given = column.operators ? `${text}::${column.type}` : text;
    return {
      ...{ value, text, isNullable: column.isNullable },
      is: (operator) =>
        `${value} operator(${column.operators ?? 'pg_catalog'}.${operator}) ${given}`,
    };
  });

/** It has one branch for each column: a comparison of rows knows neither nulls nor operators of several schemas. */
export function listerOf(identity: Identity): string {
  const id = idOf(identity, (it) => valueIn('it', it));
  const parts = partsOf(identity, 'it', '$1::text');
  const same = ['$1::text is not null'];
  const ranges = [['$1::text is null']];
  for (const { value, text, isNullable, is } of parts) {
    ranges.push([...same, is('>')]);
    if (isNullable) ranges.push([...same, `${value} is null and ${text} is not null`]);
    same.push(isNullable ? `(${is('=')} or ${value} is null and ${text} is null)` : is('='));
  }
  const order = parts.map((_, at) => `c${at}`);
  if (!identity.isUnique) {
    // Equal values can differ as texts, as 1.0 and 1.00 do.
    ranges.push([...same, `${id} > $1::text`]);
    order.push('id');
  }
  const first = `order by ${order.join(', ')} limit $2::integer`;
  const results = [...parts.map((it, at) => `${it.value} as c${at}`), `${id} as id`].join(', ');
  const branches = ranges.map(
    (range) => `(select ${identity.isUnique ? '' : 'distinct '}${results}
      from ${identity.table} as it where ${range.join(' and ')} ${first})`,
  );
  return `select id from (${branches.join(' union all ')}) as it ${first}`;
}

/** An expression may end with a comment. */
export const enclosed = (expression: string): string => `(${expression}\n)`;

/** A call finds this text in stored evaluators (mutations/paused-parents.ts), so it has to stay as it is. */
export const textOfValue = (value: string): string =>
  `nullif(${enclosed(value)}::jsonb, 'null')::text`;

/**
 * Gives `(id, room, key, value)` for the rows that are in a room. The room is computed together with the id, so that
 * Postgres cannot run an expression on a row that was not asked for, where it might fail.
 */
export const shownRows = (
  { room, key, value }: Expressions,
  from: string,
  id = 'null',
  where = 'true',
): string =>
  `select id, room, ${key.startsWith(MARKED) ? 'key' : UNMARKED_KEY}, value from (
    select odradek_found as id, odradek_room collate "default" as room, ${enclosed(key)}::text collate "default" as key,
      ${textOfValue(value)} collate "default" as value
    from ${from}, lateral (
      select ${id} as odradek_found, ${enclosed(room)}::text as odradek_room where ${where} offset 0
    ) as odradek_rooms
    where odradek_room is not null offset 0
  ) as odradek_rows where value is not null`;

const MARKED = 'chr(31) || ';
/** A user may have chosen the key, which must not lead into a table of the topic. A row without a key is rejected. */
const UNMARKED_KEY = 'case when ascii(key) <> 31 then key end as key';

/** `storedKeyOf` for an expression. */
export const keyIn = (table: string, key: string): string =>
  `${MARKED}'${table}' || ${MARKED}${enclosed(key)}::text`;

export function evaluatorOf(identity: Identity, alias: string, expressions: Expressions): string {
  const ids = 'unnest($1::text[]) as odradek_ids (odradek_id)';
  const parts = partsOf(identity, alias, 'odradek_id');
  const isAsked = `${idOf(identity, (it) => valueIn(alias, it))} = odradek_id`;
  const rows = (from: string, on: string): string =>
    shownRows(
      expressions,
      `${from} join ${identity.table} as ${alias} on ${on}`,
      'odradek_id',
      isAsked,
    );
  if (!identity.isIndexed) return rows(ids, isAsked);
  // With a plain join, Postgres reads the whole table for a few thousand ids.
  const sought = `select odradek_each.* from ${ids}, lateral (
    ${rows('(select) as odradek_one', parts.map((it) => it.is('=')).join(' and '))}) as odradek_each`;
  const nullable = parts.filter((it) => it.isNullable);
  if (nullable.length === 0) return sought;
  const hasNull = (of: 'value' | 'text'): string =>
    nullable.map((it) => `${it[of]} is null`).join(' or ');
  const withNulls = `${isAsked} and (${hasNull('value')}) and exists (select from ${ids} where ${hasNull('text')})`;
  return `${sought} union all ${rows(ids, withNulls)}`;
}
