// Bundles the client for web pages. Writes the bundles and zstd's WebAssembly file to packages/web/dist.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { publish } from './build-output.mjs';
import { root, webDistFolder, zstdWasmFile } from './tree.mjs';
import { isEntry, webBundle } from './web-bundle.mjs';

const startedAt = new Date();
const chunks = await webBundle();
const files = [
  { name: 'zstd.wasm', contents: readFileSync(join(root, zstdWasmFile)) },
  // Entries come last, because they import the other chunks.
  ...chunks
    .toSorted((a, b) => isEntry(a) - isEntry(b))
    .map(({ name, code }) => ({ name, contents: code })),
];
publish(webDistFolder, files, startedAt);
