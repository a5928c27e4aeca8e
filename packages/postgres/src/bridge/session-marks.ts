/**
 * Tells a frozen server from one that has stopped. Neither answers a roll call (roll-call.ts), but the session of a frozen one is
 * still open. So a bridge *marks* one of its sessions with a shared advisory lock for each answer that it would give.
 *
 * The session of a pooler outlives its clients, so it gets no marks.
 */
import type { PoolClient, Queryable } from '../pool.ts';

/** The first key of the advisory locks. The second is a mark. */
const MARK_LOCKS = 0x6f64726d;
/** By default Postgres has room for 64 locks for each connection. */
const MARKS_MAX = 32;

/** A query for the marks of all sessions, each with the id of its process. */
export const MARKED_SESSIONS: string = `select to_json(array(
  select array[objid::bigint, pid] from pg_locks where locktype = 'advisory' and classid = ${MARK_LOCKS} and objsubid = 2
    and database = (select oid from pg_database where datname = current_database())
))::text as answer`;

const calling = (name: 'lock' | 'unlock', marks: readonly number[]): string =>
  `select pg_advisory_${name}_shared(${MARK_LOCKS}, it) from unnest('{${marks.join()}}'::integer[]) as it;`;

interface Marked {
  readonly client: PoolClient;
  readonly sql: Queryable;
  marks: readonly number[];
}

export class SessionMarks {
  /** Whether each connection leads to a session of its own. */
  readonly #isDirect = new WeakMap<PoolClient, boolean>();
  #wanted: readonly number[] = [];
  #marked: Marked | undefined;

  /** `marks` have 31 bits, and the most important come first. The next use of a connection applies them. */
  want(marks: readonly number[]): void {
    const kept = [...new Set(marks)].slice(0, MARKS_MAX);
    if (kept.join() !== this.#wanted.join()) this.#wanted = kept;
  }

  isOn(client: PoolClient): boolean {
    return this.#marked?.client === client;
  }

  /** Whether `apply` has something to do with this connection. */
  areDueOn(client: PoolClient): boolean {
    if (this.#marked !== undefined) return this.isOn(client) && this.#marked.marks !== this.#wanted;
    return this.#wanted.length > 0 && this.#isDirect.get(client) !== false;
  }

  /** `sql` sends statements through `client`. After a failure, that has to be closed. */
  async apply(client: PoolClient, sql: Queryable): Promise<void> {
    if (!this.#isDirect.has(client)) {
      // A pooler gives its clients ids of its own.
      const { rows } = await sql.query<{ pid: string }>('select pg_backend_pid()::text as pid');
      this.#isDirect.set(
        client,
        rows[0]!.pid === String((client as { processID?: number }).processID),
      );
    }
    if (!this.areDueOn(client)) return;
    const before = this.#marked?.marks ?? [];
    this.#marked = { client, sql, marks: this.#wanted };
    await sql.query(calling('lock', this.#wanted) + calling('unlock', before));
  }

  /** For the marked connection, before the pool gets it back. After a failure, that has to be closed. */
  async remove(): Promise<void> {
    const { sql, marks } = this.#marked!;
    this.#marked = undefined;
    await sql.query(calling('unlock', marks));
  }

  /** For a connection that is closed. */
  forget(client: PoolClient): void {
    if (this.isOn(client)) this.#marked = undefined;
  }
}
