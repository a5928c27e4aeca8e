/**
 * Writes the new batches of a log to disk. Appends that arrive while a write is in progress are combined into the next
 * write (group commit). Depending on flush.messages, an append is acknowledged either as soon as it is written or only
 * after the file is synced. The writer stops after the first failure.
 *
 * Two loops run side by side, each with at most one call to the disk in progress:
 *
 * - `#writeNext` takes appends from the queue and writes them, and `#written` goes on from there.
 * - `#currentSync` syncs what has been written, and `#synced` acknowledges it.
 */
import type { Offset } from '@odradek/protocol';
import type { Clock, FullVolumeRetry, TimerHandle } from '@odradek/ports';
import { BrokenInvariantError, asError } from './errors.ts';
import { UNSYNCED_BYTES_MAX, WRITE_GROUP_BYTES_MAX } from './limits.ts';
import { NEVER } from './log-config.ts';
import type { LogConfig } from './log-config.ts';
import type { LogFile } from './open-files.ts';
import type { LogResources } from './resources.ts';
import type { Segment } from './segment.ts';
import type { TailChunk } from './tail-chunk.ts';

/** The longest delay of the flush timer, 24 days. With a larger flush.ms the flush is earlier, which does no harm. */
const TIMER_MS_MAX = 2_147_483_647;

const SETTLED = Promise.resolve();

export interface WriterOptions {
  readonly clock: Clock;
  readonly resources: LogResources;
  readonly config: LogConfig;
  /** The log end offset. Everything below is on disk. */
  readonly endOffset: Offset;
  /** False if a killed process may have truncated or removed the log's files without a sync. */
  readonly isDurable: boolean;
  readonly onFlushed: (flushedOffset: Offset) => void;
  readonly onFailed: (error: Error) => void;
  /** Set for a log that waits for disk space instead of failing. */
  readonly retry: FullVolumeRetry | undefined;
}

interface Span {
  readonly chunk: TailChunk;
  readonly start: number;
  end: number;
  nextOffset: Offset;
}

interface Job {
  readonly run: () => Promise<void>;
  readonly done: () => void;
  readonly failed: (error: Error) => void;
}

export class Writer {
  readonly #options: WriterOptions;
  /**
   * Appends, and other changes of the disk, such as a new segment file or a checkpoint. So all changes reach the disk
   * in the order of the log. The queue is short, because the appends to one chunk share a span.
   */
  #queue: (Span | Job)[] = [];
  #isRunning = false;
  /** The spans of the write in progress. They have left the queue. */
  readonly #writing: Span[] = [];
  /** Log files with written but unsynced bytes, in the order of their writes. They are pinned. */
  readonly #unsynced: LogFile[] = [];
  /** The sync in progress. It never rejects, because a failure fails the writer. */
  #syncing: Promise<void> | undefined;
  /** The files that this sync has yet to finish. It works on the first. */
  readonly #syncingFiles: LogFile[] = [];
  /** `writtenOffset` and `#writtenBytes` when this sync began. */
  #syncingOffset: Offset;
  #syncingBytes = 0;
  /** One sync follows the other, until everything that is written is synced. */
  #keepsSyncing = false;
  #isDurable: boolean;
  /** Bytes since the writer was created. */
  #writtenBytes = 0;
  #syncedBytes = 0;
  #acknowledgedBytes = 0;
  #lastSegment: Segment | undefined;
  #flushTimer: TimerHandle | undefined;
  /** The log replaces it when its configuration changes. */
  config: LogConfig;
  /** Why the writer has stopped. */
  failure: Error | undefined;
  /** Records below this offset are acknowledged, as the flush policy requires. */
  flushedOffset: Offset;
  /** Records below this offset are written and survive a crash of the process. */
  writtenOffset: Offset;
  /** Records below this offset are synced and survive a crash of the machine. */
  syncedOffset: Offset;
  /** Queued or written bytes that are not yet acknowledged. */
  pendingBytes = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.config = options.config;
    this.#isDurable = options.isDurable;
    this.#syncingOffset = options.endOffset;
    this.flushedOffset = options.endOffset;
    this.writtenOffset = options.endOffset;
    this.syncedOffset = options.endOffset;
  }

  /** Queues the bytes [start, end) of the chunk after everything that was queued before. */
  write(chunk: TailChunk, start: number, end: number, nextOffset: Offset): void {
    this.pendingBytes += end - start;
    this.#options.resources.pendingBytes += end - start;
    const last = this.#queue.at(-1);
    if (last !== undefined && 'chunk' in last && last.chunk === chunk && last.end === start) {
      last.end = end;
      last.nextOffset = nextOffset;
      return;
    }
    this.#queue.push({ chunk, start, end, nextOffset });
    this.#start();
  }

  /** Calls `run` after all earlier entries of the queue, and before all later ones. */
  job(run: () => Promise<void>): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    return new Promise((done, failed) => {
      this.#queue.push({ run, done, failed });
      this.#start();
    });
  }

  /** Resolves when everything that was appended before is on disk, regardless of the flush policy. */
  flush(): Promise<void> {
    return this.job(() => this.sync());
  }

  /** The log was truncated or restarted at `endOffset`. The queue must be empty. */
  restartAt(endOffset: Offset): void {
    if (this.pendingBytes > 0) {
      this.violate('the log is truncated while appends wait for the disk');
      throw this.failure;
    }
    this.flushedOffset = endOffset;
    this.writtenOffset = endOffset;
    this.syncedOffset = endOffset;
    this.#syncedBytes = this.#writtenBytes;
    this.#acknowledgedBytes = this.#writtenBytes;
  }

  stop(): void {
    if (this.#flushTimer !== undefined) this.#options.clock.clearTimeout(this.#flushTimer);
    this.#flushTimer = undefined;
  }

  /**
   * Stops all writes and acknowledgements and notifies the owner. The state of the file is unknown after a failure, so
   * a failed sync is never repeated. Appends that are not acknowledged at this moment are never acknowledged.
   */
  fail(error: Error): void {
    if (this.failure !== undefined) return;
    this.abandon(error);
    this.#options.onFailed(error);
  }

  /** Fails the log because a rule was broken. It does not throw, so no caller can catch the error and continue. */
  violate(rule: string): void {
    this.fail(new BrokenInvariantError(rule));
  }

  /** Like `fail`, but does not notify the owner, because the owner itself has requested the stop. */
  abandon(error: Error): void {
    if (this.failure !== undefined) return;
    this.failure = error;
    this.#options.retry?.stop();
    this.stop();
    const jobs = this.#queue.filter((entry) => 'run' in entry);
    this.#queue = [];
    this.#settle(this.pendingBytes);
    for (const job of jobs) job.failed(error);
  }

  #start(): void {
    if (this.#isRunning || this.failure !== undefined) return;
    this.#isRunning = true;
    // All appends of the current synchronous code go into one write.
    void SETTLED.then(this.#writeNext);
  }

  readonly #writeNext = (): void => {
    const next = this.#queue.at(0);
    try {
      if (next === undefined || this.failure !== undefined) this.#isRunning = false;
      else if ('run' in next) void this.#runJob(next);
      else if (this.#mustWait(next.chunk.segment)) void this.#currentSync().then(this.#writeNext);
      else this.#writeGroup(next).then(this.#written, this.#failWith);
    } catch (error) {
      this.#failWith(error);
    }
  };

  async #runJob(job: Job): Promise<void> {
    this.#queue.shift();
    try {
      await job.run();
      job.done();
    } catch (error) {
      job.failed(asError(error));
      this.#failWith(error);
    }
    // The caller of the job goes on first.
    void SETTLED.then(this.#writeNext);
  }

  /**
   * With flush.messages=1 a write waits until the limit for unsynced bytes permits it and no earlier segment has unsynced
   * bytes. The recovery after a crash relies on these two rules (damage.ts).
   */
  #mustWait(segment: Segment): boolean {
    const bytesMax = this.#lastSegment === segment ? UNSYNCED_BYTES_MAX : 1;
    return this.#writtenBytes - this.#syncedBytes >= bytesMax && this.config.flushMessages <= 1;
  }

  /** Writes the next appends of one segment together. `first` is the head of the queue. */
  #writeGroup(first: Span): Promise<void> {
    const queue = this.#queue;
    const { segment } = first.chunk;
    const bytes = [this.#take(first)];
    let sizeBytes = first.end - first.start;
    for (let next = queue.at(0); next !== undefined; next = queue.at(0)) {
      if ('run' in next || next.chunk.segment !== segment) break;
      sizeBytes += next.end - next.start;
      if (sizeBytes > WRITE_GROUP_BYTES_MAX) break;
      bytes.push(this.#take(next));
    }
    this.#lastSegment = segment;
    const { file } = segment;
    if (!this.#unsynced.includes(file)) {
      this.#unsynced.push(file);
      file.pin();
    }
    const { retry } = this.#options;
    const mayJournal = this.#isDurable && this.config.flushMessages <= 1;
    if (retry === undefined) return file.append(bytes, mayJournal);
    return retry.run(
      () => file.append(bytes, mayJournal),
      () => file.truncate(first.chunk.position + first.start),
    );
  }

  /** Moves the head of the queue into the write in progress, and returns its bytes. */
  #take(span: Span): Uint8Array {
    this.#queue.shift();
    this.#writing.push(span);
    return span.chunk.bytes.subarray(span.start, span.end);
  }

  readonly #written = (): void => {
    const { tail } = this.#writing[0]!.chunk;
    while (this.#writing.length > 0) {
      const { chunk, start, end, nextOffset } = this.#writing.shift()!;
      chunk.written = end;
      this.#writtenBytes += end - start;
      this.writtenOffset = nextOffset;
    }
    try {
      tail.trim();
      this.#applyFlushPolicy();
    } catch (error) {
      this.#failWith(error);
    }
    this.#writeNext();
  };

  /**
   * With flush.messages=1, the appends are acknowledged when they are synced. With a larger value, the appends are
   * acknowledged now, and synced later.
   */
  #applyFlushPolicy(): void {
    const { flushMessages, flushMs } = this.config;
    if (flushMessages <= 1) return this.#syncInBackground();
    this.#acknowledge(this.writtenOffset, this.#writtenBytes);
    if (this.writtenOffset - this.syncedOffset >= flushMessages) this.#syncInBackground();
    else if (flushMs < NEVER) {
      this.#flushTimer ??= this.#options.clock.setTimeout(
        this.#flushTimeUp,
        Math.min(flushMs, TIMER_MS_MAX),
      );
    }
  }

  readonly #flushTimeUp = (): void => {
    this.#flushTimer = undefined;
    this.#syncInBackground();
  };

  /** Resolves when everything that is written now is on disk. Queued bytes do not count. */
  async sync(): Promise<void> {
    const upTo = this.writtenOffset;
    while (this.syncedOffset < upTo && this.failure === undefined) await this.#currentSync();
    if (this.failure !== undefined) throw this.failure;
  }

  /**
   * Syncs in parallel to the writes until nothing is left to sync. Each sync covers everything that was written when it
   * started. On ext4 this reaches 1.3 to 2.5 times the throughput of alternating writes and syncs (measured).
   */
  #syncInBackground(): void {
    this.#keepsSyncing = this.syncedOffset < this.writtenOffset && this.failure === undefined;
    if (this.#keepsSyncing) void this.#currentSync();
  }

  /** Returns the sync in progress, or starts one. */
  #currentSync(): Promise<void> {
    if (this.#syncing !== undefined) return this.#syncing;
    this.#syncingOffset = this.writtenOffset;
    this.#syncingBytes = this.#writtenBytes;
    while (this.#unsynced.length > 0) this.#syncingFiles.push(this.#unsynced.shift()!);
    return (this.#syncing = this.#syncNextFile());
  }

  /** The files take turns, so that an earlier segment is never less durable than a later one. */
  #syncNextFile(): Promise<void> {
    const file = this.#syncingFiles.at(0);
    const { retry } = this.#options;
    let synced = SETTLED;
    if (file !== undefined)
      synced = retry === undefined ? file.sync() : retry.run(() => file.sync());
    return synced.then(this.#synced, this.#syncFailed);
  }

  readonly #synced = (): Promise<void> | undefined => {
    try {
      this.#syncingFiles.shift()?.unpin();
      if (this.#syncingFiles.length > 0) return this.#syncNextFile();
      this.#syncing = undefined;
      if (this.failure !== undefined) return undefined;
      this.#isDurable = true;
      this.syncedOffset = this.#syncingOffset;
      this.#syncedBytes = this.#syncingBytes;
      this.#acknowledge(this.#syncingOffset, this.#syncingBytes);
      if (this.#keepsSyncing) this.#syncInBackground();
    } catch (error) {
      this.#failWith(error);
    }
    return undefined;
  };

  readonly #syncFailed = (error: unknown): void => {
    this.#syncingFiles.shift()?.unpin();
    this.#failWith(error);
  };

  readonly #failWith = (error: unknown): void => this.fail(asError(error));

  #acknowledge(upTo: Offset, writtenBytes: number): void {
    if (this.failure !== undefined || upTo <= this.flushedOffset) return;
    const safe = this.config.flushMessages <= 1 ? this.syncedOffset : this.writtenOffset;
    if (upTo > safe)
      return this.violate(`offset ${upTo} is acknowledged, but the log is flushed only to ${safe}`);
    this.#settle(writtenBytes - this.#acknowledgedBytes);
    this.#acknowledgedBytes = writtenBytes;
    this.flushedOffset = upTo;
    this.#options.onFlushed(upTo);
  }

  #settle(sizeBytes: number): void {
    this.pendingBytes -= sizeBytes;
    this.#options.resources.pendingBytes -= sizeBytes;
  }
}
