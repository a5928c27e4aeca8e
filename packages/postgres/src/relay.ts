/** Takes committed changes from the database to their rooms, and then deletes them there. */
import { utf8Encode } from '@odradek/protocol/utf8';
import type { BridgePort, OutsideChange } from '@odradek/rooms/bridges';
import type { Queryable } from './pool.ts';

const ROWS_MAX = 2000;
const BYTES_MAX = 8 * 1024 * 1024;
/** Longer than browsers keep accepted writes. */
const CALLS_KEPT = '30 days';
const PURGED_MAX = 2 * ROWS_MAX;

/** All columns are text, whatever parsers the app has set in `pg`. */
interface Row {
  readonly position: string;
  readonly transaction: string;
  readonly room: string;
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly bytes: string;
  readonly version: string;
  readonly author: string | null;
  readonly call: string | null;
  readonly found: string;
}

const READ = `
select position::text, transaction::text, room, topic, key, bytes::text, version::text, author,
  call::text, found::text, case when bytes <= $3 then value end as value
from (
  select *, count(*) over () as found, sum(least(bytes, $3)) over (order by position) as total
  from (
    select *, coalesce(octet_length(value), 0) as bytes from odradek.changes
    where position > 0 and position > $1 and topic = any($2) order by position limit ${ROWS_MAX}
  ) as first
) as counted
where total <= ${BYTES_MAX} + $3 order by counted.position`;

const DELETE = `
with purged as (
  delete from odradek.calls where id = any(array(
    select id from odradek.calls where called_at < now() - interval '${CALLS_KEPT}'
    order by called_at limit ${PURGED_MAX}
  ))
)
delete from odradek.changes where position > 0 and position > $1 and position <= $2 and topic = any($3)`;

const REJECT = `
with removed as (delete from odradek.changes where position > 0 and position = $1 returning *)
insert into odradek.rejected (position, problem, room, topic, key, value, version, author)
select position, $2, room, topic, key, value, version, author from removed`;

export class Relay {
  readonly #sql: Queryable;
  readonly #port: BridgePort;
  readonly #source: string;
  readonly #topics: readonly string[];
  /** Positions become visible in their order, so nothing appears in front of this one. */
  #after = '0';

  constructor(sql: Queryable, port: BridgePort, source: string) {
    this.#sql = sql;
    this.#port = port;
    this.#source = source;
    this.#topics = [...port.app.topics.keys()];
  }

  /** Resolves with whether more changes wait. */
  async step(): Promise<boolean> {
    const values = [this.#after, this.#topics, this.#port.app.limits.recordBytes];
    const { rows } = await this.#sql.query<Row>({ name: 'odradek_read', text: READ, values });
    if (rows.length === 0) return false;
    const hasMore = rows.length === ROWS_MAX || rows.length < Number(rows[0]!.found);
    // The last transaction may be incomplete. The next step begins with it.
    const cut = hasMore ? rows.findIndex((it) => it.transaction === rows.at(-1)!.transaction) : 0;
    const taken = cut > 0 ? rows.slice(0, cut) : rows;
    await this.#write(taken);
    const last = taken.at(-1)!.position;
    await this.#sql.query({
      name: 'odradek_delete',
      text: DELETE,
      values: [this.#after, last, this.#topics],
    });
    this.#after = last;
    return hasMore;
  }

  async #write(rows: readonly Row[]): Promise<void> {
    const lanes = new Map<string, { room: string; topic: string; changes: OutsideChange[] }>();
    for (const row of rows) {
      const { room, topic } = row;
      const { recordBytes } = this.#port.app.limits;
      const change =
        Number(row.bytes) > recordBytes
          ? `the value has ${row.bytes} bytes, and may have ${recordBytes}`
          : await this.#port.validate(room, topic, changeOf(row));
      if (typeof change === 'string') {
        await this.#reject(row, change);
        continue;
      }
      const lane = lanes.get(`${topic}|${room}`) ?? { room, topic, changes: [] };
      lanes.set(`${topic}|${room}`, lane);
      lane.changes.push(change);
    }
    const results = await Promise.allSettled(
      Array.from(lanes.values(), (it) =>
        this.#port.write(this.#source, it.room, it.topic, it.changes),
      ),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #reject({ position, room, topic, key }: Row, problem: string): Promise<void> {
    await this.#sql.query(REJECT, [position, problem.replaceAll('\0', '')]);
    this.#port.logger.error('a change from Postgres does not fit its topic: see odradek.rejected', {
      ...{ room, topic, key, problem },
    });
  }
}

const changeOf = ({
  position,
  transaction,
  key,
  value,
  version,
  author,
  call,
}: Row): OutsideChange => ({
  ...{ position: Number(position), transaction, key, version: Number(version), author },
  value: value === null ? null : utf8Encode(value),
  ...(call !== null && { call: JSON.parse(call) as OutsideChange['call'] & {} }),
});
