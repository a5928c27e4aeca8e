// Makes the source maps of the package small.
import { posix } from 'node:path';
import { decode, encode } from '@jridgewell/sourcemap-codec';

/**
 * Returns the file with a small source map. The map has no source texts and no names, which are as long as the code. Stack traces
 * need only one position for each source line, and none for a line that cannot be in a trace.
 */
export function withMap(name, code, map) {
  const { sourcesContent: _, file: __, mappings, sources, ...rest } = JSON.parse(map);
  const texts = code.split('\n');
  const lines = decode(mappings).map((all, line) => {
    const positions = onePositionPerLine(all.map((each) => each.slice(0, 4)));
    return onePositionPerLine(
      positions.filter(([column], at) =>
        canBeInTrace(texts[line].slice(column, positions[at + 1]?.[0])),
      ),
    );
  });
  const contents = { ...rest, ...withRoot(sources), names: [], mappings: encode(lines) };
  return [
    { name: `${name}.map`, contents: JSON.stringify(contents) },
    { name, contents: `${code.trimEnd()}\n//# sourceMappingURL=${name}.map\n` },
  ];
}

/** Writes the paths relative to the folder that makes them shortest. */
function withRoot(paths) {
  // `relative` needs real names in place of the `..` at the start of the paths.
  const inFolder = (path) => posix.join('/a/b/c/d/e/f', path);
  const roots = new Set(paths.flatMap(foldersOf));
  return [
    { sources: paths },
    ...Array.from(roots, (sourceRoot) => ({
      sourceRoot,
      sources: paths.map((path) => posix.relative(inFolder(sourceRoot), inFolder(path))),
    })),
  ].reduce((best, it) => (JSON.stringify(it).length < JSON.stringify(best).length ? it : best));
}

/** Of a file of Odradek's own: the folder `packages`, and those within it. */
const foldersOf = (path) =>
  /^(\.\.\/)+packages\//.test(path)
    ? Array.from(path.matchAll(/[^./]\//g), ({ index }) => path.slice(0, index + 2))
    : [];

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

const STRING = /"[^"\\]*"|'[^'\\]*'/g;
/** Any other character can belong to a call, a function, the access to a property, or arithmetic. */
const ONLY_NAMES_AND_PUNCTUATION = /^[\w$#\s{})\],;:?!&|=]*$/;
const ACTIVE_WORD = /\b(new|await|yield|throw|of|in|instanceof|class|extends|function|async)\b/;
const DESTRUCTURING = /(^|,|const|let|var)\{|[\]}]=(?!=)/;

/** False for minified code such as `name:"a",`, `return e}` and `}else{`. */
function canBeInTrace(text) {
  const code = text.replaceAll(STRING, '0');
  return (
    !ONLY_NAMES_AND_PUNCTUATION.test(code) || ACTIVE_WORD.test(code) || DESTRUCTURING.test(code)
  );
}
