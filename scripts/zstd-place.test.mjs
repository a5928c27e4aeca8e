// Tests where a web page looks for zstd.wasm, the WebAssembly module of the zstd codec. An application's bundler puts
// zstd.wasm next to the page's JavaScript files, so the page must load it from there.
import { build } from 'esbuild';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root, zstdWasmFile } from './tree.mjs';

it('Vite finds zstd.wasm next to the module that names it', () => {
  const file = join(root, 'packages/compression/src/zstd-source/zstd.wasm');
  expect(readFileSync(file)).toEqual(readFileSync(join(root, zstdWasmFile)));
});

it('a bundled page looks for zstd.wasm next to its own files', async () => {
  const { outputFiles } = await build({
    entryPoints: [join(root, 'packages/compression/src/portable.ts')],
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'browser',
  });
  const [, address] = /new URL\("([^"]*zstd\.wasm)", import\.meta\.url\)/.exec(outputFiles[0].text);
  expect(address).toBe('./zstd.wasm');
});
