/**
 * Decides which of the broker's writes reach the storage (docs/internals/edge.md#light-wakings).
 *
 * A start and a stop rewrite a dozen files, to tell the next start what it could as well find out from the end of each
 * log. So a waking begins *light*: those files change only in memory, and new records are appended to the files of the
 * last clean stop. Any other change stores all that is held in one transaction, and from then on nothing is held.
 *
 * A start that finds the database full holds all its changes in the same way, so that the object can still be read.
 */
import type { FileEntry } from '@odradek/ports';
import { joinedCopy } from '@odradek/ports/joined';
import { batchesIn, utf8Decode, utf8Encode } from '@odradek/protocol';
import { HeldTables, isStorageFull, type Tables } from '@odradek/storage/durable-object';

/**
 * An append that enters another stretch of this size in its file ends a light waking. So no start reads more of a log
 * again. It must divide the size up to which a segment needs no index (`SMALL_SEGMENT_BYTES`).
 */
export const STRETCH_BYTES = 16 * 1024;

const CLEAN_STOP = '.kafka_cleanshutdown';
/** Its `version` after a light waking has appended. Code that expects no such appends takes it for a crash. */
const GROWN = 1;
const METADATA = '__cluster_metadata-0/';
/** What only describes a start or a stop, or can be derived from a log. The metadata's records are an exception. */
const BOOKKEEPING =
  /^(?:\.kafka_cleanshutdown|checkpoint-checksums|(?:recovery-point|replication)-offset-checkpoint|__cluster_metadata-0\/.+|.+\/(?:recent-batches|\d+\.(?:index|timeindex|snapshot)))$/;
/** A start or a stop writes these even if they say the same, and may list the partitions in another order. */
const REWRITTEN = /(?:log-start-offset|cleaner-offset|leader-epoch)-checkpoint$/;
/** It depends only on the log. Without it each start would repeat the search for what a deletion mark erases. */
const ERASURE_CHECKPOINT = '/erasure-checkpoint';

interface CleanStop {
  readonly version: number;
}

export class LightWaking implements Tables {
  /** Clear this when the broker is open. Until then the metadata log gets only what the next start adds again. */
  isStarting = true;
  readonly #stored: Tables;
  readonly #beforeWrite: () => void;
  /** Undefined unless the waking is light. */
  #held: HeldTables | undefined;
  #cleanStop: CleanStop | undefined;
  /** Whether the start has found the database full. Then any file may be held, so no change may pass the held ones. */
  #wasFull = false;

  /** `beforeWrite` is called before each change of `stored`, in the same turn. */
  constructor(stored: Tables, beforeWrite: () => void) {
    this.#stored = stored;
    this.#beforeWrite = beforeWrite;
    this.#cleanStop = cleanStopIn(stored);
    if (this.#cleanStop === undefined) return;
    this.#held = new HeldTables(stored);
    this.#held.replace(CLEAN_STOP, utf8Encode(JSON.stringify({ ...this.#cleanStop, version: 0 })));
  }

  get isLight(): boolean {
    return this.#held !== undefined;
  }

  atomically<T>(work: () => T): T {
    return this.#stored.atomically(work);
  }

  sizeOf(name: string): number | undefined {
    return this.#current.sizeOf(name);
  }

  list(prefix: string): readonly FileEntry[] {
    return this.#current.list(prefix);
  }

  read(name: string, position: number, length: number): Uint8Array {
    return this.#current.read(name, position, length);
  }

  create(name: string): void {
    this.#change(name, (tables) => tables.create(name));
  }

  append(name: string, sizeBytes: number, chunks: readonly Uint8Array[]): number {
    const held = this.#held;
    const append = (tables: Tables): number => tables.append(name, sizeBytes, chunks);
    if (held === undefined || !name.endsWith('.log')) return this.#change(name, append);
    const isMetadata = name.startsWith(METADATA);
    if (isMetadata && this.isStarting) return append(held);
    if (isMetadata || this.#wasFull || !isLightAppend(this.#stored, name, sizeBytes, chunks))
      return append(this.#withNothingHeld());
    this.#beforeWrite();
    this.#markGrown();
    return append(this.#stored);
  }

  truncate(name: string, sizeBytes: number): void {
    this.#change(name, (tables) => tables.truncate(name, sizeBytes));
  }

  replace(name: string, bytes: Uint8Array): void {
    if (
      this.#held !== undefined &&
      REWRITTEN.test(name) &&
      sortedLines(textOf(this, name)) === sortedLines(utf8Decode(bytes))
    )
      return this.#held.replace(name, bytes);
    if (this.#wasFull || !name.endsWith(ERASURE_CHECKPOINT))
      return this.#change(name, (tables) => tables.replace(name, bytes));
    this.#beforeWrite();
    this.#stored.replace(name, bytes);
  }

  remove(name: string): void {
    if (this.sizeOf(name) !== undefined) this.#change(name, (tables) => tables.remove(name));
  }

  get #current(): Tables {
    return this.#held ?? this.#stored;
  }

  #change<T>(name: string, change: (tables: Tables) => T): T {
    const mayBeHeld = BOOKKEEPING.test(name) || (this.isStarting && this.#wasFull);
    if (this.#held !== undefined && mayBeHeld) return change(this.#held);
    try {
      return change(this.#withNothingHeld());
    } catch (error) {
      if (!this.isStarting || !isStorageFull(error)) throw error;
      this.#wasFull = true;
      this.#held ??= new HeldTables(this.#stored);
      return change(this.#held);
    }
  }

  #withNothingHeld(): Tables {
    this.#beforeWrite();
    this.#held?.store();
    this.#held = undefined;
    return this.#stored;
  }

  #markGrown(): void {
    if (this.#cleanStop!.version === GROWN) return;
    const grown = { ...this.#cleanStop, version: GROWN };
    this.#stored.replace(CLEAN_STOP, utf8Encode(JSON.stringify(grown)));
    this.#cleanStop = grown;
  }
}

/** Undefined after a crash, and for a file that the broker would take for one. */
function cleanStopIn(stored: Tables): CleanStop | undefined {
  const text = textOf(stored, CLEAN_STOP);
  return /^\{"version":[01],"brokerEpoch":\d+\}$/.test(text)
    ? (JSON.parse(text) as CleanStop)
    : undefined;
}

/** Only the recovery after a crash finds aborted transactions, and leader epochs that are missing in their file. */
function isLightAppend(
  stored: Tables,
  name: string,
  sizeBytes: number,
  chunks: readonly Uint8Array[],
): boolean {
  const endBytes = chunks.reduce((sum, { length }) => sum + length, sizeBytes);
  if (Math.ceil(endBytes / STRETCH_BYTES) > Math.ceil(sizeBytes / STRETCH_BYTES)) return false;
  const epochs = textOf(stored, name.replace(/[^/]+$/, 'leader-epoch-checkpoint'));
  let at = sizeBytes;
  for (const batch of batchesIn(joinedCopy(chunks))) {
    if (batch.isTransactional || batch.isControl || !epochs.includes(`\n${batch.leaderEpoch} `))
      return false;
    at += batch.sizeBytes;
  }
  return at === endBytes;
}

const sortedLines = (text: string): string => text.split('\n').sort().join('\n');

/** Empty if the file is missing. */
const textOf = (tables: Tables, name: string): string =>
  utf8Decode(tables.read(name, 0, tables.sizeOf(name) ?? 0));
