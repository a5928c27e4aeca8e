// Apache Curator is a ZooKeeper library that provides "recipes", such as locks and leader elections. This script runs
// Curator's tests of these recipes against ZooKeeper and against Odradek. `--help` lists the options. The actual
// program is main.ts. Node 20 cannot run TypeScript, so this script bundles main.ts and starts the bundle.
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
  target: 'node20',
  logLevel: 'warning',
});
renameSync(part, program);
await import(program.href);
