// Bundles the type declarations of the package `odradek`, with one file for each entry point. The input is in the
// folder .cache/types, where the TypeScript compiler writes the declarations. Types that several entry points use are
// in shared files. Types that no entry point uses are left out.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rolldown } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { checkTypes } from '../check/types.mjs';
import { root } from '../tree.mjs';
import { NODE_ENTRIES, PAGE_ENTRIES, PEER_DEPENDENCIES } from './entries.mjs';

const PROJECTS = [
  'actors',
  'console',
  'edge',
  'node',
  'postgres',
  'react',
  'state',
  'web',
  'yjs',
].map((name) => `packages/${name}/tsconfig.json`);
const FOR_NODE = join(root, '.cache/types');
/** Declarations of sources that only pages and workers use. */
const FOR_PAGES = join(FOR_NODE, 'browser');
/** For `await using`, which TypeScript supports from version 5.2 on. */
const LANGUAGE = '/// <reference lib="esnext.disposable" />\n';
/** The sources declare the tag with the element's class, whose types would need the library `lit`. */
const TAG = `
declare global {
  interface HTMLElementTagNameMap {
    'odradek-console': ConsoleElement;
  }
}
`;

/** Resolves to the files, with names and contents. The names of entries for pages begin with `page-`. */
export async function declarations() {
  await updateTypes();
  const files = await bundled({
    ...mapped(NODE_ENTRIES, (name, path) => [name, forNode(path)]),
    ...mapped(PAGE_ENTRIES, (name, path) => [`page-${name}`, forPages(path)]),
  });
  const forRequire = files.map(({ fileName, code }) => ({
    name: fileName,
    contents:
      LANGUAGE +
      forOlderXState(forOlderCompilers(code)) +
      (fileName === 'page-console.d.ts' ? TAG : ''),
  }));
  return [...forRequire, ...forImport(forRequire)];
}

/**
 * `import` and `require` share the classes, so the declarations of an ES module re-export those of CommonJS. But a peer
 * dependency can have different types for the two. So a file that uses one, also indirectly, is copied.
 */
function forImport(files) {
  const specifierOf = (name) => `./${name.replace('.d.ts', '.js')}`;
  const copied = new Set(PEER_DEPENDENCIES);
  // The loop also visits the files that it adds.
  for (const specifier of copied)
    for (const { name, contents } of files)
      if (contents.includes(`"${specifier}"`)) copied.add(specifierOf(name));
  const asModule = (path) => (copied.has(path) ? path.replace(/\.js$/, '.mjs') : path);
  return files
    .filter(({ name }) => copied.has(specifierOf(name)) || !name.startsWith('shared-'))
    .map(({ name, contents }) => ({
      name: name.replace('.d.ts', '.d.mts'),
      contents: copied.has(specifierOf(name))
        ? contents.replaceAll(/(?<=")\.\/[\w-]+\.js(?=")/g, asModule)
        : `export * from '${specifierOf(name)}';\n`,
    }));
}

/**
 * Resolves to one text for each entry, with the types that it exports and the types that they use. `paths` has the
 * source files of the entries. Call `updateTypes` first.
 */
export async function declarationsOf(paths) {
  // Parsing is slow, and most declarations belong to no entry. So these are dropped once, for all entries.
  const folder = mkdtempSync(join(FOR_NODE, 'entries-'));
  try {
    const entries = paths.map((path, at) => [`entry-${at}`, forPages(path)]);
    for (const { fileName, code } of await bundled(Object.fromEntries(entries)))
      writeFileSync(join(folder, fileName), code);
    const texts = [];
    for (const [name] of entries)
      texts.push((await bundled({ entry: join(folder, `${name}.d.ts`) }))[0].code);
    return texts;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Writes the declarations of all packages into .cache/types. Rejects when the type check fails. */
export async function updateTypes() {
  const { ok, output } = await checkTypes(PROJECTS);
  if (!ok) throw new Error(`the types are wrong:\n${output}`);
}

async function bundled(input) {
  const bundle = await rolldown({
    input,
    external: [/^(?:node|cloudflare):/, 'xstate', ...PEER_DEPENDENCIES],
    checks: { pluginTimings: false },
    // The inputs are declarations already. Of the generators, only oxc needs no tsconfig.json.
    plugins: [emitted(), dts({ dtsOnly: true, generator: 'oxc', tsconfig: false })],
  });
  try {
    const chunks = await bundle.generate({ format: 'es', chunkFileNames: 'shared-[hash].d.ts' });
    return chunks.output;
  } finally {
    await bundle.close();
  }
}

const mapped = (entries, each) =>
  Object.fromEntries(Object.entries(entries).map(([name, path]) => each(name, path)));

const declarationOf = (source, folder) => join(folder, source.replace(/\.[jt]s$/, '.d.ts'));

/** Some packages have separate declarations for pages. */
function forPages(source) {
  const path = declarationOf(source, FOR_PAGES);
  return existsSync(path) ? path : declarationOf(source, FOR_NODE);
}

/** Some packages, such as `state`, have only the declarations for pages. Programs in Node then use these, too. */
function forNode(source) {
  const path = declarationOf(source, FOR_NODE);
  return existsSync(path) ? path : declarationOf(source, FOR_PAGES);
}

/**
 * Removes the type parameter of `Uint8Array`, `Buffer` and `DataView`, because TypeScript before version 5.7 does not
 * support it. Newer versions then use the default, `ArrayBufferLike`.
 */
const forOlderCompilers = (code) =>
  code.replaceAll(/\b(Uint8Array|Buffer|DataView)<ArrayBuffer(?:Like)?>/g, '$1');

/** Removes the last type argument of a `StateMachine`. It is the default, and older versions of XState 5 lack it. */
function forOlderXState(code) {
  const result = code.replaceAll('}, import("xstate").MetaObject>;', '}>;');
  if (result.includes('MetaObject>;'))
    throw new Error('the bundler prints a StateMachine in a new way: adapt `forOlderXState`');
  return result;
}

/**
 * Finds the files that declarations import. An import is a relative path, or a name that the package.json of a
 * workspace maps to a file.
 */
function emitted() {
  return {
    name: 'emitted-declarations',
    resolveId: {
      order: 'pre',
      handler(id, importer) {
        if (importer === undefined) return null;
        if (id.startsWith('.'))
          return id.endsWith('.d.ts') ? null : declarationOf(join(dirname(importer), id), '/');
        if (id.startsWith('#')) return workspaceFile(packageOf(importer), 'imports', id, importer);
        const [scope, name, ...path] = id.split('/');
        if (scope !== '@odradek') return null;
        return workspaceFile(name, 'exports', ['.', ...path].join('/'), importer);
      },
    },
  };
}

const packageOf = (path) => /\/packages\/([\w-]+)\//.exec(path)[1];

function workspaceFile(name, field, key, importer) {
  const manifest = JSON.parse(readFileSync(join(root, 'packages', name, 'package.json'), 'utf8'));
  const target = manifest[field][key];
  const source = join('packages', name, typeof target === 'string' ? target : target.default);
  return importer.startsWith(FOR_PAGES) ? forPages(source) : forNode(source);
}
