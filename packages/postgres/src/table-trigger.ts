/** Makes the triggers that publish a table's rows, and copies the rows that it has. */
import type { AnyTopic } from '@odradek/rooms';
import { identifier, literal, type Queryable } from './pool.ts';

/** The options of `syncTable`. `room`, `key` and `value` are SQL expressions over the table's columns. */
export interface TableOptions {
  /** A topic with `keep: 'latest'`. */
  readonly topic: AnyTopic;
  /** Such as `'team/' || team_id`. A row for which it is null is in no room. */
  readonly room: string;
  /** Unique within a room. `id` by default. */
  readonly key?: string;
  /** Such as `jsonb_build_object('title', title)`. By default all columns, which every reader of the room then sees. */
  readonly value?: string;
  /** Copies the rows also if the triggers were there. */
  readonly copy?: boolean;
}

const OPTIONS = ['topic', 'room', 'key', 'value', 'copy'];

interface Table {
  readonly qualified: string;
  readonly name: string;
}

export function checkTableOptions(options: TableOptions): void {
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined)
    throw new RangeError(`\`${unknown}\` is unknown: use ${OPTIONS.join(', ')}`);
  if (options.topic?.keep !== 'latest')
    throw new RangeError("`topic` must be a result of topic(), with keep: 'latest'");
  if (typeof options.room !== 'string')
    throw new RangeError("`room` must be an SQL expression, such as 'team/' || team_id");
}

/** Within a transaction. Returns how many rows it has copied. */
export async function syncTable(
  sql: Queryable,
  given: string,
  options: TableOptions,
): Promise<number> {
  const { rows } = await sql.query<Table & { hash: string }>(
    `select format('%I.%I', nspname, relname) as qualified, relname as name,
       left(md5(format('%I.%I %s', nspname, relname, $2::text)), 16) as hash
     from pg_class join pg_namespace on pg_namespace.oid = relnamespace
     where pg_class.oid = $1::regclass`,
    [given, options.topic.name],
  );
  const table = rows[0]!;
  const routine = `odradek.sync_${table.hash}`;
  // Triggers fire in the order of their names. One that changes the row again must come later.
  const [ofRows, ofTruncate] = ['rows', 'truncate'].map((it) => `!odradek_${table.hash}_${it}`);
  const { body, copy } = statementsOf(table, options);
  const same = await sql.query(
    `select from pg_trigger join pg_proc on pg_proc.oid = tgfoid
     where tgrelid = $1::regclass and tgname = $2 and prosrc = $3`,
    [table.qualified, ofRows, body],
  );
  if (same.rows.length > 0 && !options.copy) return 0;
  // Creating a trigger locks the table against writes, so none comes between the copy and the triggers.
  await sql.query(`
    create or replace function ${routine}() returns trigger language plpgsql
    security definer set search_path from current as ${literal(body)};
    revoke all on function ${routine}() from public;
    create or replace trigger ${identifier(ofRows!)} after insert or update or delete
    on ${table.qualified} for each row execute function ${routine}();
    create or replace trigger ${identifier(ofTruncate!)} before truncate
    on ${table.qualified} execute function ${routine}()`);
  return (await sql.query(copy)).rowCount ?? 0;
}

function statementsOf(table: Table, options: TableOptions): { body: string; copy: string } {
  const alias = identifier(table.name);
  const { topic, room, key = 'id', value = `to_jsonb(${alias}.*)` } = options;
  const columns = `(${room})::text as room, (${key}) as key, (${value})::jsonb as value`;
  const publish = (row: string, published: string): string =>
    `odradek.publish(${row}.room, ${literal(topic.name)}, ${row}.key::text, ${published}, null, ${topic.version ?? 1})`;
  const all = `from (select ${columns} from ${table.qualified} as ${alias}) as it where it.room is not null`;
  const body = `
#variable_conflict use_column
declare
  odradek_old record;
  odradek_new record;
begin
  if tg_op = 'TRUNCATE' then
    perform ${publish('it', 'null')} ${all};
    return null;
  end if;
  select ${columns} into odradek_old from (select old.* where tg_op <> 'INSERT') as ${alias};
  select ${columns} into odradek_new from (select new.* where tg_op <> 'DELETE') as ${alias};
  if odradek_old.room is not null
    and (odradek_old.room, odradek_old.key) is distinct from (odradek_new.room, odradek_new.key) then
    -- Another row of the same statement may have taken its place.
    if not exists (
      select from ${table.qualified} as ${alias}
      where (${key}) = odradek_old.key and (${room})::text = odradek_old.room
    ) then
      perform ${publish('odradek_old', 'null')};
    end if;
  end if;
  if odradek_new.room is not null and (odradek_old.room, odradek_old.key, odradek_old.value)
    is distinct from (odradek_new.room, odradek_new.key, odradek_new.value) then
    perform ${publish('odradek_new', 'odradek_new.value')};
  end if;
  return null;
end`;
  return { body, copy: `select ${publish('it', 'it.value')} ${all}` };
}
