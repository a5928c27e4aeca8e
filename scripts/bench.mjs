// Measures the package `odradek` as a user installs it, beside other products and the limits of the machine.
//
// npm run bench -- [--rounds 3] [--seconds 10] [--room-seconds 60] [--only SCENARIO,...]
//   [--peer kafka,nats,rabbitmq,zookeeper,socket.io,centrifugo,durable-streams,zero] [--out FILE [--keep]]
//   [--beside TARBALL]
//
// test/bench/main.ts lists the scenarios. --out writes the results as lines of JSON. With --keep, the file keeps the
// results that this run does not repeat. --room-seconds is the window of the scenario `rooms`. With --beside, the
// scenarios `start`, `row-cost` and `row-reads` also compare the package with another one that `npm pack` has written,
// such as the last release.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { build } from 'esbuild';
import { parseArguments } from './arguments.mjs';
import { publish } from './build-output.mjs';
import { root } from './tree.mjs';

const { values } = parseArguments({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '10' },
    'room-seconds': { type: 'string', default: '60' },
    only: { type: 'string' },
    peer: { type: 'string' },
    beside: { type: 'string' },
    out: { type: 'string' },
    keep: { type: 'boolean', default: false },
  },
});

// The programs of the benchmark are bundled, because a TypeScript loader would slow them down.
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
    'room-load',
    'room-app-server',
    'cursor-load',
    'idle-clients',
    'room-members',
    'room-peer-server',
    'stream-load',
    'stream-peer-server',
    'actor-host',
    'actor-load',
    'mutation-server',
    'mutation-load',
    'rows-server',
    'file-server',
    'row-cost-step',
    'query-load',
    'related-load',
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
  target: 'node26',
  // These packages are not bundled: native modules, a package that loads a WebAssembly file from its own folder, and
  // the client libraries that the benchmark compares.
  external: [
    '@node-rs/crc32',
    'bufferutil',
    '@bokuweb/zstd-wasm',
    'amqplib',
    'esbuild',
    'kafkajs',
    'libsql',
    'pg',
    'playwright-core',
    '@platformatic/kafka',
  ],
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
  },
  logLevel: 'warning',
});
const programs = outputFiles.map(({ path, contents }) => ({ name: basename(path), contents }));
publish(outdir, programs, startedAt);
const commit = output('git', 'describe', '--always', '--dirty', '--exclude=*', '--abbrev=8');
const otherCommand = values.beside && installPackage(resolve(values.beside));
const { status } = spawnSync(
  process.execPath,
  [join(outdir, 'main.mjs'), JSON.stringify({ ...values, root, commit, otherCommand })],
  { stdio: 'inherit', env: { ...process.env, TEST_COMMAND: installPackage() } },
);
process.exit(status ?? 1);

/**
 * Installs the tarball, or else the package of this checkout. Returns the path of the installed command. Unlike the
 * checkout's, it has no code cache at first.
 */
function installPackage(tarball) {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-bench-package-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  if (tarball === undefined)
    output('npm', 'pack', '--loglevel=error', '--pack-destination', folder);
  const packed = tarball ?? join(folder, readdirSync(folder)[0]);
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
  output('npm', 'install', '--prefix', folder, '--no-audit', '--no-fund', packed);
  return join(folder, 'node_modules/odradek/dist/bin/odradek.cjs');
}

function output(program, ...args) {
  const stdio = ['ignore', 'pipe', 'inherit'];
  return execFileSync(program, args, { cwd: root, encoding: 'utf8', stdio }).trim();
}
