/** The two halves of files on a server. The log says who refers to a file, and a `BlobStore` has its bytes. */
import type { ByteRange } from '@odradek/ports';
import type { User } from '../../app/rules.ts';
import type { FileRef } from '../../files/reference.ts';
import type { FromServer } from '../../wire/messages.ts';
import type { Refused } from '../log/writes/write.ts';

/** Answers from the store of rooms, on whichever server has the room. Each call rejects if it cannot tell. */
export interface FileReferences {
  /** A reference to this file that the user may see now. It asks the read rule and the views. */
  visibleTo(user: User, room: string, key: string): Promise<FileRef | undefined>;
  /** A reference in any present record of the room. It has seen all writes that were acknowledged before the call. */
  find(room: string, key: string): Promise<FileRef | undefined>;
  /** When a record has first referred to the file, as far as the index remembers. It does not wait for recent writes. */
  firstUseMs(room: string, key: string): Promise<number | undefined>;
  /**
   * Asks the limits, the rule `attach` and the quotas before a user's bytes are taken. `file` is a result of `find`, which server
   * code or a database may have written without these checks.
   */
  whyNoUpload(user: User, room: string, file: FileRef): Promise<Refused | undefined>;
}

/** Whether other copies of the app have used the same `BlobStore`, and if so, whether this one was there before them. */
export type StoreClaim = 'only' | 'first' | 'later';

export interface ClaimHolder {
  /** To be called before bytes are removed. After a crash it may wait for a little more than a minute. */
  check(): Promise<StoreClaim>;
  /** For a server that stops. It spares the next one that wait, and never rejects. */
  release(): Promise<void>;
}

/** Removes the files to which nothing has referred for `limits.unusedFileMs`. */
export interface FileCollector {
  /** When a host that sleeps has to run again. It is in the past during a sweep. */
  readonly nextSweepMs: number;
  /** Runs until the server closes, and then rejects. The server must be serving. */
  run(): Promise<never>;
}

/** A connected page that has copies of files. */
export interface CopyHolder {
  readonly output: { send(message: FromServer): void };
}

/** Prompts pages to review their copies after an erasure. */
export interface ErasureNotices {
  /** Whoever knows a room's tag can learn when files are erased there. With `id`, the tag tells only of that file. All servers of the app give the same. */
  tagOf(room: string, id?: string): string;
  subscribe(page: CopyHolder, tags: readonly string[]): void;
  tagsOf(page: CopyHolder): string[] | undefined;
  unsubscribe(page: CopyHolder): void;
  /** Resolves when a crash of this server can no longer keep the notice from the others. */
  announce(files: readonly { readonly room: string; readonly id: string }[]): Promise<void>;
}

export interface Files {
  readonly notices: ErasureNotices;
  readonly collector: FileCollector;
  readonly claim: ClaimHolder;
  readonly references: FileReferences;
  readonly contents: FileContents;
}

export type StoredState =
  | { readonly status: 'ready' | 'gone' }
  /** `offset` bytes are stored. */
  | { readonly status: 'pending'; readonly offset: number };

/** A file of which the `BlobStore` has anything. */
export interface StoredFile {
  readonly room: string;
  readonly id: string;
  readonly status: StoredState['status'];
  /** When its last bytes have arrived. */
  readonly modifiedMs: number;
  /** When it was marked as unused. */
  readonly unusedMs: number | undefined;
  /** It is gone, but a crash has left some of its bytes. Another `erase` removes them. */
  readonly hasRemains?: boolean;
  /** Its removal has begun, and can still be undone. */
  readonly isRetired?: boolean;
}

/** A removal that has made a file pending, but has deleted none of its bytes. */
export interface Retirement {
  /** Whether the file was ready until now. Otherwise this is the second step, and the mark 'unused' has been taken away. */
  readonly canWait: boolean;
  undo(): Promise<void>;
  /** Deletes the objects that the file had at its retirement. */
  finish(): Promise<void>;
}

/** The files of one app in a `BlobStore`. It knows no rights. Several servers can use it at once. */
export interface FileContents {
  stateOf(room: string, file: FileRef): Promise<StoredState>;
  /** Cheaper than `stateOf`. */
  statusOf(room: string, file: FileRef): Promise<StoredState['status']>;
  isGone(room: string, id: string): Promise<boolean>;
  /**
   * Adds bytes at `offset`, and keeps those that have arrived if `body` fails. With the last byte it verifies the hash.
   * It does not read `body` if the file is ready or gone.
   *
   * @throws FileError 'Conflict', 'TooLarge' or 'Mismatch'
   */
  append(
    room: string,
    file: FileRef,
    offset: number,
    body: AsyncIterable<Uint8Array>,
  ): Promise<StoredState>;
  /** Tells of each file that `append` completes on this server. Returns a function that removes the listener. */
  onArrival(listener: (room: string, key: string) => void): () => void;
  /** Stores a file whose size and hash are not known yet. Its id must be new. */
  write(
    room: string,
    file: Pick<FileRef, 'id' | 'name' | 'type'>,
    body: AsyncIterable<Uint8Array>,
  ): Promise<FileRef>;
  /** Undefined unless the file is ready. The loop throws if bytes are missing or damaged. 'lengths' is for a reader that checks the hash itself. */
  read(
    room: string,
    file: FileRef,
    range?: ByteRange,
    check?: 'hashes' | 'lengths',
  ): Promise<AsyncIterable<Uint8Array> | undefined>;
  /** Those of one room, or of all. */
  list(room?: string): AsyncIterable<StoredFile>;
  find(room: string, id: string): Promise<StoredFile | undefined>;
  /** Undefined takes the mark away. */
  markUnused(room: string, id: string, sinceMs: number | undefined): Promise<void>;
  /** Removes the bytes, also those of an upload that is under way, and leaves a mark by which the file is 'gone'. */
  erase(room: string, id: string): Promise<void>;
  /** It can be repeated, as after a crash. */
  retire(room: string, id: string): Promise<Retirement>;
  /** Makes a retired file ready again, if its bytes are still there. */
  reinstate(room: string, id: string): Promise<void>;
  /** Like `reinstate`, but also for a file whose retired manifest a full store could not take. */
  recover(room: string, file: FileRef): Promise<void>;
  /** Makes a file that is 'gone' pending, so that it can be stored again. */
  forgetErasure(room: string, id: string): Promise<void>;
}
