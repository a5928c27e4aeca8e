// The files of one table in blocks: at rest, and as a kill leaves them at both stages of its second write.
import { cpSync, mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeSqliteBlocks(writeProgram) {
  const product = await import(
    await writeProgram(`
      export { entriesOf } from ${JSON.stringify(fileURLToPath(new URL('entries.ts', import.meta.url)))};
      export { createNodeCrc32c } from './packages/node/src/host.ts';
      export { loadDriver } from './packages/node/src/rooms/sqlite/driver.ts';
      export { openSqliteEngine } from './packages/node/src/rooms/sqlite/engine.ts';
    `)
  );
  const newFolder = () => mkdtempSync(join(tmpdir(), 'sqlite-blocks-'));
  const directory = newFolder();
  const stages = { writing: newFolder(), copying: newFolder() };
  const copyStage = () => {
    for (const [stage, folder] of Object.entries(stages))
      if (readdirSync(directory).includes(`a.sqlite-${stage}`))
        cpSync(directory, folder, { recursive: true });
  };
  const load = () => () => {
    const real = product.loadDriver()();
    const execInBackground = (sql) => (copyStage(), real.execInBackground(sql));
    return { ...real, execInBackground };
  };
  const crc32c = product.createNodeCrc32c();
  const engine = await product.openSqliteEngine({ directory, crc32c, logger: console, load });
  const table = await engine.open('a');
  for (const turn of [1, 2]) await table.write(product.entriesOf(turn));
  await engine.close();
  return {
    atRest: await takeFiles(directory),
    writing: await takeFiles(stages.writing),
    copying: await takeFiles(stages.copying),
  };
}
