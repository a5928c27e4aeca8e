/**
 * Combines requests to sync a file to disk, so that one sync serves many callers (group commit). Only one sync runs at
 * a time. If requests arrive while a sync is running, these requests share a later sync. Callers can continue to write
 * to the file during a sync.
 */
import type { VolumeError } from '@odradek/ports';

interface SyncRequest {
  readonly epoch: number;
  /** The last write that the sync must cover. */
  readonly call: number;
  resolve(): void;
  reject(error: VolumeError): void;
}

const NO_EPOCH = -1;

export interface GroupSyncHost {
  /** Makes all written bytes durable. `isDirty` is false if no bytes were written since the last sync. */
  sync(isDirty: boolean): Promise<void>;
  /** Whether all directory entries of the file are durable. */
  areEntriesSynced(): boolean;
  /** Returns the errors for the requests that shared the failed sync, and for the waiting ones. */
  failed(cause: unknown): { shared: VolumeError; waited: VolumeError };
  /** No sync is running or requested any more. */
  idle(): void;
}

export class GroupSync {
  readonly #host: GroupSyncHost;
  #waiting: SyncRequest[] = [];
  #running: SyncRequest[] = [];
  #isRunning = false;
  /** The numbers of the last written and of the last durable append or truncate. */
  #lastWritten: number;
  #lastSynced: number;

  /** The file counts as not synced, because a previous owner may have left unsynced bytes. */
  constructor(host: GroupSyncHost, firstCall: number) {
    this.#host = host;
    this.#lastWritten = firstCall;
    this.#lastSynced = firstCall - 1;
  }

  get isIdle(): boolean {
    return !this.#isRunning && this.#waiting.length === 0;
  }

  /** Resolves when all writes up to `call` are durable. */
  request(epoch: number, call: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ epoch, call, resolve, reject });
      this.#runWhenDue();
    });
  }

  /** Resolves when the writes that have ended are durable, even if some of them have failed. */
  requestWritten(): Promise<void> {
    return this.request(NO_EPOCH, this.#lastWritten);
  }

  /** Must be called when all writes up to `call` have succeeded or failed. */
  written(call: number): void {
    this.#lastWritten = call;
    if (this.#waiting.length > 0) this.#runWhenDue();
  }

  /** Rejects the waiting requests of an epoch that would have covered the failed write `call`. */
  fail(epoch: number, call: number, cause: VolumeError): void {
    const covers = (request: SyncRequest): boolean =>
      request.epoch === epoch && request.call >= call;
    for (const request of this.#takeWaiting(covers)) request.reject(cause);
  }

  #runWhenDue(): void {
    if (this.#isRunning) return;
    const covered = this.#lastWritten;
    this.#running = this.#takeWaiting((request) => request.call <= covered);
    if (this.#running.length === 0) return;
    this.#isRunning = true;
    this.#host.sync(covered > this.#lastSynced).then(
      () => this.#succeeded(covered),
      (error: unknown) => this.#failed(error),
    );
  }

  #succeeded(covered: number): void {
    this.#lastSynced = covered;
    // These requests arrived during the sync. But all their writes were complete before the sync began.
    const joined = this.#host.areEntriesSynced()
      ? this.#takeWaiting((request) => request.call <= covered)
      : [];
    for (const request of [...this.#running.splice(0), ...joined]) request.resolve();
    this.#isRunning = false;
    this.#runWhenDue();
    if (this.isIdle) this.#host.idle();
  }

  /**
   * Rejects the running and the waiting requests. The file must not be synced again: the kernel may have dropped the
   * unwritten data, and may report success the next time ("fsyncgate").
   */
  #failed(cause: unknown): void {
    const { shared, waited } = this.#host.failed(cause);
    for (const request of this.#running.splice(0)) request.reject(shared);
    for (const request of this.#waiting.splice(0)) request.reject(waited);
    this.#isRunning = false;
    this.#host.idle();
  }

  #takeWaiting(isTaken: (request: SyncRequest) => boolean): SyncRequest[] {
    const taken = this.#waiting.filter(isTaken);
    if (taken.length > 0) this.#waiting = this.#waiting.filter((request) => !isTaken(request));
    return taken;
  }
}
