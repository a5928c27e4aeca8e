/**
 * Tests that a broker can store its files in a Cloudflare Durable Object, by running the contract tests that every kind
 * of storage must pass. SQLite, compiled to WebAssembly, stands in for the storage of a real Durable Object.
 */
import { volumeContract } from '@odradek/ports/testing';
import initSqlJs from 'sql.js';
import { openDurableObjectVolume, type DurableObjectStorageLike } from './index.ts';

volumeContract('the storage of a Durable Object', async () => {
  const { Database } = await initSqlJs();
  const database = new Database();
  let next: { readonly operation: string; readonly kind: 'full' | 'failed' } | undefined;
  const refuse = (operation: string): void => {
    if (next?.operation !== operation) return;
    const { kind } = next;
    next = undefined;
    throw new Error(kind === 'full' ? 'database or disk is full: SQLITE_FULL' : 'SQLITE_IOERR');
  };
  const storage: DurableObjectStorageLike = {
    sql: {
      exec(query, ...bindings) {
        const statement = database.prepare(query, bindings as never[]);
        const rows: Record<string, unknown>[] = [];
        while (statement.step()) rows.push(statement.getAsObject());
        statement.free();
        return { toArray: () => rows };
      },
    },
    transactionSync(work) {
      refuse('append');
      refuse('replace');
      database.run('SAVEPOINT step');
      try {
        const result = work();
        database.run('RELEASE step');
        return result;
      } catch (error) {
        database.run('ROLLBACK TO step');
        database.run('RELEASE step');
        throw error;
      }
    },
    sync: async () => refuse('sync'),
  };
  return {
    open: async () => openDurableObjectVolume(storage),
    failNext: (operation, kind) => void (next = { operation, kind }),
    dispose: async () => database.close(),
  };
});
