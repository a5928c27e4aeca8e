// The app in a Durable Object. It begins with the statements in `env.STORED`, and at their time.
import { defineObject } from 'odradek/edge';
import * as rooms from 'odradek/rooms';
import { appOf } from './app.ts';
import { removeRecords } from './removals.js';

const { now } = Date;

/** As in a database at its size limit, where only reading and deleting work. workerd has no setting for that limit. */
function refuseWrites(storage) {
  const full = () => new Error('database or disk is full: SQLITE_FULL');
  const exec = storage.sql.exec.bind(storage.sql);
  storage.sql.exec = (query, ...bindings) => {
    if (/^(INSERT|UPDATE|CREATE(?! TABLE IF NOT EXISTS))/.test(query)) throw full();
    return exec(query, ...bindings);
  };
  storage.put = () => Promise.reject(full());
  storage.setAlarm = () => Promise.reject(full());
}

export class Tenant extends defineObject(() => ({ app: appOf(rooms), sleepAfterMs: 300 })) {
  constructor(ctx, env) {
    super(ctx, env);
    const { statements = [], agoMs = 0, isFull = false } = env.STORED ?? {};
    Date.now = () => now() - agoMs;
    const setAlarm = ctx.storage.setAlarm.bind(ctx.storage);
    ctx.storage.setAlarm = (atMs) => setAlarm(atMs + agoMs);
    if (this.#schema().length === 0) for (const each of statements) ctx.storage.sql.exec(each);
    if (isFull) refuseWrites(ctx.storage);
  }

  async fetch(request) {
    const { pathname, search } = new URL(request.url);
    if (pathname === '/bus') return super.fetch(request);
    if (pathname === '/remove') await removeRecords(this.odradek, search === '?true');
    return Response.json(this.#schema().flatMap((it) => [it.sql, ...this.#inserts(it)]));
  }

  #schema() {
    const query = "SELECT * FROM sqlite_master WHERE name GLOB 'odradek*'";
    return this.ctx.storage.sql.exec(query).toArray();
  }

  #inserts({ type, name }) {
    if (type !== 'table') return [];
    const { sql } = this.ctx.storage;
    const columns = sql.exec(`SELECT * FROM "${name}" LIMIT 0`).columnNames;
    const rows = sql.exec(`SELECT ${columns.map((it) => `quote(${it})`)} FROM "${name}"`).raw();
    return Array.from(rows, (row) => `INSERT INTO "${name}" VALUES (${row})`);
  }
}

export default { fetch: (request, { TENANTS }) => TENANTS.getByName('one').fetch(request) };
