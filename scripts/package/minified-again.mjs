// Oxc finds shorter forms for some of what esbuild has minified, and an application's bundler keeps them.
import { decode, encode } from '@jridgewell/sourcemap-codec';
import { minifySync } from 'rolldown/utils';

/** Takes and returns the code of a module and the text of its source map. */
export function minifiedAgain(code, map) {
  const again = minifySync('part.js', code, {
    module: true,
    mangle: false,
    compress: { target: 'es2022' },
    sourcemap: true,
  });
  if (again.errors.length > 0) throw new Error(again.errors[0].message);
  const first = JSON.parse(map);
  const lines = decode(first.mappings);
  const mappings = decode(again.map.mappings).map((positions) =>
    positions.map(([at, , line, column]) => [at, ...originOf(lines[line] ?? [], column)]),
  );
  return [again.code, JSON.stringify({ ...first, mappings: encode(mappings) })];
}

/** The source file, line and column of the last position up to `column`. */
function originOf(positions, column) {
  let low = 0;
  for (let high = positions.length; low < high;) {
    const middle = (low + high) >> 1;
    if (positions[middle][0] <= column) low = middle + 1;
    else high = middle;
  }
  return positions[low - 1]?.slice(1, 4) ?? [];
}
