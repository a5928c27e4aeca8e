import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { takeFiles } from '../earlier-version.mjs';

/** Ann has written a row, and an operator has edited it in the console. */
export async function makeOperatorEdits(runProgram) {
  const dataDir = await mkdtemp(join(tmpdir(), 'operator-edits-'));
  await runProgram(`
    import { startBroker } from './packages/node/src/entries/broker.ts';
    import { appWith } from './test/files/stores/app.ts';
    import { operatorAt } from './test/rooms/data-browser/app.ts';
    const broker = await startBroker({ port: 0, dataDir: '${dataDir}', app: appWith({ name: 'browsed' }) });
    const { offset } = await broker.room('album/1').publish('photos', { key: 'a', value: { title: 'first' }, author: 'ann' });
    const data = operatorAt(broker.brokers);
    await data.edit({ room: 'album/1', table: 'photos', id: { key: 'a' }, value: { title: 'edited' }, expectedOffset: offset });
    data.cluster.close();
    await broker.stop();
  `);
  return takeFiles(dataDir);
}
