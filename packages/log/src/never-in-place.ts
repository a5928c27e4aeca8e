/** No volume of a browser can overwrite, so a page need not download in-place.ts. package.json selects this file. */
import type * as InPlace from './in-place.ts';

export const decodePatches: typeof InPlace.decodePatches = () => undefined;
export const emptiedIn: typeof InPlace.emptiedIn = () => undefined;
export const isHeaderNeeded: typeof InPlace.isHeaderNeeded = () => true;
export const mayBePadded: typeof InPlace.mayBePadded = () => false;
export const unpadded: typeof InPlace.unpadded = (batch) => batch;
export const sampleBatch: typeof InPlace.sampleBatch = () => {};
