/** 50 pages vote, swap and create numbered issues, half of them offline for a while, while servers and Postgres are killed. */
import { once } from 'node:events';
import { createConnection, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { postgres } from '@odradek/postgres';
import type { RoomCall, RoomClient } from '@odradek/rooms';
import { SeededRandom } from '../../packages/simulator/src/seeded-random.ts';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../packages/node/src/entries/index.ts';
import { startServerProcess } from '../rooms/hosting/server-process.ts';
import { campaign } from '../support/campaign.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { buildServer } from './build-server.ts';
import type { ServerTask } from './tracker-server.ts';
import { SYNCED, TABLES, inLog, inSql, type Board, type Issue } from './tracker.ts';

const PAGES = 50;
const FIRST = ['a', 'b', 'c', 'd'];
const VICTIMS = ['postgres', 'gateway', 'broker'] as const;
const { seeds, rounds, report } = campaign('postgres', 1);

/** Leads each connection to one of the ports. */
async function startEntrance(pick: () => number) {
  const sockets = new Set<Socket>();
  let isOpen = true;
  const server = createServer((near) => {
    if (!isOpen) return void near.destroy();
    const far = createConnection(pick(), '127.0.0.1');
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(one.setNoDelay());
      one
        .on('error', () => {})
        .on('close', () => (sockets.delete(one), other.destroy()))
        .pipe(other);
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const setOpen = (is: boolean): void => {
    isOpen = is;
    if (!is) for (const socket of sockets) socket.destroy();
  };
  onTestFinished(() => void (setOpen(false), server.close()));
  return { url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}/bus`, setOpen };
}

const rowsOf = (page: RoomClient, { room, issues }: Board): Record<string, Issue> =>
  Object.fromEntries(
    Array.from(page.room(room).rows(issues).getSnapshot().rows, ([key, { value }]) => [key, value]),
  );

/** Checks every render. */
function watch(page: RoomClient, board: Board, problems: string[]): void {
  let before: Record<string, Issue> = {};
  page
    .room(board.room)
    .rows(board.issues)
    .subscribe(() => {
      const rows = rowsOf(page, board);
      const all = Object.values(rows);
      for (const field of ['place', 'number'] as const)
        if (new Set(all.map((it) => it[field])).size < all.length)
          problems.push(`${board.room} has a ${field} twice: ${JSON.stringify(rows)}`);
      for (const [key, { votes }] of Object.entries(before))
        if ((rows[key]?.votes ?? -1) < votes)
          problems.push(`${board.room}: ${key} goes from ${votes} votes to ${rows[key]?.votes}`);
      before = rows;
    });
}

it.each(seeds)(
  '50 pages end with exact counts, and never show half a swap, with seed %i',
  async (seed) => {
    const random = new SeededRandom(seed, 'postgres');
    await using folder = await temporaryFolder();
    await using database = await startPostgres(await freePort());
    const pool = poolOf(database.urlOf());
    onTestFinished(() => pool.end());
    await pool.query(TABLES);
    await postgres(pool).syncTable('issues', SYNCED);

    const program = await buildServer(join(import.meta.dirname, 'tracker-server.ts'), folder.path);
    const [kafkaPort, ports] = [
      await freePort(),
      { broker: await freePort(), gateway: await freePort() },
    ];
    const startServer = (name: keyof typeof ports) => {
      const task: ServerTask = {
        ...{ database: database.urlOf(), dataDir: join(folder.path, name) },
        ...{ hasBroker: name === 'broker', kafkaPort, port: ports[name] },
      };
      return startServerProcess<{ pid: number }>(folder.path, [program, JSON.stringify(task)]);
    };
    const servers = { broker: await startServer('broker'), gateway: await startServer('gateway') };
    await using _ = {
      [Symbol.asyncDispose]: async () =>
        void (await Promise.all(Object.values(servers).map((it) => it.stop()))),
    };

    const pick = (): number => random.pick(Object.values(ports));
    const entrances = [await startEntrance(pick), await startEntrance(pick)];
    const problems: string[] = [];
    const pages = await Promise.all(
      Array.from({ length: PAGES }, (__, at) =>
        connect({
          rooms: entrances[at % 2]!.url,
          credentials: async () => `user${at}`,
          onError() {},
          closeTimeoutMs: 0,
        }),
      ),
    );
    const waking = setInterval(() => {
      for (const page of pages) if (page.getSnapshot().connection === 'offline') page.resume();
    }, 500);
    onTestFinished(async () => {
      clearInterval(waking);
      await Promise.all(pages.map((page) => page.close()));
    });
    const boards = [inLog, inSql].map((board) => ({
      ...board,
      votes: Object.fromEntries(FIRST.map((key) => [key, 0])),
      created: new Map<string, RoomCall<number>>(),
    }));
    for (const board of boards) {
      for (const key of FIRST)
        board.created.set(key, await pages[0]!.room(board.room).mutate(board.create, key));
      for (const page of pages) watch(page, board, problems);
    }
    for (const page of pages) page.onRefused(({ reason }) => void problems.push(reason));
    await until(() => pages.every((page) => boards.every((board) => 'd' in rowsOf(page, board))));

    let calls = 0;
    const act = async (page: RoomClient): Promise<void> => {
      const board = random.pick(boards);
      const [room, key, kind, id] = [
        page.room(board.room),
        random.pick(FIRST),
        random.below(10),
        `n${++calls}`,
      ];
      if (kind === 0) board.created.set(id, await room.mutate(board.create, id));
      else if (kind < 5)
        await room.mutate(board.swap, [key, random.pick(FIRST.filter((it) => it !== key))]);
      else await (board.votes[key]!++, room.mutate(board.vote, key));
    };
    for (let round = 0; round < rounds; round++)
      for (const victim of VICTIMS) {
        entrances[1]!.setOpen(victim === 'broker');
        await Promise.all([...pages, ...pages].map(act));
        // The kill comes in the middle of these calls.
        const pending = (): number =>
          pages.reduce((sum, page) => sum + page.getSnapshot().pending, 0);
        const goal = pending() - 5 - random.below(15);
        while (pending() > goal) await sleep(2);
        if (victim === 'postgres') await database.kill();
        else await (process.kill(servers[victim].printed.pid, 'SIGKILL'), servers[victim].stop());
        await Promise.all(pages.map(act));
        if (victim === 'postgres') await database.start();
        else servers[victim] = await startServer(victim);
      }
    await Promise.all(pages.map((page) => page.flush()));

    for (const board of boards) {
      const { room, issues, created, votes } = board;
      const isSettled = (page: RoomClient): boolean =>
        [...page.room(room).rows(issues).getSnapshot().rows.values()].every((it) => !it.isPending);
      const textOf = (page: RoomClient): string =>
        JSON.stringify(Object.entries(rowsOf(page, board)).sort());
      await until(() => pages.every(isSettled) && new Set(pages.map(textOf)).size === 1);
      const rows = rowsOf(pages[0]!, board);
      expect(Object.fromEntries(FIRST.map((key) => [key, rows[key]!.votes]))).toEqual(votes);
      const numbers = Object.values(rows).map(({ number }) => number);
      expect(numbers.sort((a, b) => a - b)).toEqual(Array.from(created.keys(), (__, at) => at + 1));
      for (const [key, call] of created)
        expect(await call.settled()).toMatchObject({ state: 'sent', value: rows[key]!.number });
    }
    const table = await pool.query<Issue & { id: string }>(
      'select id, number, place, votes from issues',
    );
    expect(rowsOf(pages[0]!, inSql)).toEqual(
      Object.fromEntries(table.rows.map(({ id, ...row }) => [id, row])),
    );
    expect(problems.slice(0, 3)).toEqual([]);
    report({ calls, kills: VICTIMS.length * rounds });
  },
);
