/** Settings that the functions of the schema make for themselves. */

/** The text of a key or a value must not depend on the session that reads it. */
export const FIXED_SETTINGS: readonly string[] = [
  "timezone = 'UTC'",
  "datestyle = 'ISO, MDY'",
  "intervalstyle = 'postgres'",
  'extra_float_digits = 1',
  "bytea_output = 'hex'",
];

/**
 * An expression that lifts `transaction_timeout`, which Postgres has since version 17, for the rest of a transaction.
 * A round that it ended would be larger at each further attempt.
 */
export const NO_TRANSACTION_TIMEOUT = `case when current_setting('transaction_timeout', true) <> '0'
  then set_config('transaction_timeout', '0', true) end`;

const ALWAYS = ['search_path = pg_catalog, pg_temp', 'jit = off'];

const clauses = (...settings: string[]): string =>
  [...ALWAYS, ...settings].map((it) => `set ${it}`).join(' ');

/** A plan that was made while a queue was empty would go on scanning it when it is full. */
const FOR_QUEUES = ['enable_seqscan = off', 'plan_cache_mode = force_generic_plan'];

export const ON_OWN_TABLES: string = clauses(...FOR_QUEUES);

/** The same as statements, for the rest of a transaction. */
export const LOCALLY_ON_OWN_TABLES: string = [...ALWAYS, ...FOR_QUEUES]
  .map((it) => `set local ${it}`)
  .join('; ');

/** For functions that use the queries of `newest.ts`. A bitmap scan would fetch all versions of a row, and then sort them. */
export const ON_NEWEST_ROWS: string = clauses(...FOR_QUEUES, 'enable_bitmapscan = off');

/** An expression that does the latter for the rest of a transaction, unless the schema is from before `ON_APP_TABLES` undid it. */
export const NO_BITMAP_SCANS = `case when to_regclass('odradek.collector_newest') is not null
  then set_config('enable_bitmapscan', 'off', true) end`;

/** With `row_security` off, a policy that would hide rows is an error. */
export const ON_APP_TABLES: string = clauses(
  ...FIXED_SETTINGS,
  'row_security = off',
  'enable_seqscan = on',
  'plan_cache_mode = auto',
  'enable_bitmapscan = on',
);
