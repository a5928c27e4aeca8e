/**
 * Renews the lock on a data folder every second while this process uses the folder. A process in another container or
 * on another machine cannot check directly whether this one is alive, so it relies on the renewals: it may take over
 * the folder once the lock has not been renewed for five seconds.
 */
import { VolumeError } from '@odradek/ports';
import { isErrorOf, type Io } from './io.ts';

const RENEWAL_MS = 1_000;
/** An owner whose process is not visible loses the folder when it has not renewed its lock for this time. */
export const LEASE_MS = 5_000;
/** A write that begins before the lease ends may take this long. */
const WRITE_MS = 1_000;

export interface HeldLock {
  readonly fd: number;
  readonly inode: bigint;
}

export class Lease {
  readonly #io: Io;
  readonly #path: string;
  /** Creates the lock file again if it was deleted manually. */
  readonly #createAgain: () => Promise<HeldLock>;
  readonly #timer: NodeJS.Timeout;
  #lock: HeldLock;
  #validUntilMs: number;
  #renewing: Promise<void> | undefined;
  /** Why the last renewal could not tell who owns the folder. */
  #checkError: unknown;
  #lossError: VolumeError | undefined;

  /** Called each second while this process owns the folder. */
  onRenewed: () => void = () => {};

  constructor(io: Io, path: string, lock: HeldLock, createAgain: () => Promise<HeldLock>) {
    this.#io = io;
    this.#path = path;
    this.#lock = lock;
    this.#createAgain = createAgain;
    this.#validUntilMs = validFrom(performance.now());
    this.#timer = setInterval(
      () =>
        void this.#renew().then(
          () => this.onRenewed(),
          () => {},
        ),
      RENEWAL_MS,
    );
    // `unref` is missing if a test runner replaces Node's timers with those of a page.
    this.#timer.unref?.();
  }

  /**
   * Must be called before each write. Returns undefined if this process certainly owns the folder, which is the usual
   * case. Otherwise checks the lock, and rejects if another process owns it or if it cannot be read. The check is
   * needed after a pause of this process, for example while the machine was suspended.
   */
  confirm(): Promise<void> | undefined {
    return this.#isValid() ? undefined : this.#check();
  }

  /** Stops renewing the lock. The caller must remove and close it. */
  async end(): Promise<HeldLock> {
    clearInterval(this.#timer);
    await this.#renewing?.catch(() => {});
    return this.#lock;
  }

  #isValid(): boolean {
    return this.#lossError === undefined && performance.now() < this.#validUntilMs;
  }

  async #check(): Promise<void> {
    // A renewal that has already begun may have looked at the lock before the pause.
    await this.#renewing;
    if (this.#isValid()) return;
    await this.#renew();
    if (this.#checkError !== undefined)
      throw new VolumeError(
        'failed',
        `${this.#path} cannot be read, so another process may own the folder now`,
        { cause: this.#checkError },
      );
  }

  #renew(): Promise<void> {
    if (this.#lossError !== undefined) return Promise.reject(this.#lossError);
    return (this.#renewing ??= this.#renewOnce().finally(() => (this.#renewing = undefined)));
  }

  /**
   * If the lock could not be renewed or checked, the lease is not extended. After its end, each write checks first
   * whether another process has taken the folder over.
   */
  async #renewOnce(): Promise<void> {
    const startedMs = performance.now();
    // If this fails, writes to the disk mostly fail, too, and report the reason.
    const isRenewed = await this.#io.touch(this.#lock.fd).then(
      () => true,
      () => false,
    );
    const inode = await this.#currentInode();
    if (inode !== undefined && inode !== this.#lock.inode) {
      this.#lossError = new VolumeError(
        'failed',
        `${this.#path} belongs to another process now, because this process did not renew it in time; restart this process`,
      );
      throw this.#lossError;
    }
    if (isRenewed && inode !== undefined) this.#validUntilMs = validFrom(startedMs);
  }

  /** Returns undefined if the lock file cannot be read or created. */
  async #currentInode(): Promise<bigint | undefined> {
    try {
      const { ino } = await this.#io.stat(this.#path);
      this.#checkError = undefined;
      return ino;
    } catch (error) {
      this.#checkError = isErrorOf(error, 'ENOENT') ? undefined : error;
      if (this.#checkError !== undefined) return undefined;
    }
    const { fd } = this.#lock;
    try {
      this.#lock = await this.#createAgain();
    } catch (error) {
      // Another process has taken the lock first.
      return error instanceof VolumeError && error.kind === 'locked' ? 0n : undefined;
    }
    await this.#io.close(fd).catch(() => {});
    return this.#lock.inode;
  }
}

const validFrom = (startedMs: number): number => startedMs + LEASE_MS - WRITE_MS;
