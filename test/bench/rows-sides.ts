/** The two kinds of store that the scenario `million-rows` compares. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Producer } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { keyOfRoom, partitionOfRoom } from '@odradek/rooms';
import Database from 'libsql';
import { COMMAND } from '../support/broker-process.ts';
import { until } from '../support/until.ts';
import type { Context } from './measurement.ts';
import { residentMiB } from './processes.ts';
import { ERASED_AUTHOR, shuffledRows, TOPIC, type Row } from './rows-data.ts';
import { RowsPage } from './rows-page.ts';
import type { Commands } from './rows-server.ts';
import { costOf, ownUsage, type Usage } from './usage.ts';

const ROWS_PER_SEND = 5000;
/** A server has finished its work in the background when it has moved less than this for so long. */
const QUIET = { kB: 50, ms: 5000 };

/** Reads return the number of rows. */
export interface RowsSide {
  readonly side: string;
  readonly folder: string;
  usage(): Usage | Promise<Usage>;
  write(rows: readonly Row[]): Promise<void>;
  join(room: string): Promise<number>;
  /** Reads the row that was written last. */
  reconnect(room: string): Promise<number>;
  list(room: string): Promise<number>;
  /** Resolves when the files are clean. */
  remove(by: 'room' | 'author', name: string): Promise<void>;
}

export class BareSqlite implements RowsSide {
  readonly side = 'bare SQLite';
  readonly folder: string;
  readonly usage = ownUsage;
  readonly #database: Database.Database;
  readonly #statements: Record<'put' | 'all' | 'changed', Database.Statement>;
  #position = 0;

  constructor({ folder }: Context) {
    mkdirSync((this.folder = join(folder, 'sqlite')));
    const database = (this.#database = new Database(join(this.folder, 'rows.db')));
    database.exec(`pragma synchronous = off;
      create table rows (room, key, position, author, value, primary key (room, key)) without rowid`);
    const select = 'select key, position, author, value from rows';
    this.#statements = {
      put: database.prepare('replace into rows values (?, ?, ?, ?, ?)'),
      all: database.prepare(`${select} where room = ?`).raw(),
      changed: database.prepare(`${select} where room = ? and position = ?`).raw(),
    };
  }

  async load(): Promise<void> {
    this.#database.exec('pragma cache_size = -600000; begin');
    for (const rows of shuffledRows(ROWS_PER_SEND)) await this.write(rows);
    this.#database
      .exec(`create index changes on rows (room, position); create index authors on rows (author); analyze; commit;
      pragma journal_mode = wal; pragma secure_delete = on; pragma cache_size = -2000; pragma shrink_memory`);
  }

  async write(rows: readonly Row[]): Promise<void> {
    for (const { room, key, author, value } of rows)
      this.#statements.put.run([room, key, ++this.#position, author, JSON.stringify(value)]);
  }

  async join(room: string): Promise<number> {
    return this.#statements.all.all([room]).length;
  }

  async reconnect(room: string): Promise<number> {
    return this.#statements.changed.all([room, this.#position]).length;
  }

  async list(room: string): Promise<number> {
    const rows = this.#statements.all.all([room]) as string[][];
    return new Map(rows.map((row) => [row[0], JSON.parse(row[3]!)])).size;
  }

  async remove(by: 'room' | 'author', name: string): Promise<void> {
    this.#database.prepare(`delete from rows where ${by} = ?`).run([name]);
    this.#database.exec('pragma wal_checkpoint(truncate)');
  }

  close(): void {
    this.#database.close();
  }
}

export class RowsServer implements RowsSide {
  readonly side: 'written' | 'imported';
  readonly folder: string;
  readonly #program: string;
  readonly #command: string;
  readonly #page = new RowsPage();
  #process: ChildProcess | undefined;
  #exited!: AbortSignal;
  #address!: { readonly port: number; readonly brokers: readonly string[] | string };

  constructor({ folder, tools, command = COMMAND }: Context, side: RowsServer['side']) {
    this.side = side;
    this.folder = join(folder, side);
    this.#program = join(tools, 'rows-server.mjs');
    this.#command = command;
  }

  get port(): number {
    return this.#address.port;
  }

  get highestMB(): number {
    return (residentMiB(this.#process!.pid!, 'VmHWM')! * 2 ** 20) / 1e6;
  }

  async start(indexes: object = {}, tables: object = {}): Promise<void> {
    const exit = new AbortController();
    const args = [this.#command, this.folder, JSON.stringify(indexes), JSON.stringify(tables)];
    this.#process = fork(this.#program, args).once('exit', (code) =>
      exit.abort(`the server has exited with ${code}`),
    );
    this.#exited = exit.signal;
    this.#address = await this.#answer();
  }

  async stop(): Promise<void> {
    this.#page.close();
    await this.ask('stop');
    await this.kill();
  }

  async kill(): Promise<void> {
    this.#page.close();
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
  }

  /** One at a time. */
  ask<Name extends keyof Commands>(
    name: Name,
    ...args: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    this.#process!.send([name, ...args]);
    return this.#answer();
  }

  load(): Promise<void> {
    return this.side === 'written' ? this.ask('writeAll') : this.#import();
  }

  connect(): Promise<void> {
    this.#page.close();
    return this.#page.connect(this.#address.port);
  }

  usage(): Promise<Usage> {
    return this.ask('usage');
  }

  write(rows: readonly Row[]): Promise<void> {
    return this.ask('write', rows);
  }

  join(room: string): Promise<number> {
    return this.#page.visit(room, 'start');
  }

  async reconnect(room: string): Promise<number> {
    await this.connect();
    return this.#page.visit(room, 'last visit');
  }

  list(room: string): Promise<number> {
    return this.ask('list', room);
  }

  async remove(by: 'room' | 'author', name: string): Promise<void> {
    const { isErased } = await this.ask(by === 'room' ? 'delete' : 'erase', name);
    if (!isErased) throw new Error(`${name} was not erased`);
    await this.untilQuiet();
  }

  untilQuiet(): Promise<void> {
    return until(async () => {
      const { readKB, writtenKB } = await costOf(this, () => sleep(QUIET.ms));
      return readKB + writtenKB < QUIET.kB;
    });
  }

  async #answer<T>(): Promise<T> {
    const [[answer]] = await once(this.#process!, 'message', { signal: this.#exited });
    return answer as T;
  }

  /** Imported rows have no author, so the server writes those that are erased later. */
  async #import(): Promise<void> {
    const [host, port] = String(this.#address.brokers).split(':');
    const cluster = new Cluster(createClientHost(), {
      bootstrap: [{ host: host!, port: Number(port) }],
    });
    const producer = new Producer(cluster);
    try {
      const { partitions } = await cluster.topic(TOPIC);
      for (const rows of shuffledRows(ROWS_PER_SEND)) {
        const records = rows
          .filter(({ author }) => author !== ERASED_AUTHOR)
          .map(({ room, key, value }) => ({
            key: Buffer.from(keyOfRoom(room, key)),
            value: Buffer.from(JSON.stringify(value)),
            partition: partitionOfRoom(room, partitions.length),
          }));
        await producer.send(TOPIC, records);
        await this.write(rows.filter(({ author }) => author === ERASED_AUTHOR));
      }
      await producer.close();
    } finally {
      await cluster.close();
    }
  }
}
