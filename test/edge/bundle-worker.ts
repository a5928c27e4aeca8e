/** Bundles a worker for workerd from the sources, with the conditions that wrangler uses. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'esbuild';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** The sources of the package's entries that run in workerd. */
const SOURCES: Readonly<Record<string, string>> = {
  odradek: 'packages/web/src/entries/index.ts',
  'odradek/broker': 'packages/edge/src/index.ts',
  'odradek/edge': 'packages/edge/src/entry.ts',
  'odradek/rooms': 'packages/rooms/src/entry.ts',
  'odradek/workerd': 'packages/edge/src/index.ts',
  'odradek/xstate': 'packages/actors/src/entry.ts',
};

const fromSources: Plugin = {
  name: 'from-sources',
  setup({ onResolve }) {
    onResolve({ filter: /^odradek(\/|$)/ }, ({ path }) =>
      SOURCES[path] === undefined ? undefined : { path: join(ROOT, SOURCES[path]) },
    );
  },
};

export const bundleWorker = async (entry: string | URL, usesPackage = false): Promise<string> => {
  const { outputFiles } = await build({
    entryPoints: [entry instanceof URL ? fileURLToPath(entry) : entry],
    bundle: true,
    format: 'esm',
    target: 'es2023',
    conditions: ['workerd', 'worker', 'browser'],
    external: ['cloudflare:*'],
    alias: { vitest: join(ROOT, 'test/edge/workers/vitest.js') },
    nodePaths: [join(ROOT, 'node_modules')],
    plugins: usesPackage ? [] : [fromSources],
    write: false,
    logLevel: 'error',
  });
  return outputFiles[0]!.text;
};
