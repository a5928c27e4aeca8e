/** The issues as a table. Mutations are transactions, and every commit reaches the board, also one of another program. */
import { existsSync, readFileSync } from 'node:fs';
import { refuse } from 'odradek/app';
import { postgres, type SqlFunction } from 'odradek/postgres';
import pg from 'pg';
import { EXISTS, changeIssue, changed, createIssue, created } from '../shared/mutations.ts';
import type { Change, Draft } from '../shared/mutations.ts';
import { BOARD, Issue, issues } from '../shared/topics.ts';
import { sqliteFileIn, type Database } from './database.ts';
import { log } from './log.ts';

const TIMEOUT_MS = 5000;
/** The quotas in app.ts do not reach into Postgres. */
const ISSUES_PER_CREATOR_MAX = 10_000;
const FIELDS = Object.keys(Issue.shape);
const AS_JSON = `jsonb_build_object(${FIELDS.map((name) => `'${name}', "${name}"`).join()})`;
/** Postgres gives the number. */
const COLUMNS = FIELDS.filter((name) => name !== 'number')
  .map((name) => `"${name}"`)
  .join();
const FROM_JSON = `${COLUMNS} from jsonb_populate_record(null::issues, $2)`;

const insert: SqlFunction<Draft, void> = async (tx, draft) => {
  const { rows } = await tx.query('select from issues where creator = $1 offset $2 limit 1', [
    tx.user.id,
    ISSUES_PER_CREATOR_MAX - 1,
  ]);
  if (rows.length > 0) return refuse(`a user may create ${ISSUES_PER_CREATOR_MAX} issues`);
  const { rowCount } = await tx.query(
    `insert into issues (id, ${COLUMNS}) select $1, ${FROM_JSON} on conflict (id) do nothing`,
    [draft.id, created(draft, null, { user: tx.user, timestampMs: Date.now() })],
  );
  return rowCount === 0 ? EXISTS : undefined;
};

const update: SqlFunction<{ id: string; change: Change }, void> = async (tx, { id, change }) => {
  const { rows } = await tx.query<{ issue: Issue }>(
    `select ${AS_JSON} as issue from issues where id = $1 for update`,
    [id],
  );
  const result = changed(rows[0]?.issue, change, { user: tx.user, timestampMs: Date.now() });
  if ('refused' in result) return result;
  await tx.query(`update issues set (${COLUMNS}) = (select ${FROM_JSON}) where id = $1`, [
    id,
    result,
  ]);
};

/** In development anybody can sign up, so it never shares a database with production. An empty table marks its own. */
async function claim(pool: pg.Pool, isDevelopment: boolean): Promise<void> {
  const has = async (table: string): Promise<boolean> =>
    (await pool.query('select where to_regclass($1) is not null', [table])).rows.length > 0;
  if (await has('only_for_development')) {
    if (!isDevelopment) throw new Error('the database has the accounts of `npm run dev`');
  } else if (isDevelopment) {
    if (await has('issues')) throw new Error('the database may have the data of production');
    await pool.query('create table only_for_development ()');
  }
}

export async function openPostgres(
  connectionString: string,
  dataDir: string,
  isDevelopment: boolean,
): Promise<Database> {
  if (existsSync(sqliteFileIn(dataDir)))
    throw new Error(`${dataDir} was used without Postgres: choose another DATA_DIR`);
  const pool = new pg.Pool({ connectionString, connectionTimeoutMillis: TIMEOUT_MS });
  pool.on('error', ({ message }) => log.warn('a connection to Postgres has ended', { message }));
  // The pool listens only to idle connections. Without this, the loss of a busy one ends the process.
  pool.on('connect', (client) => client.on('error', () => {}));
  await claim(pool, isDevelopment);
  await pool.query(readFileSync(new URL('schema.sql', import.meta.url), 'utf8'));
  const db = postgres(pool);
  const probe = { text: 'select', query_timeout: TIMEOUT_MS };
  return {
    accounts: pool,
    mutations: [db.mutation(createIssue, insert), db.mutation(changeIssue, update)],
    async feed(broker) {
      await db.syncTable('issues', {
        topic: issues,
        room: `'${BOARD}'`,
        value: AS_JSON,
        exclusive: true,
      });
      return db.bridge(broker);
    },
    isReachable: () =>
      pool.query(probe).then(
        () => true,
        () => false,
      ),
    close: () => pool.end(),
  };
}
