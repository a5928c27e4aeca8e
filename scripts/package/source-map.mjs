// Makes the source maps of the package small.
import { decode, encode } from '@jridgewell/sourcemap-codec';

/**
 * Returns the file with a small source map. The map has no source texts and no names, which are as long as the code. Stack traces
 * need only one position for each source line.
 */
export function withMap(name, code, map) {
  const { sourcesContent: _, mappings, ...rest } = JSON.parse(map);
  const lines = decode(mappings).map((positions) =>
    onePositionPerLine(positions.map((each) => each.slice(0, 4))),
  );
  const contents = { ...rest, names: [], mappings: encode(lines) };
  return [
    { name: `${name}.map`, contents: JSON.stringify(contents) },
    { name, contents: `${code.trimEnd()}\n//# sourceMappingURL=${name}.map\n` },
  ];
}

/**
 * Removes the positions that stack traces do not need. `positions` are the entries of the source map for one generated
 * line. Each entry has the column in this line, and the source file with its line and column.
 */
function onePositionPerLine(positions) {
  let last = [];
  return positions.filter((position) => {
    const [, source, line] = position;
    const isNeeded = source !== last[1] || line !== last[2];
    if (isNeeded) last = position;
    return isNeeded;
  });
}
