// The embedded workers are minified, because an application's bundler sees only strings. Their source maps are files in
// dist/workers, which no application bundles. packages/web/src/pieces/script-footer.ts refers to them.
import { join } from 'node:path';
import { root } from '../tree.mjs';

/** The paths in the source maps are relative to this folder. */
export const MAPS_FOLDER = join(root, 'dist/workers');

export const mapOf = (name, map) => ({ name: `${name}.map`, contents: JSON.stringify(map) });
