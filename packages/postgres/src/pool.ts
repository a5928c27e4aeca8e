/** The part of the package `pg` that is used here, and transactions on it. */

// oxlint-disable-next-line typescript/no-explicit-any -- as in `pg`, whose rows have any columns
type Unchecked = any;

/** A statement, as `pg` takes it. */
export interface Statement {
  readonly text: string;
  readonly values?: unknown[];
  readonly name?: string;
  readonly query_timeout?: number;
}

/** A connection, or a pool. */
export interface Queryable {
  query<Row = Unchecked>(
    statement: string | Statement,
    values?: unknown[],
  ): Promise<{ rows: Row[]; rowCount: number | null }>;
}

/** A `PoolClient` of `pg`. */
export interface PoolClient {
  query: Unchecked;
  on(event: Unchecked, listener: Unchecked): unknown;
  off(event: Unchecked, listener: Unchecked): unknown;
  release(destroy?: boolean): void;
}

/** A `Pool` of `pg`. */
export interface Pool {
  connect(): Promise<PoolClient>;
}

/** Commits if `work` resolves. Otherwise it closes the connection, which rolls back whatever state that is in. */
export async function inTransaction<T>(
  pool: Pool,
  work: (sql: Queryable) => Promise<T>,
): Promise<T> {
  const client = await pool.connect();
  // Without a listener a lost connection would end the process. The next statement fails with it.
  const ignore = (): void => {};
  client.on('error', ignore);
  try {
    await client.query('begin');
    const result = await work(client);
    await client.query('commit');
    client.off('error', ignore);
    client.release();
    return result;
  } catch (error) {
    client.release(true);
    throw error;
  }
}

export const literal = (text: string): string =>
  `E'${text.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;

export const identifier = (name: string): string => `"${name.replaceAll('"', '""')}"`;
