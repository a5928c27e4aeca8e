/** Creates the schema `odradek`, and guards each later change of it. */
import { inTransaction, type Pool, type Queryable } from '../pool.ts';
import { FUNCTIONS } from './functions.ts';
import { FIRST_TABLES, SECOND_TABLES } from './tables.ts';

const FORMAT = 2;
const ATTEMPTS_MAX = 100;

export const installSql = (): string => `do $install$ begin
perform pg_advisory_xact_lock(${0x6f647261}, 2);
if exists (select from pg_tables where schemaname = 'odradek' and tablename = 'source') then return; end if;
create schema if not exists odradek;
execute $schema$${FIRST_TABLES}${SECOND_TABLES}${FUNCTIONS}$schema$;
insert into odradek.source (format) values (${FORMAT});
end $install$;`;

export const install = (pool: Pool): Promise<void> =>
  inTransaction(pool, async (sql) => {
    await sql.query('set transaction isolation level read committed');
    await sql.query(installSql());
    await sourceOf(sql);
  });

export async function whileChanging<T>(
  pool: Pool,
  work: (sql: Queryable) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++)
    try {
      return await inTransaction(pool, async (sql) => {
        await sql.query(`set transaction isolation level read committed;
          lock table odradek.turn in exclusive mode; set local lock_timeout = 25`);
        return work(sql);
      });
    } catch (error) {
      if ((error as { code?: unknown }).code !== '55P03' || attempt === ATTEMPTS_MAX) throw error;
      await inTransaction(pool, (sql) => sql.query('select pg_sleep(0.2)'));
    }
}

/** The id of the database. Rejects if the schema is missing, or of another format. */
export async function sourceOf(sql: Queryable): Promise<string> {
  const { rows } = await sql.query<{ format: string; id: string }>(
    'select format::text, id::text from odradek.source',
  );
  const { format, id } = rows[0]!;
  if (Number(format) === FORMAT) return id;
  throw new RangeError(`the schema odradek has format ${format}: use a newer version of Odradek`);
}
