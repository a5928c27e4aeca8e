// Lists the output files (chunks) of an esbuild build, each with its name, its code and its static imports.
import { basename } from 'node:path';

export function esbuildChunks({ outputFiles, metafile }) {
  const codeOf = new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
  return Object.entries(metafile.outputs).map(([path, { imports, inputs }]) => ({
    name: basename(path),
    code: Buffer.from(codeOf.get(basename(path))),
    // The number of bytes that each source file contributes to the chunk.
    rendered: Object.fromEntries(
      Object.entries(inputs).map(([source, { bytesInOutput }]) => [source, bytesInOutput]),
    ),
    imports: imports
      .filter(({ kind }) => kind !== 'dynamic-import')
      .map((each) => basename(each.path)),
  }));
}
