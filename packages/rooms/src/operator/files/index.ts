/** What the command needs for the files of rooms. The console does not load it. */
export { BLOCK_BYTES, fileKeyOf, hashOfBlocks } from '../../files/identity.ts';
export { FILE_ID_PREFIX, isFileRef, type FileRef } from '../../files/reference.ts';
export { LABELS_PREFIX, labelKeyOf, hasObject, type StoreLabel } from '../../files/store-label.ts';
export { copyStore } from './copy-store.ts';
export { isOutdatedByRestore, isWorthCopying } from './marks.ts';
