// A data folder whose handler has missed a write, because retention has removed it. missed-writes.test.ts opens it.
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeMissedWrites(writeProgram) {
  const { appOf, connect, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { connect } from './packages/node/src/entries/index.ts';
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'missed-writes-'));
  const start = (handle) => startBroker({ app: appOf(handle), port: 0, dataDir });
  await (await start(() => {})).stop();

  const without = await start();
  await without.room('team').publish('notes', { value: 'missed' });
  const bus = await connect({ brokers: without.brokers });
  await bus.admin.deleteRecords(await bus.admin.listOffsets('notes', 'latest'));
  await bus.close();
  await without.room('team').publish('notes', { value: 'handled' });
  await without.stop();

  const handled = [];
  const broker = await start((write) => handled.push(write));
  while (handled.length === 0) await pause(50);
  await broker.stop();
  return takeFiles(dataDir);
}
