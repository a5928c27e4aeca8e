// Builds and runs the benchmark, which consists of several programs that each run in their own process. The programs
// are bundled first, because a TypeScript loader would slow them down.
import { spawnSync } from 'node:child_process';
import { basename, join } from 'node:path';
import { build } from 'esbuild';
import { publish } from './build-output.mjs';
import { root } from './tree.mjs';

const outdir = join(root, '.cache', 'bench');
const startedAt = new Date();
const { outputFiles } = await build({
  entryPoints: [
    'main',
    'load',
    'client-load',
    'amqp-load',
    'zookeeper-load',
    'followers',
    'profiler',
    'raw-server',
    'raw-append',
  ].map((it) => join(root, 'test', 'bench', `${it}.ts`)),
  outdir,
  write: false,
  outExtension: { '.js': '.mjs' },
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node20',
  // These packages are not bundled: native modules, a package that loads a WebAssembly file from its own folder, and
  // the client libraries that the benchmark compares.
  external: [
    '@node-rs/crc32',
    'bufferutil',
    '@bokuweb/zstd-wasm',
    'amqplib',
    'kafkajs',
    '@platformatic/kafka',
  ],
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
  },
  logLevel: 'warning',
});
const programs = outputFiles.map(({ path, contents }) => ({ name: basename(path), contents }));
publish(outdir, programs, startedAt);
spawnSync(process.execPath, [join(root, 'scripts', 'build.mjs')], { stdio: 'inherit' });
const { status } = spawnSync(
  process.execPath,
  [join(outdir, 'main.mjs'), ...process.argv.slice(2)],
  {
    stdio: 'inherit',
    env: { ...process.env, BENCH_ROOT: root },
  },
);
process.exit(status ?? 1);
