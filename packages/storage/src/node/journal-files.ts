/** The files of the journal (../journal/journal.ts) in a volume's folder. */
import { constants, type writevSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { JournalFiles } from '../journal/journal-disk.ts';
import { createFolderDurably, syncFolder } from './create-folder.ts';
import { volumeError } from './errors.ts';
import { IdleWrites } from './idle-writes.ts';
import { isErrorOf, isTransient, writeFully, type Io, type SystemError } from './io.ts';
import { MARKER, removeMarker, writeMarker } from './journal-marker.ts';
import { FILE_MODE, JOURNAL_FOLDER } from './small-files.ts';

const WASM_PAGE_BYTES = 64 * 1024;
/** A write that makes a file grow costs twice as much. So it adds these zeros, which the next writes replace. */
const AHEAD_BYTES = 256 * 1024;

/** The types of `statfs` for ext4, XFS and tmpfs. Btrfs, ZFS and APFS need new space for each write. */
const OVERWRITING_FILE_SYSTEMS = [0xef53, 0x5846_5342, 0x0102_1994];

const WRITTEN = Promise.resolve();

interface OpenFile {
  readonly fd: number;
  /** A write goes past the page cache, and is durable when it returns. That saves a call and the kernel's copy. */
  readonly isDirect: boolean;
  sizeBytes: number;
}

export class NodeJournalFiles implements JournalFiles {
  readonly location: string;
  readonly marker = MARKER;
  readonly pageBytes = 4096;
  allocationBytes = 0;
  readonly checksum = (bytes: Uint8Array, seed: number): number => crc32(bytes, seed);
  readonly #io: Io;
  /** Undefined if the file system has no synchronous calls. */
  readonly #writevSync: typeof writevSync | undefined;
  readonly #root: string;
  readonly #confirmOwner: () => Promise<void> | undefined;
  readonly #open = new Map<string, OpenFile>();
  /** The files that the marker lists. */
  #marked: readonly string[] = [];
  /** Elsewhere O_DSYNC is missing, or does not empty the disk's cache. */
  #mayBeDirect = process.platform === 'linux';
  readonly #idleWrites = new IdleWrites();
  #zeros: Uint8Array | undefined;

  /** `io` must not choose synchronous calls by their size, because a write waits for the disk. */
  constructor(io: Io, root: string, confirmOwner: () => Promise<void> | undefined) {
    this.#io = io;
    this.#writevSync = (io.fs as { writevSync?: typeof writevSync }).writevSync;
    this.#root = root;
    this.#confirmOwner = confirmOwner;
    this.location = join(root, JOURNAL_FOLDER);
  }

  /** O_DIRECT needs memory that begins at a page. In Node only that of WebAssembly does. */
  allocate(sizeBytes: number): Uint8Array {
    try {
      const { Memory } = (globalThis as unknown as { WebAssembly: WasmMemories }).WebAssembly;
      const pages = Math.ceil(sizeBytes / WASM_PAGE_BYTES);
      return new Uint8Array(new Memory({ initial: pages, maximum: pages }).buffer, 0, sizeBytes);
    } catch {
      // Node runs with --jitless, or with a limit on its address space.
      this.#mayBeDirect = false;
      return new Uint8Array(sizeBytes);
    }
  }

  async list(): Promise<readonly string[]> {
    try {
      return (await this.#io.readdir(this.location)).map(({ name }) => name);
    } catch (error) {
      if (isErrorOf(error, 'ENOENT')) return [];
      throw volumeError(error, `list of ${this.location}`);
    }
  }

  async read(file: string): Promise<Uint8Array> {
    const path = join(this.location, file);
    try {
      const fd = await this.#io.open(path, 'r+');
      try {
        // A killed process may have left an entry in the page cache. It must not be lost when its replay has begun.
        await this.#io.fdatasync(fd);
        const bytes = new Uint8Array(Number((await this.#io.fstat(fd)).size));
        return bytes.subarray(0, await this.#io.read(fd, bytes, 0));
      } finally {
        await this.#io.close(fd);
      }
    } catch (error) {
      throw volumeError(error, `read of ${path}`);
    }
  }

  write(file: string, position: number, bytes: Uint8Array): Promise<void> {
    const open = this.#open.get(file);
    const isInFile = open !== undefined && position + bytes.length <= open.sizeBytes;
    if (!isInFile || !open.isDirect || this.#confirmOwner() !== undefined)
      return this.#writeCarefully(file, position, bytes);
    if (this.#idleWrites.begin() && this.#writevSync !== undefined) {
      try {
        if (this.#writevSync(open.fd, [bytes], position) === bytes.length) {
          this.#idleWrites.end();
          return WRITTEN;
        }
      } catch (error) {
        if (!isTransient(error as SystemError)) {
          this.#idleWrites.end();
          return Promise.reject(this.#writeError(error, file));
        }
      }
    }
    // This also repeats a blocking write that was short or interrupted.
    return this.#writeInPool(file, open.fd, position, bytes);
  }

  async removeAll(first: string | undefined): Promise<void> {
    await this.#confirmOwner();
    try {
      await this.close();
      await removeMarker(this.#io, this.#root);
      this.#marked = [];
      const files = await this.list();
      for (const file of files.toSorted((a, b) => Number(b === first) - Number(a === first))) {
        await this.#io.unlink(join(this.location, file));
        await syncFolder(this.#io, this.location);
      }
      await this.#io.rmdir(this.location).catch((error: unknown) => {
        if (!isErrorOf(error, 'ENOENT')) throw error;
      });
      await syncFolder(this.#io, this.#root);
    } catch (error) {
      throw volumeError(error, `remove of ${this.location}`);
    }
  }

  async close(): Promise<void> {
    for (const file of this.#open.keys()) await this.#close(file);
  }

  #writeInPool(file: string, fd: number, position: number, bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) =>
      writeFully(this.#io.fs, fd, [bytes], position, (error) => {
        this.#idleWrites.end();
        if (error === null) resolve();
        else reject(this.#writeError(error, file));
      }),
    );
  }

  async #writeCarefully(file: string, position: number, bytes: Uint8Array): Promise<void> {
    await this.#confirmOwner();
    try {
      const zeros = (this.#zeros ??= this.allocate(AHEAD_BYTES));
      const open = this.#open.get(file) ?? (await this.#create(file));
      const end = position + bytes.length;
      const grows = end > open.sizeBytes;
      await this.#io.write(open.fd, grows ? [bytes, zeros] : [bytes], position);
      if (!open.isDirect) await this.#io.fdatasync(open.fd);
      if (!this.#marked.includes(file)) await this.#mark(file);
      if (grows) open.sizeBytes = end + zeros.length;
    } catch (error) {
      // Some file systems refuse O_DIRECT when the file is opened, and others at the first write.
      if (!this.#mayBeDirect || !isErrorOf(error, 'EINVAL')) throw this.#writeError(error, file);
      this.#mayBeDirect = false;
      await this.#close(file);
      return this.#writeCarefully(file, position, bytes);
    }
  }

  async #mark(file: string): Promise<void> {
    const marked = [...this.#marked, file];
    await writeMarker(this.#io, this.#root, marked);
    this.#marked = marked;
  }

  async #create(file: string): Promise<OpenFile> {
    const { O_WRONLY, O_CREAT, O_DIRECT, O_DSYNC } = constants;
    const isDirect = this.#mayBeDirect;
    await createFolderDurably(this.#io, this.location);
    const flags = O_WRONLY | O_CREAT | (isDirect ? O_DIRECT | O_DSYNC : 0);
    const fd = await this.#io.open(join(this.location, file), flags, FILE_MODE);
    const open = { fd, isDirect, sizeBytes: 0 };
    this.#open.set(file, open);
    await syncFolder(this.#io, this.location);
    this.allocationBytes = await this.#findAllocationBytes();
    return open;
  }

  async #findAllocationBytes(): Promise<number> {
    const found = await this.#io.statfs(this.#root).catch(() => undefined);
    const overwrites =
      process.platform === 'linux' && OVERWRITING_FILE_SYSTEMS.includes(found?.type ?? 0);
    return overwrites ? Math.min(found!.bsize, this.pageBytes) : 0;
  }

  async #close(file: string): Promise<void> {
    const open = this.#open.get(file);
    this.#open.delete(file);
    if (open !== undefined) await this.#io.close(open.fd);
  }

  #writeError(error: unknown, file: string): Error {
    return volumeError(error, `write to ${join(this.location, file)}`);
  }
}

interface WasmMemories {
  readonly Memory: new (size: { initial: number; maximum: number }) => { buffer: ArrayBuffer };
}
