/** The entry point `odradek/files`, for pages and for Node. */
export type {
  AttachOptions,
  FileCacheOptions,
  FileOptions,
  FileRef,
  FileSnapshot,
  FileState,
  Upload,
  Uploads,
} from '@odradek/rooms/client/files';
export {
  attach,
  discardFile,
  file,
  keepFile,
  playFile,
  readFile,
  setFileCache,
  uploads,
} from '../files/functions.ts';
export type { MediaElementLike } from '../files/playback.ts';
