export type { FileContents, StoredFile, StoredState } from '../api.ts';
export { FileError, type FileProblem } from './errors.ts';
export { createFileContents, type FileContentsOptions } from './file-contents.ts';
export { prefixOfApp } from './layout.ts';
