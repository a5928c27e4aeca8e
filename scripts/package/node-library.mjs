// Builds the files of the package for Node, as readable CommonJS. Code that several entry points use is in separate
// files (chunks), so that each class exists only once. A chunk has only modules that its importers use: an index file
// that re-exports a whole package does not pull that package in.
import { basename, join } from 'node:path';
import { rolldown } from 'rolldown';
import { root } from '../tree.mjs';
import { dependenciesInNode } from './dependencies.mjs';
import { NODE_ENTRIES, PEER_DEPENDENCIES } from './entries.mjs';

const ENTRIES = { ...NODE_ENTRIES, command: 'packages/cli/src/main.ts' };
const UP = /\/packages\/cli\/src\/commands\/up\/up\.ts$/;
const COMMANDS = /\/packages\/cli\/src\//;
const SERVER = /\/packages\/broker\/src\/connection\//;
const OUTPUT = {
  format: 'cjs',
  entryFileNames: '[name].cjs',
  chunkFileNames: '[name]-[hash].cjs',
  // Test runners with their own module system have no import().
  dynamicImportInCjs: false,
  // Requires only what a chunk uses itself.
  hoistTransitiveImports: false,
  strict: true,
  comments: false,
};

/**
 * Resolves to `{ files, exportsOf, inputs }`: the files (name, contents), the exports of each entry point, and the paths
 * of all sources.
 */
export async function nodeLibrary() {
  const bundle = await rolldown({
    cwd: root,
    input: ENTRIES,
    platform: 'node',
    external: PEER_DEPENDENCIES,
    resolve: { conditionNames: ['node', 'module', 'import', 'default'] },
    // Other runtimes and the bundlers of apps read these files too, and not all of them know `using`.
    transform: { target: 'es2024' },
    preserveEntrySignatures: 'allow-extension',
    // The bundler cannot merge the chunks of the start, so `groupsOfStart` does.
    checks: {
      pluginTimings: false,
      ineffectiveDynamicImport: false,
      ineffectiveChunkOptimization: false,
    },
    plugins: [dependenciesInNode(), withoutUnused()],
  });
  const chunksOf = async (options) =>
    (await bundle.generate({ ...OUTPUT, ...options })).output.filter(
      ({ type }) => type === 'chunk',
    );
  try {
    const groups = groupsOfStart(await chunksOf({}));
    const chunks = await chunksOf({ codeSplitting: { groups } });
    return {
      files: chunks.map(({ fileName, code }) => ({
        name: fileName,
        contents: withPlainExports(code),
      })),
      exportsOf: Object.fromEntries(
        chunks
          .filter(({ isEntry }) => isEntry)
          .map((it) => [basename(it.fileName, '.cjs'), it.exports]),
      ),
      inputs: chunks.flatMap(({ moduleIds }) => moduleIds),
    };
  } finally {
    await bundle.close();
  }
}

const GETTER =
  /^Object\.defineProperty\(exports, "([\w$]+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);$/gm;
const CONSTANT = /^(?:(?:const|class|(?:async )?function\*?) ([\w$]+)|var ([\w$]+) = class\b)/gm;

/** Rolldown gives each export of a shared chunk a getter, and has no option against it. Each use would then cost a call. */
function withPlainExports(code) {
  const constants = new Set(Array.from(code.matchAll(CONSTANT), (it) => it[1] ?? it[2]));
  return code.replaceAll(GETTER, (getter, name, local) =>
    constants.has(local) ? `exports.${name} = ${local};` : getter,
  );
}

/**
 * Puts the modules that `odradek up` loads at its start into a few chunks, because each file costs time. Modules share a
 * chunk if the same kinds of programs use them, so that a client loads no broker, and a library loads no command.
 */
function groupsOfStart(chunks) {
  const modulesOf = (test) => {
    const found = new Set(chunks.filter(test));
    for (const { imports } of found)
      for (const chunk of chunks) if (imports.includes(chunk.fileName)) found.add(chunk);
    return new Set([...found].flatMap(({ moduleIds }) => moduleIds));
  };
  const entry = (name) => (chunk) => chunk.isEntry && chunk.name === name;
  const isUp = ({ moduleIds }) => moduleIds.some((id) => UP.test(id));
  if (!chunks.some(isUp)) throw new Error(`no module matches ${UP}`);
  const start = modulesOf((chunk) => entry('command')(chunk) || isUp(chunk));
  const users = Object.entries({
    command: modulesOf(entry('command')),
    client: modulesOf(entry('index')),
    broker: modulesOf(entry('broker')),
    // The commands that run no server.
    tools: modulesOf(
      (chunk) =>
        chunk.isDynamicEntry &&
        chunk.moduleIds.some((id) => COMMANDS.test(id)) &&
        ![...modulesOf((it) => it === chunk)].some((id) => SERVER.test(id)),
    ),
  });
  for (const path of Object.values(ENTRIES)) start.delete(join(root, path));
  const nameOf = (id) =>
    ['start', ...users.filter(([, ids]) => ids.has(id)).map(([name]) => name)].join('-');
  return [
    { name: (id) => (start.has(id) ? nameOf(id) : null), includeDependenciesRecursively: false },
  ];
}

/**
 * What libraries import at their start for features that Odradek does not use: commander's subcommands in other
 * programs, and pino's transports in worker threads. `assert` is needed only to close the output of a logger.
 */
const UNUSED = [
  {
    importer: '/commander/',
    id: 'node:child_process',
    code: "exports.spawn = (...args) => require('node:child_process').spawn(...args);",
  },
  {
    importer: '/pino/',
    id: 'worker_threads',
    code: "Object.defineProperty(exports, 'isMainThread', { get: () => require('node:worker_threads').isMainThread });",
  },
  ...['./transport', './lib/transport'].map((id) => ({
    importer: '/pino/',
    id,
    code: "module.exports = () => { throw new Error('this build of pino has no transports'); };",
  })),
  {
    importer: '/sonic-boom/',
    id: 'assert',
    code: "module.exports = (...args) => require('node:assert')(...args);",
  },
];

const withoutUnused = () => ({
  name: 'without-unused',
  resolveId: {
    filter: { id: /^(node:child_process|worker_threads|assert|\.\/(lib\/)?transport)$/ },
    handler(id, importer) {
      const at = UNUSED.findIndex((it) => it.id === id && importer.includes(it.importer));
      return at < 0 ? null : `\0unused-${at}`;
    },
  },
  load: { filter: { id: /unused-\d+$/ }, handler: (id) => UNUSED[id.split('-')[1]].code },
});
