// Finds JavaScript bundles that exceed their size limit, or that have grown too much since their size was recorded.
import { shownKiB } from './sizes.mjs';

/** The allowed growth over the recorded size. */
export const GROWTH_MAX = 0.05;
const PARTS_MAX = 5;

/**
 * Returns a message for each bundle that is larger than promised, has grown too much, or has no recorded size.
 * `recorded` has the sizes by bundle name. `command` is the command that records sizes.
 *
 * A size is `{ gzipped, parts }` in bytes. `gzipped` is the compressed size of the whole bundle. `parts` has the
 * uncompressed size of each library and source folder in the bundle.
 */
export function findGrownBundles(bundles, recorded, command) {
  return bundles.flatMap((bundle) => {
    const before = recorded[bundle.name];
    const size = `${bundle.name}: ${shownKiB(bundle.gzipped)} KiB gzip`;
    if (bundle.gzipped > (bundle.promisedKiB ?? Infinity) * 1024)
      return [
        `${size}, but the promised maximum is ${bundle.promisedKiB}`,
        ...grownParts(bundle, before),
        '  remove what has come in by accident. If the bundle needs all of it, raise the limit and say why',
      ].join('\n');
    if (before === undefined) return `${size}, but no size is recorded. Run: ${command}`;
    if (bundle.gzipped <= before.gzipped * (1 + GROWTH_MAX)) return [];
    const growth = ((bundle.gzipped / before.gzipped - 1) * 100).toFixed(1);
    return [
      `${size}, which is ${growth} % over the recorded ${shownKiB(before.gzipped)} (allowed: ${GROWTH_MAX * 100} %)`,
      ...grownParts(bundle, before),
      `  remove what has come in by accident, or record the new size: ${command}`,
    ].join('\n');
  });
}

/** Lists the parts that have grown most, one per line. */
function grownParts({ parts }, before) {
  if (before === undefined) return [];
  return Object.entries(parts)
    .map(([name, bytes]) => ({ name, bytes, grown: bytes - (before.parts[name] ?? 0) }))
    .filter(({ grown }) => grown > 0)
    .sort((a, b) => b.grown - a.grown)
    .slice(0, PARTS_MAX)
    .map(
      ({ name, bytes, grown }) =>
        `  ${name} grew by ${shownKiB(grown)} KiB, to ${shownKiB(bytes)} before compression`,
    );
}
