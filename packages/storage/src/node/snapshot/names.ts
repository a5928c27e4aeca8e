/**
 * A process can ask the owner of a folder for a *snapshot*: the files as they were at one moment. The two talk through
 * files in the folder itself, so only someone who may write there can ask.
 *
 * 1. The reader creates the request, a file that contains a random token. It touches the file while it works.
 * 2. The owner makes a folder for the token, with a hard link to each of its files. The links are named by their index
 *    in the answer, which the owner writes last.
 * 3. The reader copies each link up to the size in the answer, and removes the request. The owner removes the folder.
 *
 * Names with `~` are not valid for files of the volume, so there are no conflicts.
 */

export const REQUEST = '~snapshot-request';
export const ANSWER = 'answer.json';
/** While this file exists, the folder may have only a part of its files, and cannot be opened. */
export const UNFINISHED_RESTORE = '~restore-unfinished';
/** A request that was not touched for this many seconds belongs to a process that has ended. */
export const REQUEST_SILENT_SECONDS_MAX = 60;

export const isToken = (text: string): boolean => /^[0-9a-f]{16}$/.test(text);
export const snapshotFolder = (token: string): string => `~snapshot-${token}`;
export const isOfSnapshot = (name: string): boolean => name.startsWith('~snapshot-');

export interface SnapshotFile {
  readonly name: string;
  readonly sizeBytes: number;
}

export type Answer =
  | {
      readonly files: readonly SnapshotFile[];
      /** How long the owner did nothing else. */
      readonly pausedMs: number;
      readonly warning?: string | undefined;
    }
  | { readonly error: string };
