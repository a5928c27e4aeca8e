/** Measures whether reading and deleting cost more than what is read or deleted, on a server with many rows. */
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DERIVED_FOLDER } from '@odradek/storage/node';
import { compare, measureInTurns, type Context, type Measurement } from './measurement.ts';
import {
  ERASED_AUTHOR,
  rowOf,
  ROWS,
  ROWS_OF_AUTHOR,
  SIZES,
  SMALL_ROOMS,
  SMALL_ROWS,
  smallRoom,
} from './rows-data.ts';
import { expectRows, inTurns, TURNS, WARMUP_TURNS, type Costs } from './rows-reads.ts';
import { BareSqlite, RowsServer, type RowsSide } from './rows-sides.ts';
import { round } from './statistics.ts';
import { costOf, type Usage } from './usage.ts';

const NAME = `${ROWS.toLocaleString('en')} rows`;
/** No room is joined twice. */
const JOINS_PER_TURN = Math.min(20, Math.floor(SMALL_ROOMS / (TURNS + WARMUP_TURNS)));
const VALUE_BYTES = JSON.stringify(rowOf(ROWS / 2).value).length;
const STORE_FOLDER = join(DERIVED_FOLDER, 'rooms');

const table = (title: string, unit: string, sides: Parameters<typeof compare>[2]): Measurement[] =>
  compare(`${NAME}: ${title}`, unit, sides).map((it) => ({
    ...it,
    rounds: sides[0]!.samples.length,
  }));

const column = (all: readonly Costs[], key: keyof Usage): Parameters<typeof compare>[2] =>
  all.map(({ side, costs }) => ({ side, samples: costs.map((it) => it[key]) }));

const memory = (when: string, servers: readonly RowsServer[]): Measurement[] =>
  table(
    `highest memory ${when}`,
    'MB',
    servers.map(({ side, highestMB }) => ({ side, samples: [highestMB] })),
  );

async function reads(sides: readonly RowsSide[]): Promise<Measurement[]> {
  const tables = (title: string, rows: number, all: readonly Costs[]): Measurement[] => [
    ...table(`${title}, CPU time`, 'ms', column(all, 'cpuMs')),
    ...table(`${title}, read`, 'kB', [
      { side: 'their values', samples: Array<number>(TURNS).fill((rows * VALUE_BYTES) / 1000) },
      ...column(all, 'readKB'),
    ]),
  ];
  const joins = await inTurns(sides, (side, turn) =>
    costOf(
      side,
      (run) => expectRows(SMALL_ROWS, side.join(smallRoom(turn * JOINS_PER_TURN + run))),
      JOINS_PER_TURN,
    ),
  );
  const lists = await inTurns(sides, (side) =>
    costOf(side, () => expectRows(SIZES.listed, side.list('listed')), 2),
  );
  return [
    ...tables('first join of 200', SMALL_ROWS, joins),
    ...tables('tx.list of 5,000', SIZES.listed, lists),
  ];
}

async function reconnects(stores: readonly RowsSide[]): Promise<Measurement[]> {
  const sides = stores.flatMap((store) => [
    { side: `${store.side}, small room`, store, room: smallRoom(0) },
    { side: `${store.side}, large room`, store, room: 'large' },
  ]);
  for (const { store, room } of sides) await store.join(room);
  const all = await inTurns(sides, async ({ store, room }) => {
    await store.write([{ ...rowOf(0), room }]);
    return costOf(store, () => expectRows(1, store.reconnect(room)));
  });
  return stores.flatMap((_, at) =>
    table(
      'reconnect with one changed row, CPU time',
      'ms',
      column(all.slice(2 * at, 2 * at + 2), 'cpuMs'),
    ),
  );
}

function stalls(
  context: Context,
  servers: readonly RowsServer[],
  title: string,
  read: (server: RowsServer) => Promise<void>,
): Promise<Measurement[]> {
  const sides = servers.map((server) => ({
    side: server.side,
    async measure(): Promise<number> {
      await server.ask('watchStalls');
      await read(server);
      return round(await server.ask('longestStallMs'));
    },
  }));
  return measureInTurns(context, `${NAME}: longest stall while ${title}`, 'ms', sides);
}

function disk(sqlite: BareSqlite, servers: readonly RowsServer[]): Measurement[] {
  const sizeOf = (side: string, folder: string): { side: string; samples: number[] } => {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
      (name) => !name.startsWith(DERIVED_FOLDER),
    );
    const blocks = names.reduce((sum, name) => sum + statSync(join(folder, name)).blocks, 0);
    return { side, samples: [(512 * blocks) / 1e6] };
  };
  return table('size on disk', 'MB', [
    { side: 'their values', samples: [(ROWS * VALUE_BYTES) / 1e6] },
    sizeOf(sqlite.side, sqlite.folder),
    ...servers.flatMap(({ side, folder }) => [
      sizeOf(`${side}, log`, folder),
      sizeOf(`${side}, store`, join(folder, STORE_FOLDER)),
    ]),
  ]);
}

/** Only bytes count, so the sides work at the same time. */
async function removal(
  sides: readonly RowsSide[],
  title: string,
  ...what: Parameters<RowsSide['remove']>
): Promise<Measurement[]> {
  const all = await Promise.all(
    sides.map(async (it) => ({
      side: it.side,
      costs: [await costOf(it, () => it.remove(...what))],
    })),
  );
  return [
    ...table(`${title}, read`, 'kB', column(all, 'readKB')),
    ...table(`${title}, written`, 'kB', column(all, 'writtenKB')),
  ];
}

async function rebuild(server: RowsServer): Promise<Measurement[]> {
  const rows = await server.ask('listRooms');
  await server.stop();
  rmSync(join(server.folder, STORE_FOLDER), { recursive: true });
  const startMs = performance.now();
  await server.start();
  await expectRows(rows, server.ask('listRooms'));
  const samples = [(performance.now() - startMs) / 1000];
  return [
    ...table('rebuild of the store', 's', [{ side: server.side, samples }]),
    ...memory('in a rebuild', [server]),
  ];
}

export async function millionRows(context: Context): Promise<Measurement[]> {
  const sqlite = new BareSqlite(context);
  const servers = [new RowsServer(context, 'written'), new RowsServer(context, 'imported')];
  const sides = [sqlite, ...servers];
  const each = (work: (server: RowsServer) => Promise<void>): Promise<unknown> =>
    Promise.all(servers.map(work));
  const [results, startMs] = [[] as Measurement[], performance.now()];
  const add = (some: readonly Measurement[]): void => {
    results.push(...some);
    const seconds = Math.round((performance.now() - startMs) / 1000);
    context.progress(
      `   after ${seconds} s, ${some[0]!.name}: ${some.map((it) => it.median).join(', ')}`,
    );
  };
  try {
    await each((it) => it.start());
    await Promise.all([servers[0]!.load(), servers[1]!.load().then(() => sqlite.load())]);
    await each((it) => expectRows(ROWS, it.ask('listRooms')));
    add(memory('while they are stored', servers));
    await each((it) => it.stop());
    add(disk(sqlite, servers));
    await each((it) => it.start());
    await each((it) => it.untilQuiet());
    await each((it) => it.connect());
    add(await reads(sides));
    add(await reconnects(sides));
    add(
      await stalls(context, servers, 'a page joins the large room', (it) =>
        expectRows(SIZES.large, it.join('large')),
      ),
    );
    add(
      await stalls(context, servers, 'all rooms are listed', (it) =>
        expectRows(ROWS, it.ask('listRooms')),
      ),
    );
    add(memory('while pages read', servers));
    add(
      await stalls(context, servers, 'server code reads the large room', (it) =>
        expectRows(SIZES.large, it.ask('read', 'large')),
      ),
    );
    add(memory('while server code reads the large room', servers));
    await each((it) => it.untilQuiet());
    add(await removal(sides, `deleting a room of ${SIZES.deleted}`, 'room', 'deleted'));
    add(await removal(sides, `erasing an author of ${ROWS_OF_AUTHOR}`, 'author', ERASED_AUTHOR));
    add(await rebuild(servers[0]!));
    return results;
  } finally {
    await each((it) => it.kill());
    sqlite.close();
  }
}
