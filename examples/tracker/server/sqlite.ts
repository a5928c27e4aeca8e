import { existsSync, mkdirSync } from 'node:fs';
import { SqliteDialect, type SqliteDatabase } from 'kysely';
import Sqlite from 'libsql';
import { roomsFolderIn, sqliteFileIn, type Database } from './database.ts';

export function openSqlite(dataDir: string): Database {
  if (!existsSync(sqliteFileIn(dataDir)) && existsSync(roomsFolderIn(dataDir)))
    throw new Error(
      `${dataDir} was used with Postgres: set DATABASE_URL, or restore accounts.sqlite`,
    );
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const database = new Sqlite(sqliteFileIn(dataDir)) as SqliteDatabase;
  return {
    accounts: { type: 'sqlite', dialect: new SqliteDialect({ database }), transaction: true },
    isReachable: async () => true,
    close: async () => database.close(),
  };
}
