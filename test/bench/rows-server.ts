/**
 * The server of the scenarios `million-rows`, `row-reads`, `open-queries` and `open-relations`.
 * Its arguments are a path from which the package is found, its data folder, and as JSON the indexes and the options of its tables.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import type * as Strict from '@odradek/rooms/strict';
import type * as Brokers from 'odradek/broker';
import { shuffledRows, TOPIC, type Row } from './rows-data.ts';
import { watchStalls } from './stalls.ts';
import { ownUsage } from './usage.ts';

const WRITES_AT_ONCE = 200;
const UNLIMITED = { recordsPerSecond: 1e9, requestsPerSecond: 1e9 };

const installed = createRequire(process.argv[2]!);
const { defineApp, mutation, table, topic } = installed('odradek/app') as typeof Strict;
const { startBroker } = installed('odradek/broker') as typeof Brokers;
const issues = topic<object>(TOPIC, { keep: 'latest', indexes: JSON.parse(process.argv[4]!) });
const tables = Object.fromEntries(
  Object.entries<object>(JSON.parse(process.argv[5]!)).map(([name, options]) => [
    name,
    table(issues, name, options) as typeof issues,
  ]),
);
const list = mutation('list', {
  topic: issues,
  args: 'json',
  run: async (tx) => (await tx.list()).size,
});
const app = defineApp({
  topics: { issues, ...tables },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { ':name': { read: () => true, mutations: [list] } },
  limits: { user: UNLIMITED, connection: UNLIMITED },
});
const broker = await startBroker({ app, dataDir: process.argv[3]!, port: 0 });
const server = createServer();
broker.attach(server);
await once(server.listen(0, '127.0.0.1'), 'listening');

let longestStall: () => Promise<number>;

const commands = {
  usage: ownUsage,
  async write(rows: readonly Row[]): Promise<void> {
    await Promise.all(
      rows.map(({ room, table, ...row }) =>
        broker.room(room).publish(table ? tables[table]! : issues, row),
      ),
    );
  },
  async writeAll(): Promise<void> {
    for (const rows of shuffledRows(WRITES_AT_ONCE)) await commands.write(rows);
  },
  list: async (room: string) => (await broker.room(room).mutate(list, null)).value,
  read: async (room: string) => (await broker.room(room).read(issues)).length,
  query: async ({ room, query }: { room: string; query: object }) =>
    [...(await broker.room(room).query(issues, query as never))].length,
  /** Returns the number of their rows. */
  async listRooms(): Promise<number> {
    for (let rows = 0, after: string | undefined; ;) {
      const { rooms, next } = await broker.listRooms(TOPIC, { after, count: 1000 });
      for (const { count } of rooms) rows += count;
      if ((after = next) === undefined) return rows;
    }
  },
  delete: (room: string) => broker.room(room).delete(),
  erase: (author: string) => broker.eraseAuthor(author, { rows: { [TOPIC]: 'erase' } }),
  async watchStalls(): Promise<void> {
    longestStall = await watchStalls();
  },
  longestStallMs: () => longestStall(),
  stop: () => broker.stop(),
};

export type Commands = typeof commands;

process.on('disconnect', () => process.exit());
process.on('message', async ([name, argument]: [keyof Commands, never]) =>
  process.send!([await commands[name](argument)]),
);
process.send!([{ port: (server.address() as AddressInfo).port, brokers: broker.brokers }]);
