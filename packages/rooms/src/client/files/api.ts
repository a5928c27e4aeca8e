/** The types of `odradek/files`. */
import type { WaitOptions } from '@odradek/client';
import type { FileRef } from '../../files/reference.ts';
import type { LiveStore } from '../api.ts';

/** The options of `attach`. */
export interface AttachOptions {
  /** At most 255 characters. The default is the name of a `File`, and otherwise 'file'. */
  readonly name?: string | undefined;
}

/** The options of `file` and `useFile`. */
export interface FileOptions {
  /**
   * Whether `url` leads to the server if the device has no copy, so that a video can begin at once. By default, files above
   * 16 MiB are streamed, and smaller ones are downloaded and cached.
   */
  readonly stream?: boolean | undefined;
}

/**
 * - loading: the file is being looked up or downloaded.
 * - uploading: it was attached on this device, and the server does not have it yet. It has a `url`.
 * - pending: another device has yet to upload it.
 * - offline: this device has no copy, and the server cannot be reached.
 * - ready: it has a `url`.
 * - missing: it was erased, its bytes are lost, or the user sees no record that refers to it.
 * - failed: the upload or the download was given up. After a failed upload, the file still has a `url`.
 */
export type FileState =
  | 'loading'
  | 'uploading'
  | 'pending'
  | 'offline'
  | 'ready'
  | 'missing'
  | 'failed';

/** What the store of a file tells. */
export interface FileSnapshot {
  readonly state: FileState;
  /** For `src` or `href`. It is valid while the store has a listener. */
  readonly url: string | undefined;
  /** From 0 to 1, during an upload or a download on this device. */
  readonly progress: number | undefined;
  /** Why the file is missing or has failed. In other states, it tells why an attempt has to be repeated. */
  readonly error: Error | undefined;
}

/** A file that was attached on this device, and that the server does not have. */
export interface Upload {
  readonly room: string;
  readonly file: FileRef;
  /** A file is a 'draft' until the server has a record that refers to it. */
  readonly state: 'draft' | 'uploading' | 'failed';
  /** From 0 to 1. */
  readonly progress: number;
  /** Why it has failed, or why an attempt has to be repeated. */
  readonly error: Error | undefined;
  /** Queues a failed upload again. */
  retry(): Promise<void>;
}

/** The uploads of all tabs, oldest first. */
export interface Uploads extends LiveStore<readonly Upload[]> {
  /** Waits for the pending writes, and then until each file that a record refers to is uploaded or has failed. */
  flush(options?: WaitOptions): Promise<void>;
}

/** The options of `setFileCache`. */
export interface FileCacheOptions {
  /** The space for files that are neither kept nor unsent. The default is 256 MiB, or 32 MiB for a client without storage. */
  readonly maxBytes: number;
}
