/**
 * A Vite plugin that speeds up the tests in Node. Normally, Vitest would transform two thousand modules in each run,
 * and the transformed code would be slower, because every use of an imported name calls a getter. This plugin instead
 * compiles all modules except test files into .cache/compiled, and Node imports them directly from there.
 */
import { mkdirSync, readFileSync, readdirSync, renameSync } from 'node:fs';
import { rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { init, parse } from 'es-module-lexer';
import { transform } from 'esbuild';
import type { Plugin } from 'vite';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const OUTPUT = join(ROOT, '.cache/compiled');
/** Vitest must leave these files to Node (`server.deps.external`). */
export const COMPILED_FILES = /\/\.cache\/compiled\//;
/** The tests use their own variant of `fast-check`, and the sources of the package `odradek`. */
const REPLACED: Readonly<Record<string, string>> = {
  'fast-check': join(ROOT, 'test/support/seeded-fast-check.ts'),
  'odradek/kafkajs': join(ROOT, 'packages/node/src/kafkajs.ts'),
};
const FILES_AT_ONCE = 50;

let compiling: Promise<ReadonlySet<string>> | undefined;

export function compiledSources(): Plugin {
  let isWatching = false;
  return {
    name: 'compiled-sources',
    enforce: 'pre',
    // Vitest does not resolve the imports of a test file from its cache, so changed sources would not be compiled.
    config: () => ({ test: { fsModuleCache: false } }),
    configureVitest({ vitest }) {
      isWatching = vitest.config.watch;
    },
    async resolveId(specifier, importer) {
      if (importer === undefined || !importer.endsWith('.ts')) return undefined;
      // In watch mode, Vitest must see all imports, because it repeats the tests that depend on a changed file.
      if (isWatching) return replacementOf(specifier, importer);
      const source = sourceOf(specifier, importer);
      const compiled = await (compiling ??= compileChangedFiles());
      return source !== undefined && compiled.has(source) ? outputOf(source) : undefined;
    },
  };
}

/** Returns the paths of all sources that have a compiled file. */
async function compileChangedFiles(): Promise<ReadonlySet<string>> {
  await init();
  const packages = readdirSync(join(ROOT, 'packages')).map((name) => join(ROOT, 'packages', name));
  refuseNestedLibraries(packages);
  const sources = [...packages, join(ROOT, 'demo')]
    .map((folder) => join(folder, 'src'))
    .concat(join(ROOT, 'test'))
    .flatMap(filesBelow)
    .filter((path) => path.endsWith('.ts') && !/\.(test|campaign|d)\.ts$/.test(path));
  const outputs = new Set(sources.map(outputOf));
  mkdirSync(OUTPUT, { recursive: true });
  for (const path of filesBelow(OUTPUT))
    if (path.endsWith('.mjs') && !outputs.has(path)) rmSync(path, { force: true });

  // The manifests decide which file an import means.
  const settings = [import.meta.filename, ...packages.map((it) => join(it, 'package.json'))];
  const settingsMs = Math.max(...settings.map(modifiedMs));
  for (let at = 0; at < sources.length; at += FILES_AT_ONCE)
    await Promise.all(sources.slice(at, at + FILES_AT_ONCE).map((it) => update(it, settingsMs)));
  return new Set(sources);
}

/** A compiled file finds only the libraries of the root, so it would get another version than its source. */
function refuseNestedLibraries(packages: readonly string[]): void {
  const lock = readFileSync(join(ROOT, 'package-lock.json'), 'utf8');
  const nested = packages.find((it) => lock.includes(`"packages/${basename(it)}/node_modules/`));
  if (nested !== undefined)
    throw new Error(
      `${nested} has libraries of its own: move them to the root in package-lock.json`,
    );
}

/**
 * The modification time of a compiled file is computed from the times of its source and of the settings. If the result
 * is different now, one of them has changed.
 */
async function update(source: string, settingsMs: number): Promise<void> {
  const output = outputOf(source);
  const versionMs = modifiedMs(source) + (settingsMs % 1_000_000);
  if (Math.abs(modifiedMs(output) - versionMs) < 0.01) return;
  const code = await compile(source);
  // Another run of Vitest may be reading the file, so it is replaced in one step.
  const draft = `${output}.${process.pid}`;
  mkdirSync(dirname(output), { recursive: true });
  writeFileSync(draft, code);
  utimesSync(draft, versionMs / 1000, versionMs / 1000);
  renameSync(draft, output);
}

/** In the result, imports lead to compiled files, and `import.meta` still describes the source file. */
async function compile(source: string): Promise<string> {
  let { code } = await transform(readFileSync(source, 'utf8'), {
    loader: 'ts',
    target: 'node26',
    sourcefile: source,
    sourcemap: 'inline',
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  });
  const meta = { url: pathToFileURL(source).href, filename: source, dirname: dirname(source) };
  for (const { specifier, start, end, type } of parse(code)[0].toReversed()) {
    const put = (text: string): string => (code = code.slice(0, start) + text + code.slice(end));
    if (type === 'import-meta') put(`(${JSON.stringify(meta)})`);
    const target = specifier ? sourceOf(specifier, source) : undefined;
    if (target === undefined) continue;
    const { href } = pathToFileURL(target.endsWith('.ts') ? outputOf(target) : target);
    // For a dynamic import, the range includes the quotation marks.
    put(type === 'dynamic' ? JSON.stringify(href) : href);
  }
  return code;
}

/** Returns the file of the checkout that an import means, or undefined for a library. */
function sourceOf(specifier: string, importer: string): string | undefined {
  if (specifier.startsWith('.')) return resolve(dirname(importer), specifier);
  if (!/^(@odradek\/|#)/.test(specifier)) return replacementOf(specifier, importer);
  try {
    return createRequire(importer).resolve(specifier);
  } catch {
    return undefined; // The test that imports this module will fail with Node's message.
  }
}

/** A replacement gets the library itself. */
const replacementOf = (specifier: string, importer: string): string | undefined =>
  REPLACED[specifier] === importer ? undefined : REPLACED[specifier];

const outputOf = (source: string): string =>
  join(OUTPUT, relative(ROOT, source).replace(/\.ts$/, '.mjs'));

const filesBelow = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name));

const modifiedMs = (path: string): number =>
  statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
