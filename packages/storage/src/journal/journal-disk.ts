/** What the journal (journal.ts) needs from a disk, in addition to the methods of `Volume`. */
import type { AppendFile, Volume } from '@odradek/ports';

export interface BlockFile extends AppendFile {
  /** Appends bytes that fit into the file's last block. An append behind it that finds no space cannot make it fail. */
  appendInBlock(bytes: Uint8Array): Promise<void>;
}

export interface BlockVolume extends Volume {
  open(name: string): Promise<BlockFile>;
}

/** Bytes that a file of the volume has at a position. */
export interface Piece {
  readonly position: number;
  readonly bytes: Uint8Array;
}

/**
 * A file beside the volume's files that says that the folder needs its journal. Earlier versions replay a journal, but
 * do not know this file. So each lap begins with an entry that replaces its content, and their replay cancels it.
 */
export interface JournalMarker {
  readonly name: string;
  /** The content of a marker that asks for no journal. */
  readonly replayed: Uint8Array;
}

/** The journal's own files. They are not files of the volume. All methods reject with a `VolumeError`. */
export interface JournalFiles {
  /** Where the files are, for messages. */
  readonly location: string;
  /** `write` creates the marker, and `removeAll` removes it. */
  readonly marker?: JournalMarker;
  /** Every write begins and ends at a multiple of this size, so that a torn write cannot damage an earlier one. */
  readonly pageBytes: number;
  /** Files get their space in blocks of this size, and keep it. 0 if that is not known, or if each write needs new space. */
  readonly allocationBytes: number;
  readonly checksum: (bytes: Uint8Array, seed: number) => number;
  /** Returns memory for `write`. */
  allocate(sizeBytes: number): Uint8Array;
  list(): Promise<readonly string[]>;
  read(file: string): Promise<Uint8Array>;
  /** Creates the file if necessary, and overwrites or extends it. The bytes are durable when the promise resolves. */
  write(file: string, position: number, bytes: Uint8Array): Promise<void>;
  /**
   * Removes all files, durably, and `first` before the others. It is the file that may have a torn write over an old
   * lap. Without the other file, a replay would take that lap for the latest one, and for damaged.
   */
  removeAll(first: string | undefined): Promise<void>;
}

/** Access to the files of a volume that `Volume` does not offer. */
export interface JournalDisk {
  readonly files: JournalFiles;
  /**
   * Makes a file durable with the bytes that have been written to it, whether it is open or not, and even after a failed
   * append. Rejects with 'full' if the flush could not begin, and may be repeated. Any other error is final.
   */
  flush(name: string): Promise<void>;
  /** Reads from a file, whether it is open or not. An absent file has no bytes. */
  readPart(name: string, position: number, length: number): Promise<Uint8Array>;
  /** Like `Volume.replace`, but after a crash the file may have any content, until it is flushed. */
  replaceWithoutFlush(name: string, bytes: Uint8Array): Promise<void>;
}

export type FlushDisk = Omit<JournalDisk, 'replaceWithoutFlush'>;

/** What a replay needs. It runs before the volume is opened. */
export interface ReplayDisk {
  readonly files: JournalFiles;
  /** Returns 0 if the file is absent. */
  sizeOf(name: string): Promise<number>;
  /** Writes the pieces, durably. Creates the file if necessary. With `isWhole`, the file ends after the only piece. */
  restore(name: string, pieces: readonly Piece[], isWhole: boolean): Promise<void>;
}
