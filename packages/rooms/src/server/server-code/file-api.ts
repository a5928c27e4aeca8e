/** Files as the app's own server code writes and reads them. */
import type { User } from '../../app/user.ts';

/** The part of a `ReadableStream` that `attach` uses. */
export interface WebStream {
  getReader(): {
    read(): Promise<{ readonly done: boolean; readonly value?: unknown }>;
    cancel(): Promise<void>;
  };
}

/** Bytes, a `Blob`, a web stream, or a stream of Node. */
export type FileSource =
  | Uint8Array
  | ArrayBuffer
  | { stream(): WebStream }
  | WebStream
  | AsyncIterable<Uint8Array>;

/** The options of a server's `attach`. */
export interface AttachFileOptions {
  readonly name: string;
  /** A media type, such as `image/png`. */
  readonly type: string;
  /** The id of the user whose file it is. Erasing that user erases the file. */
  readonly owner?: string | null | undefined;
}

/** The options of a server's `readFile`. */
export interface ReadFileOptions<U extends User = User> {
  /** From the byte `start` to in front of the byte `end`, which is by default the file's size. */
  readonly range?: { readonly start: number; readonly end?: number } | undefined;
  /** Reads the file only if this user sees a record that refers to it. If it is named, it cannot be undefined. */
  readonly user?: U;
  /** How long to wait for a pending file. 0 by default, and at most ten minutes. */
  readonly waitMs?: number | undefined;
}

/** The bytes of a file. They can be read once, and nothing is open until then. */
export interface FileStream extends AsyncIterable<Uint8Array> {
  /** Reads all of them into memory. */
  bytes(): Promise<Uint8Array<ArrayBuffer>>;
}
