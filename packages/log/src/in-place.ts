/** What appends, reads and recovery need for erasure in place. `#in-place` in package.json selects this file. */
export { decodePatches } from './cleaner/patch-file.ts';
export { emptiedIn } from './filler-batch.ts';
export { isHeaderNeeded, mayBePadded, unpadded } from './padded-batch.ts';
export { sampleBatch } from './sample-batch.ts';
