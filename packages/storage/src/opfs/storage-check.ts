/**
 * Checks regularly whether a broker's files in the browser's storage still exist. When the storage of an origin is
 * cleared, the browser deletes these files. Some browsers then close the open file handles. In other browsers, the file
 * handles continue to work, and everything that is written to them is lost.
 *
 * The check can also get an error although the files still exist, for example because the browser is busy. Such an
 * error does not mean that the files are lost, so the check is repeated.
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
      return error instanceof FileClosed ? 'closedByBrowser' : undefined;
    }
  }
}
