/** `process.exit` ends the thread that writes to SQLite, which closes its connection. That must not cost the store. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { openIn, temporaryFolder } from '../../packages/node/src/rooms/sqlite/folder.testing.ts';

const root = join(import.meta.dirname, '../..');
const program = join(root, '.cache/programs/store-exit.mjs');
const contents = `
  import { loadSqlite, openSqliteEngine } from './packages/node/src/rooms/sqlite/engine.ts';
  const [directory, lastJob] = process.argv.slice(2);
  const { driver, thread } = loadSqlite();
  let isLastWrite = false;
  const connect = async (path) => {
    const writer = await thread.connect(path);
    return async (job) => {
      const row = await writer(job);
      if (isLastWrite && (job.sql ?? job.type) === lastJob) process.exit();
      return row;
    };
  };
  const load = () => ({ driver, thread: { connect } });
  const table = await (await openSqliteEngine({ directory, logger: console, load })).open('a');
  await table.write([['key', Uint8Array.of(1)]]);
  isLastWrite = true;
  await table.write([['key', Uint8Array.of(2)]]);
  process.exit(1);`;
await build({
  stdin: { contents, resolveDir: root },
  outfile: program,
  bundle: true,
  format: 'esm',
  platform: 'node',
  external: ['libsql', '@node-rs/crc32'],
});

it.each([
  ['run', 1],
  ['commit', 2],
  ['checkpoint', 2],
])('a store is whole if the process exits after the job %s', async (job, value) => {
  const directory = temporaryFolder();
  await promisify(execFile)(process.execPath, [program, directory, job]);
  const engine = await openIn(directory);
  expect([(await engine.open('a')).get('key'), engine.warnings]).toEqual([
    Uint8Array.of(value),
    [],
  ]);
  await engine.close();
});
