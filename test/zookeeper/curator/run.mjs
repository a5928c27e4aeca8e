// Runs tests of Apache Curator, a Java client library for ZooKeeper, against ZooKeeper and against Odradek. The tests
// cover Curator's "recipes", such as locks and leader elections. `--help` lists the options.
//
// This script only bundles and starts main.ts.
import { mkdirSync, renameSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const program = new URL('../../../.cache/curator/main.mjs', import.meta.url);
const part = `${fileURLToPath(program)}.${process.pid}.part`;
mkdirSync(dirname(part), { recursive: true });
await build({
  entryPoints: [fileURLToPath(new URL('main.ts', import.meta.url))],
  outfile: part,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  logLevel: 'warning',
});
renameSync(part, program);
await import(program.href);
