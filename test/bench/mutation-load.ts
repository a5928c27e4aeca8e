/** The pages of the scenarios `mutations` and `postgres`. Takes a `MutationTask` in JSON, and prints the result. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RoomClient } from '@odradek/rooms';
import { FrameReader, SUBPROTOCOL, encodeContent, frameHead } from '@odradek/rooms/wire';
import type { FromPage, FromServer } from '@odradek/rooms/wire';
import type * as Odradek from 'odradek';
import pg from 'pg';
import { WebSocket } from 'ws';
import { WARMUP_MS } from './measurement.ts';
import { mutationApp } from './mutation-app.ts';
import { quantile } from './statistics.ts';

export type MutationTask = {
  readonly packages: string;
  readonly url: string;
  readonly windowMs: number;
} & (
  | { readonly kind: 'update' | 'mutation'; readonly rooms: number }
  | { readonly kind: 'delays' | 'idle'; readonly database: string }
);

/** The p99 of each, in milliseconds. */
export type Delays = Record<'notify' | 'message' | 'commit', number>;

const WRITERS = 50;
const task = JSON.parse(process.argv[2]!) as MutationTask;
const { counters, messages, raise } = mutationApp(task.packages);
const json = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

/** Speaks the protocol itself, so that the server is the limit. `write` resolves when the server has accepted. */
async function openWriter(user: string) {
  const socket = new WebSocket(task.url, SUBPROTOCOL);
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const waiting = new Map<number, () => void>();
  const send = (message: FromPage, body: Uint8Array = new Uint8Array(0)): void =>
    socket.send(Buffer.concat([frameHead(message, body.length), body]));
  socket.on('message', (data: Buffer) => {
    frames.add(data, false);
    for (let frame; (frame = frames.next());) {
      const message = frame.message as FromServer;
      if (message.type === 'refused' || message.type === 'bye') throw new Error(message.reason);
      if (message.type === 'ping') send({ type: 'pong' });
      if (message.type !== 'written' && message.type !== 'welcome') continue;
      const number = message.type === 'written' ? message.sequence : 0;
      waiting.get(number)!();
      waiting.delete(number);
    }
  });
  await once(socket, 'open');
  send({ type: 'hello', version: 1, writer: randomUUID(), token: user });
  await new Promise<void>((resolve) => waiting.set(0, resolve));
  let sequence = 0;
  return (room: string, body: Uint8Array, removed?: string[]): Promise<void> =>
    new Promise((resolve) => {
      waiting.set(++sequence, resolve);
      send({ type: 'write', sequence, room, topic: counters.name, removed }, body);
    });
}

/** Each writer has one write on its way in each of its rooms. */
async function rate(kind: 'update' | 'mutation', rooms: number): Promise<number> {
  const row = encodeContent({ key: 'a', value: json({ n: 0 }), headers: [] });
  const [body, removed] = kind === 'update' ? [row, []] : [(await raise.encode('a')).body];
  const writers = await Promise.all(
    Array.from({ length: WRITERS }, (_, at) => openWriter(`user${at}`)),
  );
  let count = 0;
  for (let at = 0; at < Math.max(rooms, WRITERS); at++) {
    const [write, room] = [writers[at % WRITERS]!, `room${at % rooms}`];
    void write(room, row).then(async () => {
      for (; ; count++) await write(room, body, removed);
    });
  }
  await sleep(WARMUP_MS);
  const [before, startMs] = [count, performance.now()];
  await sleep(task.windowMs);
  return ((count - before) * 1000) / (performance.now() - startMs);
}

async function connectSql(database: string): Promise<pg.Client> {
  const client = new pg.Client(database);
  await client.connect();
  return client;
}

/** The three take turns. Each is timed from the call that makes the change until another connection has it. */
async function delays(database: string): Promise<Delays> {
  const { connect } = createRequire(task.packages)('odradek') as typeof Odradek;
  const open = (user: string): Promise<RoomClient> =>
    connect({ rooms: task.url, credentials: async () => user });
  const [writer, reader] = [(await open('ann')).room('sql'), (await open('bob')).room('sql')];
  const [sql, listener] = [await connectSql(database), await connectSql(database)];
  const [rows, timeline] = [reader.rows(counters), reader.timeline(messages, { last: 1 })];
  let onArrival = (_side: keyof Delays, _n: number | undefined): void => {};
  listener.on('notification', ({ payload }) => onArrival('notify', Number(payload)));
  await listener.query('listen bare');
  rows.subscribe(() => onArrival('commit', rows.get('a')?.value.n));
  timeline.subscribe(() => onArrival('message', timeline.getSnapshot().messages.at(-1)?.value.n));
  const sides: Record<keyof Delays, (n: number) => Promise<unknown>> = {
    notify: (n) => sql.query(`update bare set n = ${n}; notify bare, '${n}'`),
    message: async (n) => (await writer.publish(messages, { value: { n } })).settled(),
    commit: (n) => sql.query(`update synced set n = ${n}`),
  };
  const samples: Record<keyof Delays, number[]> = { notify: [], message: [], commit: [] };
  const fromMs = performance.now() + WARMUP_MS;
  for (let n = Date.now() % 1e9; performance.now() < fromMs + task.windowMs; n++)
    for (const side of ['notify', 'message', 'commit'] as const) {
      const arrived = new Promise<number>((resolve) => {
        onArrival = (of, got) =>
          of === side && got === n ? resolve(performance.now()) : undefined;
      });
      const startMs = performance.now();
      const [endMs] = await Promise.all([arrived, sides[side](n)]);
      if (startMs > fromMs) samples[side].push(endMs - startMs);
      await sleep(2);
    }
  const p99 = (side: keyof Delays): number => quantile(samples[side], 0.99);
  return { notify: p99('notify'), message: p99('message'), commit: p99('commit') };
}

/** The statements of all other connections in 5 s, as Postgres shows them. */
async function idleQueries(database: string): Promise<number> {
  const sql = await connectSql(database);
  const windowMs = Math.max(20_000, task.windowMs);
  const seen = new Set<string>();
  let before: number | undefined;
  for (const endMs = performance.now() + windowMs; performance.now() < endMs; await sleep(20)) {
    const { rows } = await sql.query<{ start: string }>(
      `select pid || ' ' || query_start as start from pg_stat_activity
       where backend_type = 'client backend' and pid <> pg_backend_pid()`,
    );
    for (const { start } of rows) seen.add(start);
    before ??= seen.size;
  }
  return ((seen.size - before!) * 5000) / windowMs;
}

const result = await ('rooms' in task
  ? rate(task.kind, task.rooms)
  : (task.kind === 'idle' ? idleQueries : delays)(task.database));
process.stdout.write(JSON.stringify(result), () => process.exit(0));
