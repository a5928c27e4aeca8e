// Lists the files (chunks) that esbuild has written. Each chunk has a name, its code and its static imports. The field
// `rendered` tells how many bytes of the chunk come from each source file.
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
