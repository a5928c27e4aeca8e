/**
 * Implements `Volume`, the interface through which a broker accesses its files, on top of a folder in the file system.
 * A file's name is its path relative to this folder.
 *
 * Some files in the folder cannot be listed or opened through the volume: the lock file that marks the folder as in
 * use, the journal's marker, temporary files ('~…'), and any other file whose name `isFileName` rejects.
 */
import { join, resolve as resolvePath } from 'node:path';
import {
  SMALL_FILE_BYTES_MAX,
  VolumeError,
  assertFileName,
  type BufferPool,
  type FileEntry,
  type FilePatch,
  type Volume,
  type VolumeSpace,
  type VolumeTraits,
} from '@odradek/ports';
import type { JournalOptions } from '../journal/journal.ts';
import { JournaledVolume } from '../journal/journaled-volume.ts';
import { TaskQueues } from '../task-queues.ts';
import {
  alreadyOpenError,
  closedError,
  syncFailedError,
  tooLargeError,
  tooManyFilesError,
} from '../volume-errors.ts';
import { createFolderDurably } from './create-folder.ts';
import { volumeError } from './errors.ts';
import { Folders } from './folders.ts';
import { isErrorOf, type Io } from './io.ts';
import { NodeJournalFiles } from './journal-files.ts';
import { JOURNAL_MARKER } from './journal-marker.ts';
import { listFiles } from './list-files.ts';
import { acquireLock, type FolderLock } from './lock-file.ts';
import { NodeFile, type FileHost } from './node-file.ts';
import { openOrCreate } from './open-file.ts';
import { overwrite } from './overwrite.ts';
import { hasTracesOfJournal, replayFolder } from './replay-folder.ts';
import { Semaphore } from './semaphore.ts';
import { endOfTinyFile } from './shortcuts.ts';
import { SmallFiles, removeDrafts } from './small-files.ts';
import { Spellings } from './spellings.ts';
import { UNFINISHED_RESTORE, isOfSnapshot } from './snapshot/names.ts';
import { SnapshotKeeper, removeSnapshots } from './snapshot/snapshot-keeper.ts';

/**
 * How many small files and folders are open at once. Each is opened synchronously, so thousands at once would block the
 * event loop.
 */
const BRIEF_FILES_MAX = 64;

export interface OpenFolderOptions {
  readonly io: Io;
  readonly directory: string;
  readonly lockFile: string;
  readonly openFilesMax: number;
  readonly buffers: BufferPool | undefined;
  readonly snapshotWarning?: string | undefined;
  /** `io` is for the journal's files, and must make no synchronous calls of its own accord. */
  readonly journal?: { readonly io: Io; readonly options: JournalOptions } | undefined;
}

/** Takes the lock of the folder, removes the temporary files of a previous owner, and replays its journal. */
export async function openFolder({
  io,
  directory,
  lockFile,
  openFilesMax,
  buffers,
  snapshotWarning,
  journal,
}: OpenFolderOptions): Promise<Volume> {
  assertFileName(lockFile);
  const location = resolvePath(directory);
  let lock: FolderLock | undefined;
  let spellings: Spellings;
  try {
    await createFolderDurably(io, location);
    lock = await acquireLock(io, location, lockFile);
    const names = (await io.readdir(location)).map(({ name }) => name);
    if (names.includes(UNFINISHED_RESTORE))
      throw new VolumeError(
        'failed',
        `a restore into ${location} has not finished: run odradek restore again`,
      );
    await removeDrafts(io, location, names);
    await removeSnapshots(location, names.filter(isOfSnapshot));
    if (hasTracesOfJournal(names)) await replayFolder(io, location, lock);
    spellings = await Spellings.of(io, location, lockFile);
  } catch (error) {
    await lock?.release();
    throw volumeError(error, `open of ${location}`);
  }
  const files = journal && new NodeJournalFiles(journal.io, location, () => lock.confirm());
  const snapshots = new SnapshotKeeper(location, lockFile, snapshotWarning);
  const volume = new NodeVolume(
    io,
    {
      durability: 'disk',
      openFilesMax,
      location,
      ...(spellings.ignoresCase && { ignoresCase: true }),
    },
    lockFile,
    lock,
    spellings,
    buffers,
    snapshots,
    files,
  );
  if (journal === undefined || files === undefined) return volume;
  const disk = {
    files,
    flush: (name: string) => volume.flush(name),
    readPart: (name: string, position: number, length: number) =>
      volume.readPart(name, position, length),
    replaceWithoutFlush: (name: string, bytes: Uint8Array) => volume.write(name, bytes, false),
  };
  const journaled = new JournaledVolume(volume, disk, journal.options);
  snapshots.whileComplete = (take) => journaled.withoutLag(take);
  return journaled;
}

class NodeVolume implements Volume {
  readonly traits: VolumeTraits;
  readonly #io: Io;
  readonly #lockFile: string;
  readonly #lock: FolderLock;
  readonly #spellings: Spellings;
  readonly #snapshots: SnapshotKeeper;
  readonly #journalFiles: NodeJournalFiles | undefined;
  readonly #folders: Folders;
  readonly #smallFiles: SmallFiles;
  readonly #tasks = new TaskQueues();
  /** Open files by name. Undefined while a file is being opened. */
  readonly #files = new Map<string, NodeFile | undefined>();
  /** The errors of files that accept no more writes after a failed sync. */
  readonly #syncFailures = new Map<string, VolumeError>();
  readonly #host: FileHost;
  #closing: Promise<void> | undefined;

  constructor(
    io: Io,
    traits: VolumeTraits,
    lockFile: string,
    lock: FolderLock,
    spellings: Spellings,
    buffers: BufferPool | undefined,
    snapshots: SnapshotKeeper,
    journalFiles: NodeJournalFiles | undefined,
  ) {
    const { location, openFilesMax } = traits;
    this.#io = io;
    this.traits = traits;
    this.#lockFile = lockFile;
    this.#lock = lock;
    this.#spellings = spellings;
    this.#snapshots = snapshots;
    this.#journalFiles = journalFiles;
    lock.onRenewed(() => void snapshots.look());
    const briefFiles = new Semaphore(Math.min(BRIEF_FILES_MAX, Math.floor(openFilesMax / 4)));
    this.#folders = new Folders(io, location, briefFiles);
    this.#smallFiles = new SmallFiles(io, location, this.#folders, briefFiles);
    this.#host = {
      io,
      confirmOwner: () => lock.confirm(),
      truncating: (name, truncate, done) => snapshots.truncating(name, truncate, done),
      buffers,
      location,
      syncEntries: (name) => this.#folders.sync(name),
      areEntriesSynced: (name) => this.#folders.isSynced(name),
      syncFailed: (name, cause) => this.#syncFailures.set(name, cause),
      closed: (file) => this.#files.delete(file.name),
    };
  }

  async open(name: string): Promise<NodeFile> {
    this.#assertNotInUse(name);
    const { openFilesMax } = this.traits;
    if (this.#files.size >= openFilesMax) throw tooManyFilesError(name, openFilesMax);
    this.#files.set(name, undefined);
    return this.#tasks.run(name, async () => {
      try {
        await this.#lock.confirm();
        await this.#spellings.claim(name);
        const failure = this.#syncFailures.get(name);
        if (failure !== undefined) throw syncFailedError(name, failure);
        const { location } = this.traits;
        const { fd, sizeBytes } = await openOrCreate(this.#io, this.#folders, location, name);
        const file = new NodeFile(this.#host, name, fd, sizeBytes);
        this.#files.set(name, file);
        return file;
      } catch (error) {
        this.#files.delete(name);
        throw volumeError(error, `open of ${this.#path(name)}`, name);
      }
    });
  }

  async list(prefix: string): Promise<readonly FileEntry[]> {
    this.#assertOpen();
    const { location } = this.traits;
    if (this.#spellings.hasOthers(prefix) && (await this.#isForeign(prefix))) return [];
    const isIncluded = (name: string): boolean =>
      name !== this.#lockFile && name !== JOURNAL_MARKER;
    return this.#tasks.track(
      listFiles(this.#io, location, prefix, isIncluded).catch((error: unknown) => {
        throw volumeError(error, `list of ${location}`);
      }),
    );
  }

  async space(): Promise<VolumeSpace> {
    const { location } = this.traits;
    try {
      const { bsize, blocks, bavail } = await this.#io.statfs(location);
      return { totalBytes: bsize * blocks, usableBytes: bsize * bavail };
    } catch (error) {
      throw volumeError(error, `space of ${location}`);
    }
  }

  async remove(name: string): Promise<void> {
    this.#assertNotInUse(name);
    return this.#tasks.run(name, async () => {
      await this.#lock.confirm();
      if (this.#spellings.hasOthers(name) && (await this.#isForeign(name))) return;
      try {
        await this.#io.unlink(this.#path(name));
      } catch (error) {
        if (isErrorOf(error, 'ENOENT', 'ENOTDIR')) return;
        throw volumeError(error, `remove of ${this.#path(name)}`, name);
      }
      this.#syncFailures.delete(name);
      this.#folders.entryRemoved(name);
      if (await this.#folders.removeEmptyAbove(name)) this.#spellings.release(name);
    });
  }

  replace(name: string, bytes: Uint8Array): Promise<void> {
    return this.write(name, bytes, true);
  }

  async write(name: string, bytes: Uint8Array, isFlushed: boolean): Promise<void> {
    this.#assertNotInUse(name);
    if (bytes.length > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, bytes.length);
    const content = bytes.slice();
    return this.#tasks.run(name, async () => {
      await this.#lock.confirm();
      try {
        await this.#spellings.claim(name);
        await this.#smallFiles.replace(name, content, isFlushed);
      } catch (error) {
        throw volumeError(error, `replace of ${this.#path(name)}`, name);
      }
      this.#syncFailures.delete(name);
    });
  }

  async overwrite(name: string, patches: readonly FilePatch[]): Promise<void> {
    this.#assertNotInUse(name);
    return this.#tasks.run(name, async () => {
      await this.#lock.confirm();
      const path = this.#path(name);
      // Like a truncation, it changes bytes to which a snapshot may have a link.
      const error = await new Promise<Error | null>((resolve) =>
        this.#snapshots.truncating(
          name,
          (done) => void overwrite(this.#io, path, patches).then(() => done(null), done),
          resolve,
        ),
      );
      if (error !== null) throw volumeError(error, `overwrite of ${path}`, name);
    });
  }

  /** See `JournalDisk`. */
  async flush(name: string): Promise<void> {
    const failure = this.#syncFailures.get(name);
    if (failure !== undefined) throw failure;
    await (this.#files.get(name)?.syncWritten() ?? this.#smallFiles.flush(name));
  }

  readPart(name: string, position: number, length: number): Promise<Uint8Array> {
    return this.#smallFiles.readPart(name, position, length).catch((error: unknown) => {
      if (isErrorOf(error, 'ENOENT', 'ENOTDIR')) return new Uint8Array(0);
      throw volumeError(error, `read of ${this.#path(name)}`, name);
    });
  }

  readSmall(name: string): Promise<Uint8Array | undefined> {
    return this.readEnd(name, Infinity);
  }

  async readEnd(name: string, length: number): Promise<Uint8Array | undefined> {
    this.#assertOpen();
    this.#assertValidName(name);
    const tiny =
      this.#tasks.isBusy(name) || this.#spellings.hasOthers(name)
        ? undefined
        : this.#io.attempt((fs) => endOfTinyFile(fs, `${this.traits.location}/${name}`, length));
    if (tiny === undefined) return this.#tasks.run(name, () => this.#readEnd(name, length));
    await this.#io.nextTurn();
    return tiny;
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeAll();
    return this.#closing;
  }

  async #readEnd(name: string, length: number): Promise<Uint8Array | undefined> {
    if (this.#spellings.hasOthers(name) && (await this.#isForeign(name))) return undefined;
    try {
      return await this.#smallFiles.read(name, length);
    } catch (error) {
      if (isErrorOf(error, 'ENOENT', 'ENOTDIR', 'EISDIR')) return undefined;
      throw volumeError(error, `read of ${this.#path(name)}`, name);
    }
  }

  /** Whether the folder of this name holds the files of a name that is spelled differently. */
  async #isForeign(name: string): Promise<boolean> {
    try {
      return (await this.#spellings.ownerOf(name)) !== undefined;
    } catch (error) {
      throw volumeError(error, `check of ${this.#path(name)}`, name);
    }
  }

  async #closeAll(): Promise<void> {
    await this.#tasks.idle();
    const closed = await Promise.allSettled(
      Array.from(this.#files.values(), (file) => file?.close()),
    );
    // A journal that could not be drained stays for the next owner.
    await this.#journalFiles?.close().catch(() => {});
    await this.#snapshots.close();
    await this.#lock.release();
    for (const outcome of closed) if (outcome.status === 'rejected') throw outcome.reason;
  }

  #path(name: string): string {
    return join(this.traits.location, name);
  }

  #assertOpen(): void {
    if (this.#closing !== undefined) throw closedError(this.traits.location);
  }

  #assertValidName(name: string): void {
    assertFileName(name);
    if (name !== this.#lockFile && name !== JOURNAL_MARKER) return;
    const what = name === JOURNAL_MARKER ? "the journal's marker" : 'the lock file';
    throw new VolumeError('invalid', `${name} is ${what}: use another name`, { file: name });
  }

  #assertNotInUse(name: string): void {
    this.#assertOpen();
    this.#assertValidName(name);
    if (this.#files.has(name)) throw alreadyOpenError(name);
  }
}
