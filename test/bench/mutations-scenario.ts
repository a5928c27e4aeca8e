/** Measures mutations beside plain updates. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { measureInTurns, type Context, type Measurement } from './measurement.ts';
import type { MutationTask } from './mutation-load.ts';
import type { Ready } from './mutation-server.ts';
import { start, type Child } from './processes.ts';
import { runProgram } from './programs.ts';

const packages = process.env['TEST_COMMAND']!;

export function startMutationServer(
  context: Context,
  ...database: string[]
): Promise<Child<Ready>> {
  const dataDir = mkdtempSync(join(context.folder, 'data-'));
  const args = [join(context.tools, 'mutation-server.mjs'), packages, dataDir, ...database];
  return start(context.serverCore, process.execPath, args, {
    readyFrom: (line) => (line.startsWith('{"url"') ? (JSON.parse(line) as Ready) : undefined),
  });
}

export async function mutations(context: Context): Promise<Measurement[]> {
  const server = await startMutationServer(context);
  const common = { packages, url: server.ready.url, windowMs: context.windowMs };
  const run = (kind: MutationTask['kind'], rooms: number): Promise<number> =>
    runProgram(context, 'mutation-load', [JSON.stringify({ ...common, kind, rooms })], 1);
  const measure = (name: string, rooms: number): Promise<Measurement[]> =>
    measureInTurns(context, `mutations: ${name}`, 'writes/s', [
      { side: 'update', measure: () => run('update', rooms) },
      { side: 'mutation', measure: () => run('mutation', rooms) },
    ]);
  try {
    return [...(await measure('one hot row', 1)), ...(await measure('1,000 rooms', 1000))];
  } finally {
    await server.stop();
  }
}
