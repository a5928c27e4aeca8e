/**
 * The journal of a simulated disk (`MemoryDisk`). Its operations count as syncs of the disk, so they take as long, and
 * fail in the same way. A crash during a write leaves each sector with its old bytes, its new bytes or some garbage.
 */
import type { Crc32c, Random, Volume } from '@odradek/ports';
import type { MemoryDisk, MemoryVolume } from '../memory/memory-disk.ts';
import { MemoryFileState, SECTOR_BYTES } from '../memory/memory-file-state.ts';
import { MemoryMount } from '../memory/memory-mount.ts';
import { syncFailedError } from '../volume-errors.ts';
import { WHOLE, blocksIn, entriesIn, saltOf } from './format.ts';
import type { JournalDisk, JournalFiles, Piece, ReplayDisk } from './journal-disk.ts';
import type { JournalOptions } from './journal.ts';
import { JournaledVolume } from './journaled-volume.ts';
import { replayJournal } from './replay.ts';

/** The name for `failNext` and `hold` of the disk. */
export const MEMORY_JOURNAL = '~journal';

/** Keep it for as long as its disk. */
export class MemoryJournal {
  readonly files = new Map<string, Uint8Array>();
  /** For the volumes that are opened from now on. With 0, no file lags behind the journal. */
  allocationBytes = SECTOR_BYTES;
  readonly #checksum: Crc32c;
  #volume: JournaledVolume | undefined;

  constructor(checksum: Crc32c) {
    this.#checksum = checksum;
  }

  /** Returns a file that lacks the bytes of one of its appends in the journal. After the replay, there must be none. */
  contradictedFile({ files }: MemoryDisk): string | undefined {
    for (const [file, stored] of this.files)
      for (const block of blocksIn(stored, saltOf(file)!, SECTOR_BYTES, this.#checksum))
        for (const { name, position, bytes } of entriesIn(block)) {
          if (position === WHOLE) continue;
          const found = files.get(name)?.read(position, bytes.length);
          const due = this.#volume?.isLagging(name) ? bytes.subarray(0, found?.length) : bytes;
          if (due.some((byte, at) => byte !== found?.[at])) return name;
        }
    return undefined;
  }

  /** Replays the journal. Without options, the volume then uses none. */
  async open(volume: MemoryVolume, options: JournalOptions | undefined): Promise<Volume> {
    if (!(volume instanceof MemoryMount)) throw new TypeError('this is no volume of a MemoryDisk');
    const disk = new MountedJournal(volume, this.files, this.#checksum, this.allocationBytes);
    if (this.files.size > 0) await replayJournal(disk);
    this.#volume = options && new JournaledVolume(volume, disk, options);
    return this.#volume ?? volume;
  }
}

type Mount = Pick<MemoryMount<never>, 'storage' | 'begin' | 'assertMounted' | 'failedSyncs'>;

class MountedJournal implements JournalDisk, ReplayDisk, JournalFiles {
  readonly files: JournalFiles = this;
  readonly location = MEMORY_JOURNAL;
  readonly pageBytes = SECTOR_BYTES;
  readonly allocationBytes: number;
  readonly checksum: Crc32c;
  readonly #mount: Mount;
  readonly #stored: Map<string, Uint8Array>;

  constructor(
    mount: Mount,
    stored: Map<string, Uint8Array>,
    checksum: Crc32c,
    allocationBytes: number,
  ) {
    this.allocationBytes = allocationBytes;
    this.#mount = mount;
    this.#stored = stored;
    this.checksum = checksum;
  }

  allocate(sizeBytes: number): Uint8Array {
    return new Uint8Array(sizeBytes);
  }

  async list(): Promise<readonly string[]> {
    return [...this.#stored.keys()];
  }

  async read(file: string): Promise<Uint8Array> {
    return this.#stored.get(file)!.slice();
  }

  async write(file: string, position: number, bytes: Uint8Array): Promise<void> {
    this.#mount.assertMounted();
    const { storage } = this.#mount;
    const old = this.#stored.get(file) ?? new Uint8Array(0);
    if (position + bytes.length > old.length) storage.assertRoomFor(bytes.length, file);
    const content = grown(old, position + bytes.length);
    this.#stored.set(file, content);
    tear(content, { position, bytes }, storage.random);
    await this.#wait(MEMORY_JOURNAL);
    content.set(bytes, position);
  }

  async removeAll(first: string | undefined): Promise<void> {
    await this.#wait(MEMORY_JOURNAL);
    if (first !== undefined) this.#stored.delete(first);
    await this.#wait(MEMORY_JOURNAL);
    this.#stored.clear();
  }

  async flush(name: string): Promise<void> {
    const { storage, failedSyncs } = this.#mount;
    const state = storage.files.get(name);
    if (state === undefined) return;
    const { mark } = state;
    await this.#wait(name);
    if (failedSyncs.has(name)) throw syncFailedError(name);
    storage.syncFile(name, state, mark);
  }

  async readPart(name: string, position: number, length: number): Promise<Uint8Array> {
    this.#mount.assertMounted();
    return this.#mount.storage.files.get(name)?.read(position, length) ?? new Uint8Array(0);
  }

  async replaceWithoutFlush(name: string, bytes: Uint8Array): Promise<void> {
    await this.#mount.begin('append', name);
    this.#mount.assertMounted();
    const { storage } = this.#mount;
    storage.assertRoomFor(bytes.length, name);
    const state = new MemoryFileState();
    state.append(bytes);
    storage.files.set(name, state);
  }

  async sizeOf(name: string): Promise<number> {
    return this.#mount.storage.files.get(name)?.sizeBytes ?? 0;
  }

  async restore(name: string, pieces: readonly Piece[], isWhole: boolean): Promise<void> {
    const { storage } = this.#mount;
    const old = isWhole ? undefined : storage.files.get(name);
    let content = old?.read(0, old.sizeBytes) ?? new Uint8Array(0);
    for (const { position, bytes } of pieces) {
      content = grown(content, position + bytes.length);
      content.set(bytes, position);
    }
    this.#mount.assertMounted();
    const replacement = storage.beginReplace(name, content);
    try {
      await this.#wait(name);
      storage.commitReplace(replacement);
    } finally {
      storage.endReplace(replacement);
    }
  }

  async #wait(name: string): Promise<void> {
    await this.#mount.begin('sync', name);
    this.#mount.assertMounted();
  }
}

function grown(bytes: Uint8Array, sizeBytes: number): Uint8Array {
  if (sizeBytes <= bytes.length) return bytes;
  const larger = new Uint8Array(sizeBytes);
  larger.set(bytes);
  return larger;
}

/** Leaves in `content` what a crash during the write would leave. */
function tear(content: Uint8Array, { position, bytes }: Piece, random: Random): void {
  for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
    const choice = random.uint32() % 8;
    if (choice <= 2) continue;
    content.set(bytes.subarray(at, at + SECTOR_BYTES), position + at);
    if (choice <= 5) continue;
    // Garbage behind an intact header is the hardest to notice.
    const intact = random.uint32() % (SECTOR_BYTES / 4);
    content.set(random.bytes(SECTOR_BYTES - intact), position + at + intact);
  }
}
