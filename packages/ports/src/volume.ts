/**
 * The interface for file storage, called a volume. A volume can be on disk, in memory, or in a browser (OPFS or
 * IndexedDB). It holds two kinds of files: append-only files, and small files that are replaced atomically. Calls for
 * the same file take effect in order, even if they are not awaited. `VolumeTraits` describes the failures that callers
 * must expect.
 */
export interface Volume {
  /** Describes the adapter, which is the implementation of Volume. An adapter contains nothing specific to Kafka. */
  readonly traits: VolumeTraits;
  /**
   * Opens a file for appending and reading. Creates an empty file if there is none. The file may also be one that
   * `replace` has written. Rejects with 'locked' if the file is open already, so only one of two concurrent calls
   * succeeds. Rejects with 'full' if `traits.openFilesMax` files are open.
   */
  open(name: string): Promise<AppendFile>;
  /**
   * Lists every file whose name starts with `prefix`, sorted by UTF-16 code units. `prefix` is a plain string prefix,
   * not a folder, and need not be a valid name. Open files are listed with the bytes of their successful appends.
   */
  list(prefix: string): Promise<readonly FileEntry[]>;
  /**
   * Removes a file. Does nothing if the file is absent. The removal is durable when the next `sync` or `replace` of any
   * file has succeeded. Rejects with 'locked' or 'invalid' if the file is open.
   */
  remove(name: string): Promise<void>;
  /**
   * Replaces the whole content of a small file atomically, or creates the file: for checkpoints, votes and snapshots.
   * Readers see the old bytes or the new bytes, never a mixture. The new content is durable when the promise resolves.
   * `bytes` must not change before that. After a failure the file has its old bytes. Rejects with 'locked' or 'invalid'
   * if the file is open, and with 'invalid' above SMALL_FILE_BYTES_MAX.
   *
   * A volume cannot rename files, because OPFS and IndexedDB cannot rename them reliably.
   *
   * `mayJournal` says that many files may be written at the same time, and that this one rarely changes. A volume may
   * then make it durable in a journal that its files share.
   */
  replace(name: string, bytes: Uint8Array, mayJournal?: boolean): Promise<void>;
  /**
   * Returns the whole content of a small file, or undefined if the file is absent. The result is a plain Uint8Array
   * that belongs to the caller. Rejects with 'invalid' above SMALL_FILE_BYTES_MAX.
   */
  readSmall(name: string): Promise<Uint8Array | undefined>;
  /**
   * Like `readSmall`, but returns only the last `length` bytes, or the whole file if it is shorter. Absent if the
   * adapter cannot do this faster than `readSmall`.
   */
  readEnd?(name: string, length: number): Promise<Uint8Array | undefined>;
  /**
   * Replaces bytes within an existing file, durably. After a crash or a failure each of them may be old or new. Rejects
   * with 'locked' or 'invalid' if the file is open, and with 'invalid' if it would grow. Absent if the adapter cannot.
   */
  readonly overwrite?: ((name: string, patches: readonly FilePatch[]) => Promise<void>) | undefined;
  /**
   * Returns the size of the disk or of the storage quota, and what is left of it. Absent if the host does not provide
   * these numbers.
   */
  space?(): Promise<VolumeSpace>;
  /** Waits for all earlier calls, closes all open files and releases the lock. May be called again. */
  close(): Promise<void>;
}

export interface FilePatch {
  readonly position: number;
  readonly bytes: Uint8Array;
}

export interface VolumeSpace {
  readonly totalBytes: number;
  readonly usableBytes: number;
}

/**
 * What a volume promises. The following can go wrong (testing/volume-contract.ts tests adapters against these rules):
 *
 * 1. The process is killed, but the machine keeps running. With the durability 'os' or 'disk', the effect of every
 *    successful append, truncate, remove and replace remains. The lock of a process that has ended does not block the
 *    next owner.
 * 2. The machine stops. With the durability 'disk', all appends and truncations remain that a successful sync covers.
 *    The content of every successful replace remains, too. Unsynced writes never damage the synced bytes before them.
 *    Unsynced changes are uncertain:
 *    - Appended bytes may be missing in any combination. The file may end anywhere. Sectors before its end may contain
 *      zeros or garbage, even if later sectors are intact.
 *    - A truncation may be undone.
 *    - A file that was never synced may be gone.
 *    - A removed file may be back, unless a sync or replace has succeeded after its removal.
 * 3. A crash interrupts a replace. The file has either all of its old bytes or all of its new bytes. Without old bytes,
 *    the file may be absent.
 * 4. The volume is full ('full'). The append that did not fit fails, and so do the appends queued behind it. The bytes
 *    of successful appends stay intact. After a truncate the file is usable again.
 * 5. The device refuses an append ('failed'). The same rules as for a full volume apply.
 * 6. The device refuses a sync ('failed'). Bytes appended since the last successful sync may be lost, although reads
 *    still return them. The file accepts no more writes until it has been removed. This applies to every handle of this
 *    volume.
 * 7. Stored bytes may change on the device (bit rot). A volume does not detect such changes, so its users store
 *    checksums.
 *
 * Writes to different files may reach the disk in any order. Only a sync orders them. Appended bytes may stay in memory
 * until the next sync.
 */
export interface VolumeTraits {
  /**
   * What synced bytes survive. 'none': nothing, they are lost when the process ends. 'os': the end of the process, but
   * not of the machine. 'disk': both.
   */
  readonly durability: 'none' | 'os' | 'disk';
  /** How many files may be open at the same time. */
  readonly openFilesMax: number;
  /** Where the files are, for messages: "/var/lib/odradek", "memory". */
  readonly location: string;
  /**
   * Set if the volume cannot hold two folders whose names differ only in the case of letters. It then refuses to write
   * to the second one ('invalid').
   */
  readonly ignoresCase?: true;
  /**
   * Set if a log may have more batches than the other files of the last clean stop know of. They are whole, few, in the
   * last segment, and of no transaction.
   */
  readonly mayGrowAfterStop?: true;
}

export interface FileEntry {
  readonly name: string;
  readonly sizeBytes: number;
}

export interface AppendFile {
  readonly name: string;
  /** Size of the file after all calls so far, including appends and truncates that have not settled yet. */
  readonly sizeBytes: number;
  /**
   * Appends the chunks in order. Takes any number of chunks of any size, also none. Concurrent calls take effect and
   * settle in the order of the calls. The caller must not change the chunks before the promise settles.
   *
   * If an append fails, the file's content behind the bytes of the last successful append is undefined. Until a
   * truncate to that size or less has succeeded, all later appends and syncs fail with the same kind of error,
   * including those that are queued already. So a caller may make calls without waiting and never gets a gap in the
   * file.
   *
   * `mayJournal` says that a sync follows at once, and that the file was durable when it was opened, or has been synced
   * since. A volume may then make the bytes durable in a journal that its files share. Until that sync has succeeded, they
   * may be lost even if only the process is killed.
   */
  append(chunks: readonly Uint8Array[], mayJournal?: boolean): Promise<void>;
  /**
   * Returns the bytes [position, position + length). If the file ends earlier, the result is shorter or empty. Runs
   * concurrently with appends: the result contains every append that had succeeded before the call, and may contain any
   * part of later appends. The result is a plain Uint8Array (its `slice` copies) that belongs to the caller. Rejects
   * with 'invalid' unless both arguments are non-negative safe integers.
   */
  read(position: number, length: number): Promise<Uint8Array>;
  /**
   * Cuts the file to `sizeBytes`, after all appends that were called before. Later appends continue at the cut. Rejects
   * with 'invalid' if the file would grow, and if `sizeBytes` is not a non-negative integer.
   */
  truncate(sizeBytes: number): Promise<void>;
  /**
   * Makes all appends and truncates that were called before this call durable, as far as `traits.durability` promises.
   * Settles after them and does not wait for later appends. Concurrent calls may share one flush of the device.
   *
   * After a failed sync every later append, truncate and sync of the file fails with 'failed', because the kernel may
   * have dropped the unwritten pages. Reads still work. Opening the file again fails, too, until the file has been
   * removed.
   */
  sync(): Promise<void>;
  /**
   * Waits for all calls made before, then closes the file. Does not make the file durable: call `sync` for that. May be
   * called again.
   */
  close(): Promise<void>;
}

export type VolumeErrorKind =
  /** No disk space or storage quota is left, or too many files are open. */
  | 'full'
  /**
   * Another owner has the volume open, or the file is open already. A volume has one owner at a time. Each adapter
   * documents which owners it can detect.
   */
  | 'locked'
  /** The device has refused an operation. The state of the file is unknown: stop using the file. */
  | 'failed'
  /**
   * The volume or the file was closed, or the host has taken the storage away. After `close` every call fails with this
   * error, except `close` itself.
   */
  | 'closed'
  /** The contract does not allow this name or argument. */
  | 'invalid';

/** A call of a volume that fails rejects with this error. `message` contains what to do. */
export class VolumeError extends Error {
  override readonly name = 'VolumeError';
  readonly kind: VolumeErrorKind;
  /** Name of the file, if the failure concerns a single one. */
  readonly file: string | undefined;
  constructor(
    kind: VolumeErrorKind,
    message: string,
    options: { file?: string; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.kind = kind;
    this.file = options.file;
  }
}

/**
 * Limits that every supported file system accepts: 255 characters for a segment, and well below macOS's 1,024 for a
 * path.
 */
export const FILE_NAME_SEGMENT_LENGTH_MAX = 255;
export const FILE_NAME_LENGTH_MAX = 768;

/**
 * The largest file that `replace` accepts and `readSmall` returns. A snapshot of the metadata fits.
 */
export const SMALL_FILE_BYTES_MAX = 256 * 1024 * 1024;

/** Made at its first use, because a page's bundler would keep a constant. */
let fileNamePattern: RegExp | undefined;

function newFileNamePattern(): RegExp {
  // The lookahead excludes the segments `.` and `..`.
  const segment = `(?!\\.\\.?(?:/|$))[A-Za-z0-9._-]{1,${FILE_NAME_SEGMENT_LENGTH_MAX}}`;
  return new RegExp(`^${segment}(?:/${segment})*$`);
}

/**
 * Whether a name is valid. All adapters use this function. Calls with an invalid name reject with 'invalid'.
 *
 * A name consists of segments of `[A-Za-z0-9._-]`, joined by `/`. No segment is `.` or `..`. Folders exist only as
 * parts of names. So when the last file in `a/` is removed, a new file may have the name `a`.
 */
export function isFileName(name: string): boolean {
  return (
    name.length <= FILE_NAME_LENGTH_MAX && (fileNamePattern ??= newFileNamePattern()).test(name)
  );
}

/** Throws VolumeError 'invalid' if `name` is not a valid name. */
export function assertFileName(name: string): void {
  if (isFileName(name)) return;
  throw new VolumeError(
    'invalid',
    `${JSON.stringify(name.slice(0, 100))} is not a valid file name: use segments of [A-Za-z0-9._-] joined by '/', none of them ` +
      `'.' or '..', with at most ${FILE_NAME_SEGMENT_LENGTH_MAX} characters each and ${FILE_NAME_LENGTH_MAX} in total`,
  );
}
