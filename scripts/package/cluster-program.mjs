// Builds the program of the worker that runs a cluster for all tabs. It contains no broker: the brokers have workers of
// their own. Few pages need it, so it is not among the pieces that every page downloads when it is idle.
import { build } from 'esbuild';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { root } from '../tree.mjs';
import { MAPS_FOLDER, mapOf } from './worker-maps.mjs';

const web = (path) => join(root, 'packages/web/src', path);

/** Resolves to the program's `name` and `text`, its source `map`, and the paths of its sources as `inputs`. */
export async function clusterProgram() {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    metafile: true,
    entryPoints: [web('cluster/cluster-tab.worker.ts')],
    bundle: true,
    write: false,
    minify: true,
    sourcemap: 'external',
    outdir: MAPS_FOLDER,
    format: 'iife',
    platform: 'browser',
    conditions: ['package-worker'],
    target: 'es2022',
    // Only for the default of the option `worker`, which cluster-in-worker.ts always passes.
    define: { 'import.meta.url': 'undefined' },
    legalComments: 'none',
    logLevel: 'warning',
    plugins: [inWorker()],
  });
  const textOf = (ending) => outputFiles.find(({ path }) => path.endsWith(ending)).text;
  const code = textOf('.js');
  const name = `cluster-${createHash('sha256').update(code).digest('hex').slice(0, 10)}.js`;
  return {
    name,
    text: code,
    map: mapOf(name, JSON.parse(textOf('.map'))),
    inputs: Object.keys(metafile.inputs),
  };
}

const inWorker = () => ({
  name: 'cluster-in-worker',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/start-cluster\.ts$/ }, () => ({
      path: web('entries/cluster-in-worker.ts'),
    }));
    // The worker only passes bytes on. It never needs what a client loads on demand, such as codecs.
    onResolve({ filter: /./ }, ({ kind }) =>
      kind === 'dynamic-import' ? { external: true } : undefined,
    );
  },
});
