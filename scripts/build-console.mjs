// Writes the broker's web console to packages/console/dist. Each file is also stored in Brotli's encoding, which is
// too slow to make when a browser requests it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { publish } from './build-output.mjs';
import { consoleBundle } from './console-bundle.mjs';
import { consoleDistFolder } from './tree.mjs';

const QUICK_QUALITY = 5;

const startedAt = new Date();
const files = await consoleBundle();
// index.html refers to the other files, so it comes last.
const isPage = ({ name }) => name === 'index.html';
const inOrder = [...files.filter((file) => !isPage(file)), ...files.filter(isPage)];
publish(consoleDistFolder, inOrder.flatMap(withCompressed), startedAt);

function withCompressed({ name, contents }) {
  const compressed = previouslyCompressed(`${name}.br`, contents) ?? brotli(name, contents);
  return [
    { name: `${name}.br`, contents: compressed },
    { name, contents },
  ];
}

/**
 * Returns the compressed file of the previous build if its content is the same. Compression takes most of the time.
 */
function previouslyCompressed(name, contents) {
  try {
    const compressed = readFileSync(join(consoleDistFolder, name));
    return brotliDecompressSync(compressed).equals(contents) ? compressed : undefined;
  } catch {
    return undefined; // The file is missing or damaged. It is compressed again.
  }
}

function brotli(name, bytes) {
  // Only a debugger loads a source map. The highest quality would take many seconds for them.
  const quality = name.endsWith('.map') ? QUICK_QUALITY : constants.BROTLI_MAX_QUALITY;
  return brotliCompressSync(bytes, {
    params: {
      [constants.BROTLI_PARAM_QUALITY]: quality,
      [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length,
    },
  });
}
