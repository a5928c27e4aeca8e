/** Measures mutations beside plain updates, and the way from a commit in Postgres to a page. */
import { join } from 'node:path';
import { startPostgres } from '../support/postgres-server.ts';
import { compare, measureInTurns, type Context, type Measurement } from './measurement.ts';
import type { Delays, MutationTask } from './mutation-load.ts';
import { freePort, start } from './processes.ts';
import { runProgram } from './programs.ts';

type Run = <Result>(task: Partial<MutationTask>) => Promise<Result>;

async function withServer<T>(
  context: Context,
  database: string[],
  work: (run: Run) => Promise<T>,
): Promise<T> {
  const packages = process.env['TEST_COMMAND']!;
  const args = [
    join(context.tools, 'mutation-server.mjs'),
    packages,
    join(context.folder, 'data'),
    ...database,
  ];
  const readyFrom = (line: string): string | undefined =>
    line.startsWith('ws:') ? line : undefined;
  const server = await start(context.serverCore, process.execPath, args, { readyFrom });
  const common = { packages, url: server.ready, windowMs: context.windowMs };
  try {
    return await work((task) =>
      runProgram(context, 'mutation-load', [JSON.stringify({ ...common, ...task })], 1),
    );
  } finally {
    await server.stop();
  }
}

export const mutations = (context: Context): Promise<Measurement[]> =>
  withServer(context, [], async (run) => {
    const measure = (name: string, rooms: number): Promise<Measurement[]> =>
      measureInTurns(context, `mutations: ${name}`, 'writes/s', [
        { side: 'update', measure: () => run({ kind: 'update', rooms }) },
        { side: 'mutation', measure: () => run({ kind: 'mutation', rooms }) },
      ]);
    return [...(await measure('one hot row', 1)), ...(await measure('1,000 rooms', 1000))];
  });

export async function postgres(context: Context): Promise<Measurement[]> {
  const server = await startPostgres(await freePort(), true);
  const database = server.urlOf();
  return withServer(context, [database], async (run) => {
    const all: Delays[] = [];
    for (let round = 0; round < context.rounds; round++)
      all.push(await run({ kind: 'delays', database }));
    const idle = await run<number>({ kind: 'idle', database });
    return [
      ...compare('Postgres: from a commit to the page, p99', 'ms', [
        { side: 'NOTIFY and two messages', samples: all.map((it) => it.notify + 2 * it.message) },
        { side: 'odradek', samples: all.map((it) => it.commit) },
        { side: 'NOTIFY', samples: all.map((it) => it.notify) },
        { side: 'message', samples: all.map((it) => it.message) },
      ]),
      ...compare('Postgres: queries of an idle bridge', 'in 5 s', [
        { side: 'odradek', samples: [idle] },
      ]),
    ];
  }).finally(() => server[Symbol.asyncDispose]());
}
