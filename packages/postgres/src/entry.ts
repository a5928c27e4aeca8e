/** The module `odradek/postgres`. */
import type { Caller, Mutation } from '@odradek/rooms';
import type { BridgePort } from '@odradek/rooms/bridges';
import { startBridge, type Bridge } from './bridge.ts';
import type { Pool } from './pool.ts';
import { whileInstalling } from './schema.ts';
import { outsideFunctionOf, type SqlFunction } from './mutations/sql-mutation.ts';
import { checkTableOptions, syncTable, type TableOptions } from './table-trigger.ts';

export type { Bridge } from './bridge.ts';
export type { Pool, PoolClient, Queryable, Statement } from './pool.ts';
export type { SqlFunction, SqlTransaction } from './mutations/sql-mutation.ts';
export type { TableOptions } from './table-trigger.ts';

/** The app's database, as its rooms use it. */
export interface Postgres {
  /** Creates the schema `odradek` with the function `odradek.publish`, unless it exists. Every server may call it at its start. */
  install(): Promise<void>;
  /**
   * Installs, makes the triggers that publish each change of a table, and copies its rows. While the options stay the
   * same, a further call changes nothing. Resolves with the number of copied rows.
   */
  syncTable(table: string, options: TableOptions): Promise<number>;
  /** The same mutation, with a transaction as its server's half. List the result in the app's rules. */
  mutation<Sent, Result, Args, In, Out, U extends Caller = Caller>(
    shared: Mutation<Sent, Result, Args, In, Out>,
    run: SqlFunction<Args, NoInfer<Result>, U>,
  ): Mutation<Sent, Result, Args, In, Out>;
  /** Brings what commits to the rooms of a broker or gateway. Start one on every server. It keeps one connection of the pool. */
  bridge(server: { bridgePort(): BridgePort }): Bridge;
}

/**
 * Uses a `Pool` of the package `pg`, for Postgres 14 or later.
 *
 * @throws TypeError when `pool` is none
 */
export function postgres(pool: Pool): Postgres {
  if (typeof pool?.connect !== 'function' || !('totalCount' in pool))
    throw new TypeError('pass a Pool of the package pg');
  return {
    install: () => whileInstalling(pool, async () => {}),
    async syncTable(table, options) {
      checkTableOptions(options);
      return whileInstalling(pool, (sql) => syncTable(sql, table, options));
    },
    mutation(shared, run) {
      if (typeof shared?.encode !== 'function' || typeof run !== 'function')
        throw new TypeError('pass a result of mutation(), and a function');
      return { ...shared, runOutside: outsideFunctionOf(pool, shared.name, run) };
    },
    bridge: (server) => startBridge(pool, server.bridgePort()),
  };
}
