/**
 * Checks periodically that a broker's files still exist, because the browser deletes them when the origin's storage is
 * cleared. The broker might not notice otherwise: some browsers close the open file handles, but in others the handles
 * keep working and everything written to them is lost.
 */
import { FileClosed } from './explained-handle.ts';
import { isNamed, sizeOf, type Directory, type SyncHandle } from './handles.ts';

/** Why the files of a volume cannot be used any more. */
export type Loss = 'cleared' | 'closedByBrowser';

export interface StorageCheckOptions {
  readonly directory: Directory;
  /** An open file of the volume. */
  readonly file: CheckedFile;
  readonly onLost: (loss: Loss) => void;
}

export interface CheckedFile {
  readonly name: string;
  readonly handle: SyncHandle;
}

const INTERVAL_MS = 1_000;

export class StorageCheck {
  readonly #options: StorageCheckOptions;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isStopped = false;

  constructor(options: StorageCheckOptions) {
    this.#options = options;
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  #schedule(): void {
    this.#timer = setTimeout(() => void this.#check(), INTERVAL_MS);
  }

  async #check(): Promise<void> {
    const loss = await this.#findLoss();
    if (this.#isStopped) return;
    if (loss === undefined) this.#schedule();
    else this.#options.onLost(loss);
  }

  async #findLoss(): Promise<Loss | undefined> {
    const { directory, file } = this.#options;
    try {
      sizeOf(file.handle);
      await directory.getFileHandle(file.name, { create: false });
      return undefined;
    } catch (error) {
      if (isNamed(error, 'NotFoundError')) return 'cleared';
      // Other errors can occur while the files still exist, for example if the browser is busy. They do not count as a
      // loss, so the check is repeated.
      return error instanceof FileClosed ? 'closedByBrowser' : undefined;
    }
  }
}
