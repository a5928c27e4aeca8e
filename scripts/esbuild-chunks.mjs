// Lists the output files (chunks) of an esbuild build. For each chunk, it returns the name, the code, the static
// imports and, in `rendered`, the number of bytes that each source file contributes.
import { basename } from 'node:path';

export function esbuildChunks({ outputFiles, metafile }) {
  const codeOf = new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
  return Object.entries(metafile.outputs).map(([path, { imports, inputs }]) => ({
    name: basename(path),
    code: Buffer.from(codeOf.get(basename(path))),
    rendered: Object.fromEntries(
      Object.entries(inputs).map(([source, { bytesInOutput }]) => [source, bytesInOutput]),
    ),
    imports: imports
      .filter(({ kind }) => kind !== 'dynamic-import')
      .map((each) => basename(each.path)),
  }));
}
