// Runs make-vectors.ts, which uses Apache Kafka's classes to compute the results that vectors.test.ts expects. You need
// a JDK with a compiler, and Maven with access to its registry. Run this script with
// `node test/interop/golden/make.mjs`.
import { build } from 'esbuild';
import { fileURLToPath, pathToFileURL } from 'node:url';

const outfile = fileURLToPath(new URL('../../../.cache/make-vectors.mjs', import.meta.url));
await build({
  entryPoints: [fileURLToPath(new URL('../make-vectors.ts', import.meta.url))],
  outfile,
  bundle: true,
  platform: 'node',
  format: 'esm',
  // Some modules find files relative to `import.meta.url`. In the bundle, all modules get the same URL. The relative
  // paths still work, because the folders of these modules are at the same depth.
  define: { 'import.meta.url': JSON.stringify(new URL('../make-vectors.ts', import.meta.url)) },
});
await import(pathToFileURL(outfile).href);
