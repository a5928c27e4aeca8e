/** Bundles a server of these tests, so that it starts quickly after each kill. */
import { join } from 'node:path';
import { build } from 'esbuild';

/** Resolves with the path of the program. */
export async function buildServer(entry: string, folder: string): Promise<string> {
  const program = join(folder, 'server.mjs');
  const requires = JSON.stringify(import.meta.url);
  await build({
    ...{ entryPoints: [entry], outfile: program },
    ...{ bundle: true, format: 'esm', platform: 'node', target: 'node26' },
    external: ['@node-rs/crc32', 'bufferutil', '@bokuweb/zstd-wasm'],
    banner: {
      js: `import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(${requires});`,
    },
  });
  return program;
}
