// A server that holds Ann's pages until a topic is reconciled. restores.test.ts opens it.
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeHold(writeProgram, awaited = ['tasks']) {
  const { appOf, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'hold-'));
  const broker = await startBroker({ app: appOf({}), port: 0, dataDir });
  const port = broker.bridgePort();
  await port.protectRows({ source: { id: 'db' } });
  const log = port.logOf('db');
  await log.holdUntilReconciled(awaited, [{ user: 'ann' }]);
  await broker.stop();
  return { server: await takeFiles(dataDir) };
}
