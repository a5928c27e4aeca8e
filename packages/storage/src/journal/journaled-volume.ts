/** A volume that passes all calls to another one, and uses a journal for the writes that allow it. */
import { assertFileName } from '@odradek/ports';
import type { AppendFile, FileEntry, Volume, VolumeSpace, VolumeTraits } from '@odradek/ports';
import { TaskQueues } from '../task-queues.ts';
import { alreadyOpenError, closedError } from '../volume-errors.ts';
import { Changes } from './changes.ts';
import type { BlockVolume, JournalDisk } from './journal-disk.ts';
import { Journal, type JournalOptions } from './journal.ts';
import { JournaledFile, type FileHost } from './journaled-file.ts';
import { SpareBlocks } from './lagging-end.ts';

export class JournaledVolume implements Volume {
  readonly traits: VolumeTraits;
  readonly readEnd?: (name: string, length: number) => Promise<Uint8Array | undefined>;
  readonly space?: () => Promise<VolumeSpace>;
  readonly overwrite: Volume['overwrite'];
  readonly #volume: BlockVolume;
  readonly #disk: JournalDisk;
  readonly #journal: Journal;
  /**
   * The journal is not used while a removal is not durable. A sync has to make it durable, and a replay must not write
   * into a file that a crash has brought back.
   */
  readonly #removals = new Changes();
  readonly #host: FileHost;
  readonly #tasks = new TaskQueues();
  /** Open files by name. Undefined while a file is being opened. */
  readonly #files = new Map<string, JournaledFile | undefined>();
  /** No file lags while this is above 0. */
  #lagBans = 0;
  #closing: Promise<void> | undefined;

  /** An earlier journal must have been replayed. */
  constructor(volume: BlockVolume, disk: JournalDisk, options: JournalOptions) {
    this.traits = volume.traits;
    this.#volume = volume;
    this.#disk = disk;
    this.#journal = new Journal(
      {
        files: disk.files,
        flush: (name) => this.#afterLag(name, () => disk.flush(name)),
        readPart: (name, position, length) => disk.readPart(name, position, length),
      },
      options,
    );
    this.#host = {
      journal: this.#journal,
      removals: this.#removals,
      spareBlocks: new SpareBlocks(),
      blockBytes: () => (this.#lagBans === 0 ? disk.files.allocationBytes : 0),
      closed: (name) => this.#files.delete(name),
    };
    // An earlier owner may have been killed after a removal.
    this.#removals.add();
    const { readEnd, space, overwrite } = volume;
    if (overwrite !== undefined)
      this.overwrite = async (name, patches) => {
        this.#assertNotInUse(name);
        return this.#tasks.run(name, async () => {
          if (this.#journal.entriesOf(name) !== undefined) await this.#journal.drain();
          await overwrite.call(volume, name, patches);
        });
      };
    if (space !== undefined) this.space = () => space.call(volume);
    if (readEnd !== undefined)
      this.readEnd = (name, length) => this.#read(name, () => readEnd.call(volume, name, length));
  }

  async open(name: string): Promise<AppendFile> {
    this.#assertNotInUse(name);
    this.#files.set(name, undefined);
    return this.#tasks.run(name, async () => {
      try {
        if (this.#journal.entriesOf(name) === 'replaced') await this.#journal.drain();
        const file = new JournaledFile(await this.#volume.open(name), this.#host);
        this.#files.set(name, file);
        return file;
      } catch (error) {
        this.#files.delete(name);
        throw error;
      }
    });
  }

  async list(prefix: string): Promise<readonly FileEntry[]> {
    this.#assertOpen();
    return (await this.#volume.list(prefix)).map((entry) => {
      const sizeBytes = this.#files.get(entry.name)?.end.reachedBytes ?? 0;
      return sizeBytes > entry.sizeBytes ? { ...entry, sizeBytes } : entry;
    });
  }

  async remove(name: string): Promise<void> {
    this.#assertNotInUse(name);
    return this.#tasks.run(name, async () => {
      if (this.#journal.entriesOf(name) !== undefined) await this.#journal.drain();
      await this.#volume.remove(name).finally(() => this.#removals.add());
    });
  }

  async replace(name: string, bytes: Uint8Array, mayJournal = false): Promise<void> {
    this.#assertNotInUse(name);
    // The other volume copies the bytes when it is called.
    const isCalledAtOnce =
      !mayJournal && !this.#tasks.isBusy(name) && this.#journal.entriesOf(name) === undefined;
    const content = isCalledAtOnce ? bytes : new Uint8Array(bytes);
    return this.#tasks.run(name, async () => {
      if (this.#journal.entriesOf(name) !== undefined) await this.#journal.drain();
      // A disk that ignores case may still refuse the name, and a replay would then overwrite another file.
      if (mayJournal && !this.#removals.areUnsynced && this.traits.ignoresCase !== true)
        return this.#replaceWithJournal(name, content);
      return this.#replaceAndFlush(name, content);
    });
  }

  readSmall(name: string): Promise<Uint8Array | undefined> {
    return this.#read(name, () => this.#volume.readSmall(name));
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#closeAll());
  }

  /** Whether the journal has bytes that this file lacks. */
  isLagging(name: string): boolean {
    return this.#files.get(name)?.end.isWritten === false;
  }

  /** Runs `work` while the files have the bytes of all successful appends, for a reader that does not use the volume. */
  async withoutLag<T>(work: () => Promise<T>): Promise<T> {
    this.#lagBans += 1;
    try {
      await Promise.all(Array.from(this.#files.values(), (file) => file?.end.write()));
      return await work();
    } finally {
      this.#lagBans -= 1;
    }
  }

  #afterLag<T>(name: string, call: () => Promise<T>): Promise<T> {
    return this.#files.get(name)?.end.write()?.then(call) ?? call();
  }

  /** The entry comes first, because only a replay can repair a file that a crash has left half written. */
  async #replaceWithJournal(name: string, bytes: Uint8Array): Promise<void> {
    let written!: (isWritten: boolean) => void;
    const commit = this.#journal.replacing(name, bytes, new Promise((done) => (written = done)));
    if (commit === undefined) return this.#replaceAndFlush(name, bytes);
    const replacing = commit
      .durable()
      .then((isDurable) =>
        isDurable
          ? this.#disk.replaceWithoutFlush(name, bytes)
          : this.#replaceAndFlush(name, bytes),
      );
    try {
      await replacing;
      written(true);
    } catch (error) {
      written(false);
      // The file must keep its old bytes, so the entry has to go.
      await this.#journal.drain();
      throw error;
    }
  }

  async #replaceAndFlush(name: string, bytes: Uint8Array): Promise<void> {
    const removed = this.#removals.count;
    await this.#volume.replace(name, bytes);
    this.#removals.synced(removed);
  }

  #read<T>(name: string, read: () => Promise<T>): Promise<T> {
    if (this.#closing !== undefined) return Promise.reject(closedError(this.traits.location));
    return this.#tasks.isBusy(name) || this.isLagging(name)
      ? this.#tasks.run(name, () => this.#afterLag(name, read))
      : read();
  }

  async #closeAll(): Promise<void> {
    await this.#tasks.idle();
    const outcomes = [
      ...(await Promise.allSettled(Array.from(this.#files.values(), (file) => file?.close()))),
      ...(await Promise.allSettled([this.#journal.close()])),
    ];
    await this.#volume.close();
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  #assertOpen(): void {
    if (this.#closing !== undefined) throw closedError(this.traits.location);
  }

  #assertNotInUse(name: string): void {
    this.#assertOpen();
    assertFileName(name);
    if (this.#files.has(name)) throw alreadyOpenError(name);
  }
}
