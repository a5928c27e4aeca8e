/**
 * A Vite plugin that bundles the code of each Web Worker into one file, so that browser tests start faster. Without
 * this plugin, Vite serves every module separately during tests. A broker has about three hundred modules, so tests
 * with many brokers would spend most of their time loading files.
 */
import { readFile } from 'node:fs/promises';
import { dirname, relative, resolve } from 'node:path';
import { build } from 'esbuild';
import type { Plugin as EsbuildPlugin } from 'esbuild';
import type { Plugin } from 'vite';

/** Safari does not know `await using`. */
export const BROWSER_TARGET = 'es2022';
/** Vite adds this query to the address of a file that the code uses in `new Worker(new URL(...))`. */
const WORKER_QUERY = '?worker_file&type=module';
const WORKER_URL = /new URL\(\s*'(\.{1,2}\/[^']+\.worker\.ts)',\s*import\.meta\.url,?\s*\)/g;

export function packedWorkers(root: string): Plugin {
  const programs = new Map<string, Promise<string>>();
  return {
    name: 'packed-workers',
    enforce: 'pre',
    async load(id) {
      if (!id.endsWith(WORKER_QUERY)) return undefined;
      const path = id.slice(0, -WORKER_QUERY.length);
      let program = programs.get(path);
      if (program === undefined) programs.set(path, (program = pack(path, root)));
      // Without a source map, Vite would compute one for each request.
      return { code: await program, map: { mappings: '' } };
    },
  };
}

async function pack(path: string, root: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [path],
    bundle: true,
    minify: true,
    format: 'esm',
    target: BROWSER_TARGET,
    write: false,
    logLevel: 'error',
    plugins: [workersBelow(root)],
  });
  return outputFiles[0]!.text;
}

/**
 * In a bundle, a module does not know the address of its source file any more. So workers that a bundled worker starts
 * get URLs relative to the root of the server.
 */
const workersBelow = (root: string): EsbuildPlugin => ({
  name: 'workers-below',
  setup({ onLoad }) {
    onLoad({ filter: /\/packages\/web\/src\/.*\.ts$/ }, async ({ path }) => {
      const source = await readFile(path, 'utf8');
      const named = (_: string, to: string): string =>
        `new URL('/${relative(root, resolve(dirname(path), to))}${WORKER_QUERY}', location.origin)`;
      return { contents: source.replace(WORKER_URL, named), loader: 'ts' };
    });
  },
});
