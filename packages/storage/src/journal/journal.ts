/**
 * A write-ahead journal that all files of a volume share (docs/internals/log.md). One write to it makes the new bytes of many
 * files durable, and the files themselves are flushed later. It is only a shortcut: whenever it refuses an entry or
 * cannot write it, the caller flushes its file instead.
 *
 * Two rules make a replay safe:
 *
 * 1. An entry says that a file has certain bytes, or is about to get them (lagging-end.ts). This stays true for as long
 *    as the journal's files exist. Before a file with entries is truncated, replaced or removed, the journal is
 *    *drained*: all files are flushed, and the journal's files are removed. So an old entry does no harm, and erased
 *    bytes do not stay in the journal.
 * 2. A lap overwrites the last but one only after the files of that lap were flushed.
 *
 * The journal begins when flushes become frequent, and is drained when they have ceased.
 */
import type { Clock, Logger, Random, TimerHandle, VolumeError } from '@odradek/ports';
import { BlockWriter, type Commit } from './block-writer.ts';
import { BLOCK_BYTES_MAX, WHOLE } from './format.ts';
import type { FlushDisk } from './journal-disk.ts';
import { UnflushedFiles } from './unflushed-files.ts';

export interface JournalLimits {
  /** The journal begins at this number of writes within a second. */
  readonly writesPerSecondMin: number;
  /** A larger write bypasses the journal, because writing it twice would cost more than a flush. */
  readonly entryBytesMax: number;
  /** A multiple of the disk's page size. */
  readonly blockBytes: number;
  readonly lapBytes: number;
  /** The journal is drained after one to two times this period without an entry. */
  readonly quietMs: number;
  /** How long the journal stays unused after it could not be written. */
  readonly pauseMs: number;
}

export interface JournalOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /**
   * A file could not be flushed, so the journal must stay until it is replayed. The owner should close the volume and
   * open it again. Until then, files with entries cannot be truncated, replaced or removed.
   */
  readonly onFailed: (error: VolumeError) => void;
  readonly limits?: Partial<JournalLimits>;
}

const LIMITS: JournalLimits = {
  writesPerSecondMin: 100,
  entryBytesMax: 128 * 1024,
  blockBytes: BLOCK_BYTES_MAX,
  lapBytes: 16 * 1024 * 1024,
  quietMs: 5_000,
  pauseMs: 60_000,
};

/** Node has four threads for files. One stays free for the journal's writes, unless it takes no more entries. */
const FLUSHES_AT_ONCE = 3;
const DRAIN_FLUSHES_AT_ONCE = 32;

type State =
  /** The journal has no files. */
  | { readonly is: 'unused' }
  | { readonly is: 'open'; readonly writer: BlockWriter }
  /** It takes no entries. `done` is undefined after an attempt has failed. */
  | { readonly is: 'draining'; readonly writer: BlockWriter; done: Promise<void> | undefined };

export class Journal {
  readonly #disk: FlushDisk;
  readonly #options: JournalOptions;
  readonly #limits: JournalLimits;
  readonly #unflushed: UnflushedFiles;
  /** The files that have had an entry since the journal began. */
  readonly #names = new Map<string, 'appended' | 'replaced'>();
  #state: State = { is: 'unused' };
  #memory: Uint8Array | undefined;
  /** Whether the files of the lap before the current one are flushed. */
  #isLastLapFlushed = true;
  /** Never rejects. */
  #flushing: Promise<void> | undefined;
  #second = { startMs: -Infinity, writes: 0 };
  #notBeforeMs = -Infinity;
  #timer: TimerHandle | undefined;
  #isQuiet = false;

  constructor(disk: FlushDisk, options: JournalOptions) {
    this.#disk = disk;
    this.#options = options;
    this.#limits = { ...LIMITS, ...options.limits };
    this.#unflushed = new UnflushedFiles(disk, (error) => {
      this.#end();
      this.#drainInBackground();
      options.onFailed(error);
    });
  }

  /** Returns what kind of entries the journal has had for a file. */
  entriesOf(name: string): 'appended' | 'replaced' | undefined {
    return this.#names.get(name);
  }

  /** Adds an entry for bytes that were written to a file. Returns undefined if the journal refuses it. */
  appended(
    name: string,
    position: number,
    chunks: readonly Uint8Array[],
    length: number,
  ): Commit | undefined {
    const commit = this.#writerFor(length)?.add(name, position, chunks, length);
    if (commit === undefined) return undefined;
    this.#names.set(name, 'appended');
    this.#unflushed.appended(name, position, chunks, length);
    return commit;
  }

  /** As `appended`, for bytes that the file gets before its next flush. They do not make the journal begin. */
  appendedIfOpen(
    name: string,
    position: number,
    chunks: readonly Uint8Array[],
    length: number,
  ): Commit | undefined {
    return this.#state.is === 'open' ? this.appended(name, position, chunks, length) : undefined;
  }

  /** A file has refused bytes that have entries. Returns the error with which the journal has ended. */
  fail(name: string, cause: unknown): VolumeError {
    return this.#unflushed.fail(name, cause);
  }

  /**
   * Adds an entry for the next content of a file without entries. `written` must resolve to whether the file
   * has got this content. If not, the journal must be drained.
   */
  replacing(name: string, bytes: Uint8Array, written: Promise<boolean>): Commit | undefined {
    const commit = this.#writerFor(bytes.length)?.add(name, WHOLE, [bytes], bytes.length);
    if (commit === undefined) return undefined;
    this.#names.set(name, 'replaced');
    this.#unflushed.replacing(name, bytes, written);
    return commit;
  }

  /** The file may be closed when this has ended. */
  closing(name: string): Promise<void> | undefined {
    return this.#unflushed.closing(name);
  }

  /** Resolves when all files are flushed and the journal is gone. */
  drain(): Promise<void> {
    if (this.#state.is === 'unused') return Promise.resolve();
    if (this.#state.is === 'open')
      this.#state = { is: 'draining', writer: this.#state.writer, done: undefined };
    const state = this.#state;
    return (state.done ??= this.#drain(state.writer).finally(() => (state.done = undefined)));
  }

  close(): Promise<void> {
    this.#end();
    return this.drain();
  }

  #writerFor(length: number): BlockWriter | undefined {
    if (length > this.#limits.entryBytesMax) return undefined;
    if (this.#state.is === 'unused' && this.#isBusy()) this.#begin();
    if (this.#state.is !== 'open') return undefined;
    const { writer } = this.#state;
    this.#isQuiet = false;
    if (!writer.isLapOver) return writer;
    if (!this.#isLastLapFlushed) return undefined;
    writer.beginLap();
    this.#isLastLapFlushed = false;
    this.#flushInBackground();
    return writer;
  }

  #isBusy(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs >= this.#second.startMs + 1_000) this.#second = { startMs: nowMs, writes: 0 };
    return ++this.#second.writes >= this.#limits.writesPerSecondMin && nowMs >= this.#notBeforeMs;
  }

  #begin(): void {
    const { files } = this.#disk;
    const { blockBytes, lapBytes, pauseMs } = this.#limits;
    const { clock, random, logger } = this.#options;
    this.#memory ??= files.allocate(2 * blockBytes);
    const writer = new BlockWriter(files, random.uint32(), lapBytes, this.#memory, (error) => {
      logger.warn('the journal cannot be written, so each log is flushed by itself', { error });
      this.#notBeforeMs = Math.max(this.#notBeforeMs, clock.monotonicMs() + pauseMs);
      this.#drainInBackground();
    });
    this.#state = { is: 'open', writer };
    this.#isLastLapFlushed = true;
    this.#watch();
  }

  /** The journal never begins again. */
  #end(): void {
    this.#notBeforeMs = Infinity;
    this.#stopWatching();
  }

  async #drain(writer: BlockWriter): Promise<void> {
    await writer.idle();
    await this.#unflushed.flushAll(DRAIN_FLUSHES_AT_ONCE);
    await this.#flushing;
    this.#unflushed.assertNoFailure();
    await this.#disk.files.removeAll(writer.lastFile);
    this.#names.clear();
    this.#second = { startMs: -Infinity, writes: 0 };
    this.#stopWatching();
    this.#state = { is: 'unused' };
  }

  /** Flushes all files that have entries now. A lap that begins meanwhile needs another round. */
  #flushInBackground(): void {
    const flushing: Promise<void> = Promise.resolve(this.#flushing).then(async () => {
      const isFlushed = await this.#unflushed
        .flushAll(FLUSHES_AT_ONCE)
        .then(() => true, this.#report);
      if (this.#flushing !== flushing) return;
      this.#flushing = undefined;
      if (isFlushed) this.#isLastLapFlushed = true;
      if (isFlushed && this.#isQuiet) this.#drainInBackground();
    });
    this.#flushing = flushing;
  }

  #drainInBackground(): void {
    this.drain().catch(this.#report);
  }

  /** The timer repeats what has failed, unless the failure is final. */
  readonly #report = (error: unknown): false => {
    if (this.#timer !== undefined)
      this.#options.logger.warn('the journal cannot be emptied yet', { error });
    return false;
  };

  #watch(): void {
    this.#timer = this.#options.clock.setTimeout(() => {
      this.#watch();
      if (this.#state.is === 'draining') return this.#drainInBackground();
      // The journal stays open during these flushes, in case the writes resume.
      if (this.#flushing === undefined && (this.#isQuiet || !this.#isLastLapFlushed))
        this.#flushInBackground();
      if (this.#flushing === undefined) this.#isQuiet = true;
    }, this.#limits.quietMs);
  }

  #stopWatching(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
