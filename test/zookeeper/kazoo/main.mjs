// Runs the test suite of kazoo, a ZooKeeper client for Python, against three servers of Apache ZooKeeper and then
// against three Odradek brokers. It needs Java, Maven, openssl, a C compiler, and Python with pip.
//
// node test/zookeeper/kazoo/main.mjs [--side zookeeper|odradek] [--only EXPRESSION]
//
// --only selects tests as pytest's option -k does, for example --only 'test_lock or TestReconfig'. Without options, a
// summary of the results is written to scripts/generate/figures/zookeeper-kazoo.json.
//
// The exit code is 1 if a server exits unexpectedly, or if both systems are tested and Odradek passes less than 95 % of
// the tests that pass with ZooKeeper.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { root } from '../../../scripts/tree.mjs';

const outfile = join(root, '.cache', 'kazoo', 'compare.mjs');
await build({
  entryPoints: [join(root, 'test/zookeeper/kazoo/compare.ts')],
  outfile,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  // Native modules, and a package that loads a WebAssembly file from its own folder.
  external: ['@node-rs/crc32', 'bufferutil', '@bokuweb/zstd-wasm'],
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
  },
  logLevel: 'warning',
});
execFileSync(process.execPath, [join(root, 'scripts', 'build.mjs')], { stdio: 'inherit' });
await import(pathToFileURL(outfile));
