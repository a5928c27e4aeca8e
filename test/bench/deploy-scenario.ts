/** Measures a deploy on one machine while 1,000 pages write. */
import { deploy, type DeployResult } from '../rooms/deploys/deploy.ts';
import { COMMAND } from '../support/broker-process.ts';
import { freePort } from '../support/free-port.ts';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';

export async function deploys(context: Context): Promise<Measurement[]> {
  const results: DeployResult[] = [];
  for (let round = 0; round < context.rounds; round++) {
    const task = { root: context.root, packages: COMMAND, webPort: await freePort() };
    const result = await inOwnFolder(context, ({ folder }) =>
      deploy({ ...task, dataDir: folder, pages: 1000, intervalMs: 1000, writes: 5 }),
    );
    results.push(result);
    context.progress(
      `   ${result.written} writes, none lost, pause ${Math.round(result.pauseMs)} ms`,
    );
  }
  return compare('a deploy while 1,000 pages write', 'ms', [
    { side: 'plain start', samples: results.map((it) => it.startMs) },
    { side: 'without a server', samples: results.map((it) => it.handoverMs) },
    { side: 'longest pause of a write', samples: results.map((it) => it.pauseMs) },
  ]);
}
