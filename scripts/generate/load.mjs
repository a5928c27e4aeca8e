// Loads TypeScript sources as modules. The sources are bundled first, because one file loads faster. Use this
// module only for sources that do nothing when they are imported.
import { build } from 'esbuild';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../tree.mjs';

/**
 * Resolves to the modules at `paths` (relative to the root), in the same order. They share the modules that they
 * import. `plugins` are plugins for esbuild.
 */
export async function loadSources(paths, { plugins = [] } = {}) {
  const contents = paths
    .map((path, index) => `export * as module${index} from ${JSON.stringify(`./${path}`)};`)
    .join('\n');
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: root, loader: 'js' },
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    plugins: [leaveDynamicImports, ...plugins],
    // CommonJS packages load Node's built-in modules with `require`.
    banner: {
      js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
    },
    logLevel: 'error',
    logLimit: 3,
  });
  const folder = mkdtempSync(join(tmpdir(), 'odradek-'));
  try {
    const file = join(folder, 'sources.mjs');
    writeFileSync(file, outputFiles[0].contents);
    const loaded = await import(pathToFileURL(file));
    return paths.map((_, index) => loaded[`module${index}`]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Commands load their implementation with import() when they run. The bundle does not need it. */
const leaveDynamicImports = {
  name: 'leave-dynamic-imports',
  setup({ onResolve }) {
    onResolve({ filter: /.*/ }, ({ path, kind }) =>
      kind === 'dynamic-import' ? { path, external: true } : undefined,
    );
  },
};
