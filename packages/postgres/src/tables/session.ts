/** The transactions in which tables are examined. */
import { inTransaction, literal, type Pool, type Queryable } from '../pool.ts';
import { FIXED_SETTINGS, NO_TRANSACTION_TIMEOUT } from '../schema/settings.ts';

/** Postgres overrates queries of its catalogue, and would compile them for longer than they run. */
export const reading = <T>(pool: Pool, work: (sql: Queryable) => Promise<T>): Promise<T> =>
  inTransaction(pool, async (sql) => {
    await sql.query(
      `set transaction isolation level read committed; set local jit = off; select ${NO_TRANSACTION_TIMEOUT}`,
    );
    return work(sql);
  });

/** The current one, spelled out, because `$user` may be another for the bridge. */
export const SEARCH_PATH = `array_to_string(array(
  select quote_ident(name) from unnest(current_schemas(false)) as name where name !~ '^pg_temp'
) || 'pg_temp'::text, ', ')`;

/** Sets what the statements of a plan run with, until the transaction ends. */
export async function useSettings(sql: Queryable, searchPath: string): Promise<void> {
  const settings = [...FIXED_SETTINGS, 'row_security = off', 'jit = off'].map(
    (it) => `set local ${it};`,
  );
  await sql.query(
    `${settings.join('')} select set_config('search_path', ${literal(searchPath)}, true)`,
  );
}

/** The SQLSTATE of an error of Postgres, or else ''. */
export function stateOf(error: unknown): string {
  const { code, severity } = error as { code?: string; severity?: string };
  return (severity && code) ?? '';
}

export const isBusy = (error: unknown): boolean => ['55P03', '40P01'].includes(stateOf(error));

/** Errors of the connection, the server or the transaction say nothing about an audience. */
export const isLasting = (error: unknown): boolean =>
  error instanceof RangeError || !/^($|08|25|40|53|55P03|57|58)/.test(stateOf(error));

export function ignoreBusy(error: unknown): void {
  if (!isBusy(error)) throw error;
}

export function dollarQuoted(text: string): string {
  let tag = '$q';
  while (text.includes(tag)) tag += 'q';
  return `${tag}$${text}${tag}$`;
}
