/**
 * Queues the append and truncate operations on a file, and runs them in order. Only one write runs at a time. Appends
 * that arrive during a write are combined in the next write, so callers do not have to combine small appends
 * themselves.
 */
import type { VolumeError } from '@odradek/ports';
import { appendFailedError, growthError } from '../volume-errors.ts';
import { volumeError } from './errors.ts';
import { writeFully, type NodeFs, type SystemError } from './io.ts';

/** A write combines appends up to this size. A larger append is written alone. */
const WRITE_BYTES_MAX = 1024 * 1024;
/** The most chunks that Linux accepts in one call (IOV_MAX). */
const WRITE_CHUNKS_MAX = 1024;

const SETTLED = Promise.resolve();

/** What the writer needs from its file. */
export interface WriterHost {
  readonly fs: NodeFs;
  readonly fd: number;
  readonly name: string;
  readonly path: string;
  /**
   * Returns undefined if this process is known to own the folder. Otherwise returns a promise, which rejects if another
   * process owns it.
   */
  confirmOwner(): Promise<void> | undefined;
  truncate(sizeBytes: number, done: (error: Error | null) => void): void;
  /** All calls up to this number are written or have failed. */
  written(call: number): void;
  /** The call has failed. Syncs of the same epoch that would have covered it must fail, too. */
  epochFailed(epoch: number, call: number, cause: VolumeError): void;
  /** All writes have finished. */
  idle(): void;
}

interface QueuedAppend {
  readonly kind: 'append';
  readonly epoch: number;
  readonly call: number;
  readonly chunks: readonly Uint8Array[];
  readonly position: number;
  readonly length: number;
  /** No later append shares its write. */
  readonly endsWrite: boolean;
  resolve(): void;
  reject(error: VolumeError): void;
}

interface QueuedTruncate {
  readonly kind: 'truncate';
  /** The epoch that starts with this truncate. */
  readonly epoch: number;
  readonly call: number;
  readonly sizeBytes: number;
  readonly previousSizeBytes: number;
  resolve(): void;
  reject(error: VolumeError): void;
}

interface AppendFailure {
  readonly epoch: number;
  readonly cause: VolumeError;
  /** The size of the file without the failed append. A truncate to this size or less makes the file usable again. */
  readonly intactBytes: number;
}

export class FileWriter {
  readonly #host: WriterHost;
  #sizeBytes: number;
  readonly #queue: (QueuedAppend | QueuedTruncate)[] = [];
  #isWriting = false;
  /** An epoch is the time between two truncates. */
  #epoch = 0;
  /** Appends and truncates are numbered in the order of the calls. */
  #lastCall = 0;
  #appendFailure: AppendFailure | undefined;
  #permanentFailure: VolumeError | undefined;

  constructor(host: WriterHost, sizeBytes: number) {
    this.#host = host;
    this.#sizeBytes = sizeBytes;
  }

  /** Size of the file after all calls so far. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get epoch(): number {
    return this.#epoch;
  }

  get lastCall(): number {
    return this.#lastCall;
  }

  get isIdle(): boolean {
    return !this.#isWriting;
  }

  /** The reason why the file accepts no writes any more: a failed sync, or a new owner of the folder. */
  get permanentFailure(): VolumeError | undefined {
    return this.#permanentFailure;
  }

  failPermanently(cause: VolumeError): void {
    this.#permanentFailure = cause;
  }

  /** Returns the error for appends and syncs of an epoch, if they must fail. */
  writeError(epoch: number = this.#epoch): VolumeError | undefined {
    if (this.#permanentFailure !== undefined) return this.#permanentFailure;
    if (this.#appendFailure?.epoch !== epoch) return undefined;
    const { cause, intactBytes } = this.#appendFailure;
    return appendFailedError(this.#host.path, this.#host.name, cause, intactBytes);
  }

  /**
   * After a failed append, all later appends and syncs fail until the file is truncated. So a caller can start several
   * appends at once, and the file never gets a gap.
   */
  append(chunks: readonly Uint8Array[], endsWrite = false): Promise<void> {
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    const position = this.#sizeBytes;
    this.#sizeBytes += length;
    return new Promise((resolve, reject) => {
      this.#enqueue({
        kind: 'append',
        epoch: this.#epoch,
        call: ++this.#lastCall,
        chunks,
        position,
        length,
        endsWrite,
        resolve,
        reject,
      });
    });
  }

  truncate(sizeBytes: number): Promise<void> {
    const previousSizeBytes = this.#sizeBytes;
    this.#sizeBytes = sizeBytes;
    this.#epoch += 1;
    return new Promise((resolve, reject) => {
      this.#enqueue({
        kind: 'truncate',
        epoch: this.#epoch,
        call: ++this.#lastCall,
        sizeBytes,
        previousSizeBytes,
        resolve,
        reject,
      });
    });
  }

  #enqueue(entry: QueuedAppend | QueuedTruncate): void {
    this.#queue.push(entry);
    if (this.#isWriting) return;
    this.#isWriting = true;
    // Further calls of the same synchronous code are part of the same write.
    void SETTLED.then(this.#next);
  }

  readonly #next = (): void => {
    const confirmation =
      this.#permanentFailure === undefined ? this.#host.confirmOwner() : undefined;
    if (confirmation === undefined) this.#writeNext();
    else
      confirmation.then(
        () => this.#writeNext(),
        (loss: VolumeError) => {
          this.#permanentFailure = loss;
          this.#writeNext();
        },
      );
  };

  #writeNext(): void {
    this.#rejectFailedAppends();
    const head = this.#queue[0];
    if (head === undefined) {
      this.#isWriting = false;
      this.#host.idle();
    } else if (head.kind === 'truncate') {
      this.#queue.shift();
      this.#truncate(head);
    } else {
      this.#write(this.#takeAppends());
    }
  }

  /** Rejects the appends at the head of the queue if their epoch has failed. */
  #rejectFailedAppends(): void {
    const head = this.#queue[0];
    const error = head?.kind === 'append' ? this.writeError(head.epoch) : undefined;
    if (error === undefined) return;
    const truncateIndex = this.#queue.findIndex((entry) => entry.kind === 'truncate');
    const failed = this.#queue.splice(0, truncateIndex === -1 ? this.#queue.length : truncateIndex);
    for (const append of failed) append.reject(error);
    this.#host.written(failed.at(-1)?.call ?? 0);
  }

  /** Takes the appends for one write from the head of the queue. */
  #takeAppends(): QueuedAppend[] {
    let count = 0;
    let bytes = 0;
    let chunks = 0;
    for (const entry of this.#queue) {
      if (entry.kind !== 'append') break;
      bytes += entry.length;
      chunks += entry.chunks.length;
      if (count > 0 && (bytes > WRITE_BYTES_MAX || chunks > WRITE_CHUNKS_MAX)) break;
      count++;
      if (entry.endsWrite) break;
    }
    return (count === 1 ? [this.#queue.shift()] : this.#queue.splice(0, count)) as QueuedAppend[];
  }

  #write(appends: readonly QueuedAppend[]): void {
    const chunks = appends.length === 1 ? appends[0]!.chunks : appends.flatMap((it) => it.chunks);
    const position = appends[0]?.position ?? 0;
    writeFully(this.#host.fs, this.#host.fd, chunks, position, (error) => {
      if (error !== null) return this.#writeFailed(appends, error);
      for (const append of appends) append.resolve();
      this.#host.written(appends.at(-1)?.call ?? 0);
      this.#next();
    });
  }

  /** Resolves the appends that were written completely, and tries to truncate the file to them. */
  #writeFailed(appends: readonly QueuedAppend[], error: SystemError): void {
    const start = appends[0]?.position ?? 0;
    const writtenEnd = start + (error.wroteBytes ?? 0);
    const complete = appends.filter((append) => append.position + append.length <= writtenEnd);
    const [firstTorn, ...others] = appends.slice(complete.length);
    if (firstTorn === undefined) throw new Error('a write has failed after all bytes were written');
    const { name, path } = this.#host;
    const cause = volumeError(error, `append to ${path}`, name);
    this.#host.truncate(firstTorn.position, () => {
      for (const append of complete) append.resolve();
      this.#failEpoch(firstTorn.epoch, firstTorn.call, firstTorn.position, cause);
      for (const append of [firstTorn, ...others]) append.reject(cause);
      this.#host.written((others.at(-1) ?? firstTorn).call);
      this.#next();
    });
  }

  #truncate(entry: QueuedTruncate): void {
    const { name, path } = this.#host;
    const intactBytes = this.#appendFailure?.intactBytes ?? entry.previousSizeBytes;
    const error = this.#permanentFailure ?? growthError(path, name, intactBytes, entry.sizeBytes);
    const finish = (failure: VolumeError | undefined): void => {
      if (failure === undefined) {
        this.#appendFailure = undefined;
        entry.resolve();
      } else {
        const keptBytes = Math.min(intactBytes, entry.previousSizeBytes);
        this.#failEpoch(entry.epoch, entry.call, keptBytes, failure);
        entry.reject(failure);
      }
      this.#host.written(entry.call);
      this.#next();
    };
    if (error !== undefined) return finish(error);
    this.#host.truncate(entry.sizeBytes, (systemError) => {
      finish(
        systemError === null ? undefined : volumeError(systemError, `truncate of ${path}`, name),
      );
    });
  }

  #failEpoch(epoch: number, call: number, intactBytes: number, cause: VolumeError): void {
    this.#appendFailure = { epoch, cause, intactBytes };
    if (epoch === this.#epoch) this.#sizeBytes = intactBytes;
    this.#host.epochFailed(epoch, call, cause);
  }
}
