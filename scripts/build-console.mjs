// Writes the broker's web console to packages/console/dist. Each file is also stored in compressed form, so that the
// broker does not have to compress it when a browser requests it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  brotliCompressSync,
  brotliDecompressSync,
  constants,
  gunzipSync,
  gzipSync,
} from 'node:zlib';
import { publish } from './build-output.mjs';
import { consoleBundle } from './console-bundle.mjs';
import { consoleDistFolder } from './tree.mjs';

const encodings = [
  { ending: '.gz', compress: (bytes) => gzipSync(bytes, { level: 9 }), decompress: gunzipSync },
  { ending: '.br', compress: brotli, decompress: brotliDecompressSync },
];

const startedAt = new Date();
const files = await consoleBundle();
// index.html refers to the other files, so it comes last.
const isPage = ({ name }) => name === 'index.html';
const inOrder = [...files.filter((file) => !isPage(file)), ...files.filter(isPage)];
publish(consoleDistFolder, inOrder.flatMap(withCompressed), startedAt);

function withCompressed({ name, contents }) {
  const compressed = encodings.map(({ ending, compress, decompress }) => ({
    name: `${name}${ending}`,
    contents: previouslyCompressed(`${name}${ending}`, contents, decompress) ?? compress(contents),
  }));
  return [...compressed, { name, contents }];
}

/**
 * Returns the compressed file of the previous build if its content is the same. Compression takes most of the time.
 */
function previouslyCompressed(name, contents, decompress) {
  try {
    const compressed = readFileSync(join(consoleDistFolder, name));
    return decompress(compressed).equals(contents) ? compressed : undefined;
  } catch {
    return undefined; // The file is missing or damaged. It is compressed again.
  }
}

function brotli(bytes) {
  return brotliCompressSync(bytes, {
    params: {
      [constants.BROTLI_PARAM_QUALITY]: constants.BROTLI_MAX_QUALITY,
      [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length,
    },
  });
}
