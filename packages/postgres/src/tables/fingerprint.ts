/** Tells whether the schema under an audience has changed. The SQL is about a row `audience`, and locks no table of the app. */
import { kindOf, type Reason } from '../schema/reasons.ts';
import { familyOf, FIRST_USER_OID, oidOf } from './catalog.ts';

/** By name if it was recreated or swapped, and else by oid, if it was renamed. */
export const TABLE: string = `coalesce(${oidOf('audience.table_name')}, (select oid from pg_class where oid = audience.relation))`;

export const SOURCES = `jsonb_to_recordset(audience.options -> 'sources') as source (name text, tag integer, fields jsonb)`;

export const RELATIONS: string = `array(
  select distinct member from ${SOURCES}, unnest(${familyOf(oidOf('source.name'))}) as member where member is not null order by 1)`;

/** Only these are indispensable: a truncate also shows in the table's file. */
export const IS_ROW_TRIGGER = `tgtype & 1 = 1 and audience.finders -> split_part(tgname, '_', 2) is not null and starts_with(tgname, '!odradek_')`;

const TYPES = `array(with recursive used (type) as (
    select atttypid from pg_attribute where attrelid = any (oids) and atttypid >= ${FIRST_USER_OID}
    union select unnest((
      select array[typbasetype, typelem] || array(select atttypid from pg_attribute where attrelid = typrelid)
      from pg_type where oid = type
    )) from used
  ) table used)`;

export const TABLE_REPLACED = 'a table was renamed or replaced';

/** The last aspect. It changes no row, but it may change the plan. */
export const ONLY_INDEXES = 'an index has changed';

export const withoutIndexes = (fingerprint: string): string =>
  `trim_array(string_to_array(${fingerprint}, ' '), 1)`;

/** The first that differs names the reason. */
const ASPECTS: readonly (readonly [reason: Reason, facts: string])[] = [
  [TABLE_REPLACED, `${TABLE}, ${oidOf('source.name')} from ${SOURCES}`],
  [
    'partitions have changed',
    'inhrelid, inhdetachpending, xmin from pg_inherits where inhparent = any (oids)',
  ],
  [
    'columns have changed',
    `attrelid, attnum, attname, atttypid, atttypmod, attcollation, attnotnull,
    (select xmin from pg_attrdef where attgenerated = 'v' and adrelid = attrelid and adnum = attnum)
    from pg_attribute where attrelid = any (oids) and attnum > 0`,
  ],
  ['a table was truncated or rewritten', 'oid, relfilenode from pg_class where oid = any (oids)'],
  [
    'row-level security has changed',
    'oid, relforcerowsecurity, row_security_active(oid) from pg_class where oid = any (oids) and relrowsecurity',
  ],
  [
    'a trigger was dropped or disabled',
    `oid, tgenabled, xmin from pg_trigger where tgrelid = any (oids) and ${IS_ROW_TRIGGER}`,
  ],
  [
    'a trigger was changed',
    `tag, tgenabled, (
      select bool_and(strpos(prosrc, quote_literal(field ->> 'key')) > 0) from pg_proc, jsonb_array_elements(fields) as field where oid = tgfoid
    ) from ${SOURCES}, lateral (
      select * from pg_trigger where tgrelid = ${oidOf('source.name')} and tgname = format('!odradek_%s_truncate', tag)::name offset 0) as it`,
  ],
  ['a view has changed', 'oid, xmin from pg_rewrite where ev_class = any (oids)'],
  [
    'a type has changed',
    `typname, typnamespace, array(select enumlabel from pg_enum where enumtypid = pg_type.oid order by enumsortorder),
    array(select attname from pg_attribute where attrelid = typrelid order by attnum) from pg_type where oid = any (${TYPES})`,
  ],
  [
    'a function has changed',
    `oid, prosrc, prosqlbody, provolatile from jsonb_array_elements_text(audience.options -> 'functions') as called, lateral (
      select * from pg_proc where proname = (parse_ident(called))[2]::name
      and pronamespace = to_regnamespace(quote_ident((parse_ident(called))[1])) offset 0) as it`,
  ],
  [
    ONLY_INDEXES,
    'distinct indrelid, indkey::text, indisprimary, indisunique from pg_index where indrelid = any (oids) and indisvalid and indpred is null',
  ],
];

export const digestOf = (facts: string): string =>
  `(select coalesce(bit_xor(hashtextextended(fact::text, 0)), 0) from (select ${facts}) as fact)`;

export const FINGERPRINT: string = `(select concat_ws(' ',
  ${ASPECTS.map(([, facts]) => digestOf(facts)).join(',\n  ')}
) from (select ${RELATIONS} as oids offset 0) as it)`;

/**
 * Whether a row may have changed without a note since the fingerprint was stored, whatever else has changed. It looks at the
 * relations of that time, so a new partition does not count.
 */
export const MAY_HAVE_MISSED_CHANGES: string = `(select ${ASPECTS.flatMap(([reason, facts], at) =>
  kindOf(reason) === 'repair'
    ? `${digestOf(facts)}::text is distinct from split_part(audience.fingerprint, ' ', ${at + 1})`
    : [],
).join('\n  or ')}
from (select audience.relations::oid[] as oids offset 0) as it)`;

export function differenceOf(before: string | null, now: string): Reason | undefined {
  const [old, current] = [before?.split(' '), now.split(' ')];
  return ASPECTS.find((_, at) => old?.[at] !== current[at])?.[0];
}
