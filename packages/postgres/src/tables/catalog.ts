/** What Postgres knows about tables. All names are qualified and quoted, unless they are those of columns. */
import type { Queryable } from '../pool.ts';

export interface Column {
  readonly number: number;
  readonly name: string;
  /** The bare name of its type, which may be a domain. */
  readonly declared: string;
  /** Without domains and lengths, so that a cast to it neither fails nor cuts. */
  readonly type: string;
  readonly category: string;
  readonly labels: readonly string[] | null;
  /** The schema of the operators that order the type, if it has any. */
  readonly operators: string | null;
  readonly collation: string | null;
  readonly isNullable: boolean;
  /** A trigger cannot read it. */
  readonly isVirtual: boolean;
}

export interface Relation {
  readonly oid: string;
  readonly name: string;
  readonly kind: string;
  /** Marks its notes. */
  readonly tag: number;
  readonly isInternal: boolean;
  readonly mayGetTriggers: boolean;
  readonly hasOurTriggers: boolean;
  /** Keys are not unique across the children of a table. */
  readonly isInherited: boolean;
  readonly hasForeignPart: boolean;
  readonly tree: string | null;
  readonly definition: string | null;
  readonly columns: readonly Column[];
  /** Plain B-trees, the primary key first. */
  readonly indexes: readonly { readonly columns: readonly number[]; readonly isUnique: boolean }[];
}

/** Lower oids belong to Postgres itself. */
export const FIRST_USER_OID = 16384;

/** The rows of a query, whichever parsers the app has given to `pg`. */
export async function select<Row>(
  sql: Queryable,
  query: string,
  values: unknown[] = [],
): Promise<Row[]> {
  const { rows } = await sql.query<{ json: string }>(
    `select to_json(it.*)::text as json from (${query}) as it`,
    values,
  );
  return rows.map((it) => JSON.parse(it.json) as Row);
}

export const qualified = (namespace: string, name: string): string =>
  `format('%s.%I', ${namespace}::regnamespace, ${name})`;

/** Unlike `to_regclass`, this needs no right to the schema. */
export const oidOf = (name: string): string => `(select oid from pg_class
  where relname = (parse_ident(${name}))[2]::name and relnamespace = to_regnamespace(quote_ident((parse_ident(${name}))[1])))`;

/** An array of a table with its partitions and children. Unlike `pg_partition_tree`, this takes no lock. */
export const familyOf = (oid: string): string => `array(with recursive family (member) as (
  select ${oid} union select inhrelid from pg_inherits join family on inhparent = member) table family)`;

const COLUMNS = `
select attnum as number, attname as name, (select typname from pg_type where oid = atttypid) as declared,
  ${qualified('typnamespace', 'typname')} as type, typcategory as category,
  (select json_agg(enumlabel order by enumsortorder) from pg_enum where enumtypid in (base.oid, typelem)) as labels,
  case when typtype in ('e', 'r', 'm') or typname in ('varchar', 'cidr') or typcategory in ('A', 'C') and exists (
    select from pg_index where indrelid = attrelid and indisunique and attnum = any (indkey)
  ) then 'pg_catalog' else (
    select opcnamespace::regnamespace::text from pg_opclass join pg_am on pg_am.oid = opcmethod
    where amname = 'btree' and opcdefault and opcintype = base.oid
  ) end as operators,
  (select ${qualified('collnamespace', 'collname')} from pg_collation where oid = attcollation) as collation,
  not attnotnull as "isNullable", attgenerated = 'v' as "isVirtual"
from pg_attribute, lateral (
  with recursive chain as (
    select * from pg_type where oid = atttypid
    union all select next.* from chain join pg_type as next on next.oid = chain.typbasetype
  ) select * from chain where typtype <> 'd'
) as base
where attrelid = class.oid and attnum > 0 and not attisdropped`;

const RELATIONS = `
select class.oid, name, relkind as kind, tag,
  class.oid < ${FIRST_USER_OID} or name like 'odradek.%' as "isInternal",
  has_table_privilege(class.oid, 'trigger') as "mayGetTriggers",
  exists (select from pg_trigger join pg_proc on pg_proc.oid = tgfoid
    where tgrelid = class.oid and proname = 'note_' || tag) as "hasOurTriggers",
  relkind = 'r' and exists (select from pg_inherits where inhparent = class.oid) as "isInherited",
  exists (select from pg_foreign_table where ftrelid = any (${familyOf('class.oid')})) as "hasForeignPart",
  (select ev_action::text from pg_rewrite where ev_class = class.oid and ev_type = '1' and relkind = 'v') as tree,
  case when relkind = 'v' then pg_get_viewdef(class.oid) end as definition,
  array(select to_json(it) from (${COLUMNS}) as it order by name) as columns,
  array(
    select json_build_object('columns', (indkey::int2[])[0:indnkeyatts - 1], 'isUnique', indisunique)
    from pg_index join pg_class as index on index.oid = indexrelid join pg_am on pg_am.oid = index.relam
    where indrelid = class.oid and indisvalid and indpred is null and amname = 'btree'
    order by indisprimary desc, indnkeyatts, index.relname
  ) as indexes
from pg_class as class, ${qualified('relnamespace', 'relname')} as name, lateral (
  select greatest(1, ('x' || encode(sha256(convert_to(name, 'UTF8')), 'hex'))::bit(31)::integer) as tag
) as tagged
where class.oid = any ($1::regclass[]) order by name`;

/** Takes names or oids. */
export const describe = (sql: Queryable, relations: readonly string[]): Promise<Relation[]> =>
  select(sql, RELATIONS, [relations]);

export const hasIndexFor = (relation: Relation, columns: readonly Column[]): boolean =>
  relation.indexes.some((index) => columns.some((it) => it.number === index.columns[0]));
