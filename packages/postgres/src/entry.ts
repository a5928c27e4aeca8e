/** The module `odradek/postgres`, without its host. The package `node` adds that. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { Caller, Mutation } from '@odradek/rooms';
import type { BridgePort } from '@odradek/rooms/bridges';
import { appStateOf } from './app-state.ts';
import type { Bridge, BridgeOptions } from './bridge/api.ts';
import { startBridge, type StartedBridge } from './bridge/bridge.ts';
import { warningOf } from './bridge/objections.ts';
import { awaitingClaim } from './bridge/unclaimed-calls.ts';
import { callRecordsOf } from './mutations/missing-calls.ts';
import type { SqlMutationOptions } from './mutations/options.ts';
import { outsideFunctionOf, type SqlFunction } from './mutations/sql-mutation.ts';
import type { Pool } from './pool.ts';
import { install, installSql } from './schema/install.ts';
import { uninstall, uninstallSql, type UninstallOptions } from './schema/uninstall.ts';
import type { ScriptHost } from './script-host.ts';
import { SyncCalls } from './sync-calls.ts';
import type { AudienceKey } from './tables/audience.ts';
import type { Definition } from './tables/declarations.ts';
import { checkTableOptions, type TableOptions } from './tables/options.ts';
import {
  audiencesNamed,
  declareEnded,
  declareSynced,
  syncTable,
  tableSql,
  unsyncTable,
} from './tables/sync-table.ts';
import { upgradeTriggers } from './upgrade/first-triggers.ts';

export type * from './bridge/api.ts';
export type { SqlMutationOptions } from './mutations/options.ts';
export type { SqlFunction, SqlTransaction } from './mutations/sql-mutation.ts';
export type { Pool, PoolClient, Queryable, Statement } from './pool.ts';
export type { UninstallOptions } from './schema/uninstall.ts';
export type { TableOptions } from './tables/options.ts';

/** The app's database, as its rooms use it. */
export interface Postgres {
  /** Creates or upgrades the schema `odradek`, with `odradek.publish` and `odradek.recheck`. Every server may call it at its start. */
  install(): Promise<void>;
  /**
   * Installs, and has the bridges copy and follow a table. While the options stay the same, a further call changes
   * nothing. The bridges of this pool keep to these options, whatever others store. Resolves with the number of rows to be copied.
   */
  syncTable(table: string, options: TableOptions): Promise<number>;
  /** Stops following a table, and has the bridges take its rows out of the rooms. Resolves with whether it was followed. */
  unsyncTable(table: string, options: Pick<TableOptions, 'topic' | 'name'>): Promise<boolean>;
  /** Removes the schema and all triggers. The rooms keep their rows. */
  uninstall(options?: UninstallOptions): Promise<void>;
  /** The SQL of these calls, for a migration tool. They change nothing. */
  readonly sql: {
    install(): string;
    syncTable(table: string, options: TableOptions): Promise<string>;
    uninstall(options?: UninstallOptions): string;
  };
  /** The same mutation, with a transaction as its server's half. List the result in the app's rules. */
  mutation<Sent, Result, Args, In, Out, U extends Caller = Caller>(
    shared: Mutation<Sent, Result, Args, In, Out>,
    run: SqlFunction<Args, NoInfer<Result>, U>,
    options?: SqlMutationOptions,
  ): Mutation<Sent, Result, Args, In, Out>;
  /** Brings what commits to the rooms of a broker or gateway. Start one on every server. It keeps one connection of the pool. */
  bridge(server: { bridgePort(): BridgePort }, options?: BridgeOptions): Bridge;
}

const UNINSTALL_OPTIONS: OptionTable<UninstallOptions> = { discard: 'truthy', '*': 'refused' };
const MUTATION_OPTIONS: OptionTable<SqlMutationOptions> = { isolation: 'any', '*': 'refused' };

/**
 * The published entry always passes a `host`. Without one, a script is not told that the servers will undo its call.
 *
 * @throws TypeError when `pool` is none
 */
export function postgres(pool: Pool, host?: ScriptHost): Postgres {
  if (typeof pool?.connect !== 'function' || !('totalCount' in pool))
    throw new TypeError('pass a Pool of the package pg');
  const bridges = new Map<StartedBridge, BridgePort>();
  const audiences = new SyncCalls();
  const onCommit = (): void => bridges.forEach((_, it) => it.wake());
  const state = appStateOf(pool);
  const { declarations } = state;
  async function prepare(): Promise<void> {
    await install(pool);
    if (state.source === 'uninstalled') await state.setSource('unknown');
    await upgradeTriggers(pool);
  }
  async function foresee(call: string, audience: AudienceKey, wanted?: Definition): Promise<void> {
    if (host === undefined || state.hasServer) return;
    const warning = await warningOf(pool, audience, wanted);
    if (!state.hasServer) state.unheardCalls.note(host, call, audience, warning);
  }
  return {
    install: prepare,
    async syncTable(table, options) {
      checkTableOptions(options);
      const count = await audiences.guard(table, options, bridges.size === 0, () =>
        declarations.during(async () => {
          await prepare();
          const mustWait = awaitingClaim(declarations, () => audiences.noteOverwriting(table));
          const rows = await syncTable(pool, table, options, mustWait);
          const synced = await declareSynced(
            pool,
            declarations,
            table,
            options,
            rows !== undefined,
          );
          await foresee('syncTable', synced, synced);
          return rows ?? 0;
        }),
      );
      audiences.report([...bridges.values()]);
      return count;
    },
    async unsyncTable(table, options) {
      checkTableOptions({ ...options, room: '' });
      await prepare();
      audiences.forget(table, options);
      return declarations.during(async () => {
        const named = await audiencesNamed(pool, table, options);
        const wasFollowed = await unsyncTable(pool, table, options);
        const ended = named.map((it) => ({ ...it, wasRemoved: wasFollowed }));
        await declareEnded(pool, declarations, ended);
        for (const audience of named) await foresee('unsyncTable', audience);
        return wasFollowed;
      });
    },
    async uninstall(options = {}) {
      checkOptions('uninstall', options, UNINSTALL_OPTIONS);
      await uninstall(pool, options);
      declarations.clear();
      state.unheardCalls.clear();
      await state.setSource('uninstalled');
    },
    sql: {
      install: installSql,
      async syncTable(table, options) {
        checkTableOptions(options);
        return tableSql(pool, table, options);
      },
      uninstall(options = {}) {
        checkOptions('uninstall', options, UNINSTALL_OPTIONS);
        return uninstallSql(options);
      },
    },
    mutation(shared, run, options = {}) {
      if (typeof shared?.encode !== 'function' || typeof run !== 'function')
        throw new TypeError('pass a result of mutation(), and a function');
      checkOptions(`the mutation ${shared.name}`, options, MUTATION_OPTIONS);
      return {
        ...shared,
        runOutside: outsideFunctionOf(pool, shared.name, run, { ...options, onCommit }),
        callRecords: callRecordsOf(pool),
      };
    },
    bridge(server, options = {}) {
      const port = server.bridgePort();
      const started: StartedBridge = startBridge(pool, port, options, () =>
        bridges.delete(started),
      );
      bridges.set(started, port);
      audiences.report([port]);
      return started.bridge;
    },
  };
}
