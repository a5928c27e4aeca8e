/** What the command needs for the files of rooms. The console does not load it. */
export { BLOCK_BYTES, fileKeyOf, hashOfBlocks } from '../../files/identity.ts';
export type { FileRef } from '../../files/reference.ts';
export { CLAIMS_PREFIX, claimKeyOf, hasObject } from '../../files/store-claim.ts';
export { copyStore } from './copy-store.ts';
export { isOutdatedByRestore, isWorthCopying } from './marks.ts';
export { referencesIn } from './references.ts';
