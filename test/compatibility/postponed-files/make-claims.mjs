import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { takeFiles } from '../earlier-version.mjs';

/** The data folders `original` and `copy` share the folder `store`. The copy was restored from a backup, and has never run. */
export async function makeFileClaims(runProgram) {
  const folder = await mkdtemp(join(tmpdir(), 'claims-'));
  await runProgram(`
    import { backUpBroker, restoreBroker } from './packages/node/src/backup.ts';
    import { startBroker } from './packages/node/src/entries/broker.ts';
    import { app } from './test/files/stores/app.ts';
    const config = { 'odradek.files.store': '${folder}/store' };
    const broker = await startBroker({ port: 0, dataDir: '${folder}/original', app, config });
    const room = broker.room('album/1');
    const photo = await room.attach(Buffer.from('a'), { name: 'a', type: 'text/plain' });
    await room.publish('photos', { key: 'a', value: { photo } });
    await new Promise((resolve) => setTimeout(resolve, 2000));
    await broker.stop();
    await backUpBroker('${folder}/original', '${folder}/backup');
    await restoreBroker('${folder}/backup', '${folder}/copy', { mayReplace: false });
  `);
  await rm(join(folder, 'backup'), { recursive: true });
  const files = await takeFiles(folder);
  await rm(folder, { recursive: true, force: true });
  return files;
}
