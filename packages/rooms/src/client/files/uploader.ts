/** Sends the queued files of all tabs, with one request at a time. It runs in the leading tab. */
import type { AbortSignalLike } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { retryMs } from '../timer.ts';
import { readBytes } from './bodies.ts';
import type { FilesContext } from './context.ts';
import { hasName, statusOf, throwIfAborted } from './failures.ts';
import type { Entry } from './format.ts';
import { Job } from './job.ts';
import type { Space } from './space.ts';
import { refuseEarlierFiles } from './takeover.ts';
import { SMALL_BYTES_MAX } from './turns.ts';

interface Attempts {
  /** The earliest time of the next attempt, which also orders the queue. */
  dueMs: number;
  /** Since the server's offset has last moved. */
  failures: number;
  /** How often the server has found that the bytes do not fit the hash. */
  mismatches: number;
  offset: number;
}

/** After so long, a file gives way to the others. */
const TURN_MS = 10_000;
const CHUNK_BYTES_MIN = 64 * 1024;
const CHUNK_BYTES_FIRST = 256 * 1024;
const CHUNK_BYTES_MAX = 4 * 2 ** 20;
/** For small files. A cut can waste a chunk twice, because a browser may repeat the request by itself. */
const SMALL_CHUNK_BYTES_MAX = 512 * 1024;
/** Chunks are sized to take about this long. That bounds what a cut wastes, and how long a write waits behind one on a slow link. */
const CHUNK_MS = 1_000;
/** After a failure the whole queue pauses, so that a server in trouble does not get a request for each file at once. */
const FAILURE_PAUSE_MS = 500;
const MISMATCHES_MAX = 2;
/** The statuses from 400 to 499 after which another attempt can succeed. */
const TEMPORARY = [401, 404, 408, 409, 423, 425, 429, 499];

export class Uploader {
  readonly job: Job;
  readonly #context: FilesContext;
  readonly #space: Space;
  readonly #attempts = new Map<string, Attempts>();
  #chunkBytes = CHUNK_BYTES_FIRST;
  /** A proxy may limit the size of a request. */
  #chunkBytesMax = CHUNK_BYTES_MAX;
  #lastChunkBytes = 0;

  constructor(context: FilesContext, space: Space) {
    this.#context = context;
    this.#space = space;
    this.job = new Job(context, {
      step: (signal) => this.#step(signal),
      onFailure: context.onFailure,
    });
  }

  entryChanged(path: string): void {
    const state = this.#context.catalog.get(path)?.state;
    if (state === 'uploading') this.job.wake();
    else if (state !== 'draft') this.#attempts.delete(path);
  }

  async #step(signal: AbortSignalLike): Promise<number | void> {
    const { catalog, clock, server } = this.#context;
    await catalog.loaded();
    await refuseEarlierFiles(this.#context);
    const nowMs = clock.monotonicMs();
    const queued = catalog.list(({ state }) => state === 'uploading');
    if (queued.length === 0) return undefined;
    for (const { path } of queued)
      if (!this.#attempts.has(path))
        this.#attempts.set(path, { dueMs: nowMs, failures: 0, mismatches: 0, offset: 0 });
    const dueMsOf = ({ path }: Entry): number => this.#attempts.get(path)!.dueMs;
    const entry = queued.reduce((first, each) => (dueMsOf(each) < dueMsOf(first) ? each : first));
    const attempts = this.#attempts.get(entry.path)!;
    if (attempts.dueMs > nowMs) return attempts.dueMs - nowMs;
    try {
      if (await server.upload(entry, { next: this.#chunksOf(entry, attempts) }, signal)) {
        await catalog.send(entry, 'server.has');
        await this.#space.trim();
      }
      attempts.dueMs = clock.monotonicMs();
    } catch (error) {
      throwIfAborted(signal);
      await this.#failed(entry, attempts, error);
      return FAILURE_PAUSE_MS;
    }
    return 0;
  }

  #chunksOf(entry: Entry, attempts: Attempts): (offset: number) => Promise<Uint8Array | undefined> {
    const { clock, tell } = this.#context;
    const endMs = clock.monotonicMs() + TURN_MS;
    let sentAtMs: number | undefined;
    this.#lastChunkBytes = 0;
    return async (offset) => {
      const hasMoved = offset > attempts.offset;
      if (hasMoved) attempts.failures = 0;
      attempts.offset = offset;
      tell({ type: 'progress', path: entry.path, progress: { offset } });
      if (sentAtMs !== undefined) {
        if (!hasMoved) throw new Error('the server has not taken any bytes');
        const tookMs = clock.monotonicMs() - sentAtMs;
        if (tookMs < CHUNK_MS / 2) this.#resize(2);
        if (tookMs > CHUNK_MS * 2) this.#resize(0.5);
        if (clock.monotonicMs() > endMs) return undefined;
      }
      const limit = entry.ref.size > SMALL_BYTES_MAX ? Infinity : SMALL_CHUNK_BYTES_MAX;
      this.#chunkBytes = Math.min(this.#chunkBytes, limit);
      // The server has the least work with chunks that end at round offsets.
      const length = this.#chunkBytes - (offset % this.#chunkBytes);
      const chunk = await readBytes(this.#context, entry, offset, length);
      this.#lastChunkBytes = chunk.length;
      sentAtMs = clock.monotonicMs();
      return chunk;
    };
  }

  #resize(factor: number): void {
    const bytes = Math.min(this.#chunkBytesMax, this.#chunkBytes * factor);
    this.#chunkBytes = Math.max(CHUNK_BYTES_MIN, bytes);
  }

  async #failed(entry: Entry, attempts: Attempts, error: unknown): Promise<void> {
    const { catalog, clock, random, tell } = this.#context;
    const status = statusOf(error) ?? 0;
    const reason = messageOf(error);
    if (status === 410) return catalog.send(entry, 'file.erased');
    if (
      hasName(error, 'FileDamaged') ||
      (status === 460 && ++attempts.mismatches >= MISMATCHES_MAX)
    )
      return catalog.send(entry, 'upload.refused', {
        errorName: 'FileDamaged',
        reason: 'the bytes on this device are not those that were attached',
      });
    if (status === 413 && this.#lastChunkBytes > CHUNK_BYTES_MIN) {
      this.#chunkBytesMax = this.#chunkBytes / 2;
      return this.#resize(0.5);
    }
    if (status >= 400 && status < 500 && status !== 460 && !TEMPORARY.includes(status)) {
      // If even the smallest chunk is too large, the limit is one of the file.
      if (status === 413) this.#chunkBytesMax = CHUNK_BYTES_MAX;
      return catalog.send(entry, 'upload.refused', { errorName: 'UploadRefused', reason });
    }
    this.#resize(0.25);
    attempts.dueMs = clock.monotonicMs() + retryMs(random, attempts.failures++);
    if (status === 404) return catalog.send(entry, 'reference.lost');
    tell({
      type: 'progress',
      path: entry.path,
      progress: { offset: attempts.offset, problem: reason },
    });
    return this.#context.onFailure(error, attempts.failures);
  }
}
