// Bundles the command `odradek` into packages/cli/dist. Then runs warm-up.cjs to create a V8 code cache for the bundle,
// which makes the command start faster.
import { build } from 'esbuild';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { publish } from './build-output.mjs';
import { cacheFile, distFolder, entryFile, modifiedMs, root } from './tree.mjs';

const WARM_UP = join(root, 'scripts/warm-up.cjs');
const WARM_UP_TIMEOUT_MS = 30_000;
/** `withUniqueLength` adds fewer spaces than this. */
const PADDING_LENGTHS = 4096;
// Native modules, and a package that loads a .wasm file from its own folder. They are not bundled.
const external = ['@node-rs/crc32', 'libsql', 'bufferutil', 'utf-8-validate', '@bokuweb/zstd-wasm'];

// commander loads node:child_process at its start, for subcommands that are separate programs. Odradek has none.
// Loading it on demand saves 7 ms.
const lazyChildProcess = {
  name: 'lazy-child-process',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:child_process$/ }, ({ path, importer }) =>
      importer.includes('/commander/') ? { path, namespace: 'lazy' } : undefined,
    );
    onLoad({ filter: /.*/, namespace: 'lazy' }, () => ({
      contents: "exports.spawn = (...args) => require('child_process').spawn(...args);",
    }));
  },
};

const startedAt = new Date();
// CPU time until the broker listens, on two busy cores:
//
// - as ES modules: 156 ms, minified 149 ms
// - as one CommonJS file: 153 ms
// - as one CommonJS file with the code cache: 111 ms, minified 105 ms
// - for comparison, a bare `net` server: 65 ms
const { outputFiles } = await build({
  entryPoints: [join(root, 'packages/cli/src/main.ts')],
  outfile: entryFile,
  write: false,
  bundle: true,
  format: 'cjs',
  platform: 'node',
  target: 'node26',
  external,
  plugins: [lazyChildProcess],
  // Identifiers are not shortened, so that stack traces stay readable.
  minifySyntax: true,
  minifyWhitespace: true,
  // bin/odradek.js reads the file as Latin-1.
  charset: 'ascii',
  sourcemap: 'linked',
  sourcesContent: false,
  legalComments: 'none',
  logLevel: 'warning',
  absWorkingDir: root,
  define: { 'import.meta.url': 'bundleUrl' },
  banner: { js: "const bundleUrl=require('node:url').pathToFileURL(__filename).href;" },
});

const outputOf = (path) => Buffer.from(outputFiles.find((file) => file.path === path).contents);
const bundle = withUniqueLength(outputOf(entryFile));
const cache = compileAhead();
const files = [
  { name: `${basename(entryFile)}.map`, contents: outputOf(`${entryFile}.map`) },
  ...(cache === undefined ? [] : [{ name: basename(cacheFile), contents: cache }]),
  { name: basename(entryFile), contents: bundle },
];
publish(distFolder, files, startedAt);

/**
 * V8 accepts a cache for every source that has the same length as the cached source. So this function appends spaces,
 * to make it unlikely that two bundles have the same length. Otherwise a process that starts during a build could use
 * the cache of another bundle.
 */
function withUniqueLength(code) {
  const spaces = createHash('sha256').update(code).digest().readUInt16LE() % PADDING_LENGTHS;
  return Buffer.concat([code, Buffer.alloc(spaces, ' ')]);
}

/**
 * Returns V8's code cache for the bundle, or undefined if the warm-up fails. The result is the cache of the previous
 * build if V8 still accepts it.
 */
function compileAhead() {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-build-'));
  try {
    const paths = {
      bundle: join(folder, 'bundle.cjs'),
      cache: join(folder, 'cache'),
      input: join(folder, 'input'),
    };
    writeFileSync(paths.bundle, bundle);
    // The input is a file and not a pipe, because the broker would take the end of a pipe for the exit of its parent
    // process.
    writeFileSync(paths.input, 'warm\n');
    if (modifiedMs(cacheFile) > modifiedMs(WARM_UP)) copyFileSync(cacheFile, paths.cache);
    const { status, stderr } = spawnSync(
      process.execPath,
      [WARM_UP, paths.bundle, entryFile, paths.cache],
      {
        stdio: [openSync(paths.input, 'r'), 'pipe', 'pipe'],
        encoding: 'utf8',
        timeout: WARM_UP_TIMEOUT_MS,
        // SIGTERM only asks the broker to stop, and the broker may hang.
        killSignal: 'SIGKILL',
        cwd: root,
      },
    );
    if (status === 0) return readFileSync(paths.cache);
    process.stderr.write(`the warm-up failed, so odradek starts without a code cache\n${stderr}`);
    return undefined;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
