// Measures the CPU time of text search beside SQLite's FTS5. docs/internals/search.md has the results.
//
// node scripts/bench-search.mjs [--rows 200000] [--searches 100] [--shuffled]
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { build } from 'esbuild';
import { parseArguments } from './arguments.mjs';
import { root } from './tree.mjs';

const { values } = parseArguments({
  options: {
    rows: { type: 'string', default: '20000' },
    searches: { type: 'string', default: '100' },
    shuffled: { type: 'boolean', default: false },
  },
});

// It is bundled, because a TypeScript loader would slow it down.
const outfile = join(root, '.cache', 'bench-search', 'search-cost.mjs');
await build({
  entryPoints: [join(root, 'test', 'bench', 'search-cost.ts')],
  outfile,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  external: ['@node-rs/crc32', '@bokuweb/zstd-wasm', 'bufferutil', 'libsql'],
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
  },
  logLevel: 'warning',
});
const { status } = spawnSync(
  process.execPath,
  [outfile, values.rows, values.searches, `${values.shuffled}`],
  { stdio: 'inherit' },
);
process.exit(status ?? 1);
