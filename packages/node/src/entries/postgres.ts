/** The module `odradek/postgres`. */
import { postgres as postgresOn, type Pool, type Postgres } from '@odradek/postgres';
import { SCRIPT_HOST } from '../script-host.ts';

export type * from '@odradek/postgres';

/**
 * Uses a `Pool` of the package `pg`, for Postgres 14 or later.
 *
 * @throws TypeError when `pool` is none
 */
export function postgres(pool: Pool): Postgres {
  return postgresOn(pool, SCRIPT_HOST);
}
