/** Measures what it costs to write rows with two indexes, beside bare SQLite, and to read them from the disk. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DERIVED_FOLDER } from '@odradek/storage/node';
import { COMMAND } from '../support/broker-process.ts';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';
import { runProgram } from './programs.ts';
import { INDEXES, issueAt, QUERY, ROWS } from './row-cost-data.ts';
import type { Step, StepCost } from './row-cost-step.ts';
import { SMALL_ROWS, smallRoom } from './rows-data.ts';
import { expectRows, inTurns, TURNS, WARMUP_TURNS } from './rows-reads.ts';
import { RowsServer } from './rows-sides.ts';
import { costOf } from './usage.ts';

const NAME = `${ROWS.toLocaleString('en')} rows with two indexes`;
const STEPS = ['insert', 'update', 'rebuild'] as const;
const ROOMS = Math.floor(ROWS / SMALL_ROWS);
/** No room is joined twice, or queried twice. */
const READS_PER_TURN = Math.floor(ROOMS / 2 / (WARMUP_TURNS + TURNS));
const WRITES_AT_ONCE = 1000;

interface Package {
  readonly side: string;
  readonly command: string;
}

type Round = Readonly<Record<Step, StepCost>>;

interface Side {
  readonly side: string;
  readonly rounds: Round[];
}

const packagesOf = ({ otherCommand }: Context): Package[] => [
  ...(otherCommand === undefined ? [] : [{ side: 'other package', command: otherCommand }]),
  { side: 'odradek', command: COMMAND },
];

function runStep(context: Context, step: Step, ...command: string[]): Promise<StepCost> {
  return runProgram(context, 'row-cost-step', [step, context.folder, ...command], 'any');
}

async function roundOfSqlite(context: Context): Promise<Round> {
  const insert = await runStep(context, 'insert');
  const update = await runStep(context, 'update');
  // A rebuild applies the inserts and the updates again.
  return { insert, update, rebuild: { ...update, cpuMs: insert.cpuMs + update.cpuMs } };
}

async function roundOfPackage(context: Context, command: string): Promise<Round> {
  const insert = await runStep(context, 'insert', command);
  const update = await runStep(context, 'update', command);
  rmSync(join(context.folder, DERIVED_FOLDER), { recursive: true });
  return { insert, update, rebuild: await runStep(context, 'rebuild', command) };
}

export async function rowCost(context: Context): Promise<Measurement[]> {
  const sqlite: Side = { side: 'bare SQLite', rounds: [] };
  const packages = packagesOf(context).map((it) => ({ ...it, rounds: [] as Round[] }));
  const all = [sqlite, ...packages];
  for (let round = 1; round <= context.rounds; round++) {
    sqlite.rounds.push(await inOwnFolder(context, roundOfSqlite));
    for (const { command, rounds } of packages)
      rounds.push(await inOwnFolder(context, (own) => roundOfPackage(own, command)));
    context.progress(`   ${NAME} round ${round}/${context.rounds}`);
  }
  const table = (
    title: string,
    unit: string,
    sides: readonly Side[],
    figureOf: (round: Round) => number,
  ): Measurement[] =>
    compare(
      `${NAME}: ${title}`,
      unit,
      sides.map(({ side, rounds }) => ({ side, samples: rounds.map(figureOf) })),
    );
  return [
    ...STEPS.flatMap((step) =>
      table(`${step}, CPU time for a row`, 'µs', all, (it) => (1000 * it[step].cpuMs) / ROWS),
    ),
    ...table('written for an updated row', 'kB', all, (it) => it.update.writtenKB / ROWS),
    ...table('sent to the disk for an updated row', 'kB', all, (it) => it.update.diskKB / ROWS),
    ...STEPS.flatMap((step) => [
      ...table(`${step}, longest stall`, 'ms', packages, (it) => it[step].longestStallMs),
      ...table(`${step}, highest memory`, 'MB', packages, (it) => it[step].highestMB),
    ]),
  ];
}

/** Gives each room its rows in turn, and starts the server again, so that it has none of them in memory. */
async function fill(server: RowsServer): Promise<void> {
  await server.start(INDEXES);
  const count = ROOMS * SMALL_ROWS;
  for (let from = 0; from < count; from += WRITES_AT_ONCE) {
    const rows = Array.from({ length: Math.min(WRITES_AT_ONCE, count - from) }, (_, at) => ({
      ...issueAt('insert', from + at),
      room: smallRoom((from + at) % ROOMS),
      author: 'ann',
    }));
    await server.write(rows);
  }
  await server.stop();
  await server.start(INDEXES);
  await server.untilQuiet();
}

export async function rowReads(context: Context): Promise<Measurement[]> {
  if (READS_PER_TURN < 1) throw new RangeError(`BENCH_ROWS is ${ROWS}: use at least 10000`);
  const sides = packagesOf(context).map(({ side, command }) => {
    const folder = join(context.folder, side);
    mkdirSync(folder);
    return { side, server: new RowsServer({ ...context, folder, command }, 'written') };
  });

  async function measure(
    title: string,
    firstRoom: number,
    read: (server: RowsServer, room: string) => Promise<void>,
  ): Promise<Measurement[]> {
    const readTurn = (server: RowsServer, turn: number) => (run: number) =>
      read(server, smallRoom(firstRoom + turn * READS_PER_TURN + run));
    const stallsMs = sides.map((): number[] => []);
    const all = await inTurns(sides, async (it, turn) => {
      await it.server.ask('watchStalls');
      const cost = await costOf(it.server, readTurn(it.server, turn), READS_PER_TURN);
      const stallMs = await it.server.ask('longestStallMs');
      if (turn >= WARMUP_TURNS) stallsMs[sides.indexOf(it)]!.push(stallMs);
      return cost;
    });
    const times = all.map(({ side, costs }) => ({ side, samples: costs.map((it) => it.cpuMs) }));
    const stalls = sides.map(({ side }, at) => ({ side, samples: [Math.max(...stallsMs[at]!)] }));
    return [
      ...compare(`${NAME}: ${title}, CPU time`, 'ms', times).map((it) => ({
        ...it,
        rounds: TURNS,
      })),
      ...compare(`${NAME}: ${title}, longest stall`, 'ms', stalls).map((it) => ({
        ...it,
        rounds: 1,
      })),
    ];
  }

  try {
    for (const { server } of sides) await fill(server);
    for (const { server } of sides) await server.connect();
    const joins = await measure(`join of ${SMALL_ROWS}`, 0, (server, room) =>
      expectRows(SMALL_ROWS, server.join(room)),
    );
    // Without its condition, the query finds enough rows in every room.
    const query = { index: QUERY.index, order: QUERY.order, limit: QUERY.limit };
    const queries = await measure(
      `query of ${QUERY.limit}`,
      Math.floor(ROOMS / 2),
      (server, room) => expectRows(QUERY.limit, server.ask('query', { room, query })),
    );
    const memory = sides.map(({ side, server }) => ({ side, samples: [server.highestMB] }));
    return [
      ...joins,
      ...queries,
      ...compare(`${NAME}: reads, highest memory`, 'MB', memory).map((it) => ({
        ...it,
        rounds: 1,
      })),
    ];
  } finally {
    for (const { server } of sides) await server.kill();
  }
}
