// Runs make-golden.ts, which uses Apache Kafka to create the files for golden.test.ts. Run this script with
// `node test/golden/make.mjs`. The script needs Java, kcat and Maven. Maven must be able to reach its package registry.
import { build } from 'esbuild';
import { fileURLToPath, pathToFileURL } from 'node:url';

const outfile = fileURLToPath(new URL('../../.cache/make-golden.mjs', import.meta.url));
await build({
  entryPoints: [fileURLToPath(new URL('make-golden.ts', import.meta.url))],
  outfile,
  bundle: true,
  external: ['kafkajs'],
  platform: 'node',
  format: 'esm',
  // The program finds the folders of the repository relative to its own URL.
  define: { 'import.meta.url': JSON.stringify(import.meta.url) },
});
await import(pathToFileURL(outfile).href);
