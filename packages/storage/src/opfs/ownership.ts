/**
 * Ensures that only one Web Worker owns a broker's files, even if a previous owner hangs and later resumes. Each new
 * owner increments a fencing token that is stored in a separate file. After every flush, a worker reads the token
 * again, and reports its data as durable only if the token has not changed.
 */
import { readUpTo, writeAll, type Directory, type SyncHandle } from './handles.ts';
import { openHandle } from './open-handle.ts';

const FILE = 'owner';
const BYTES = 16;

/**
 * A worker that hangs keeps its files open, and the browser does not close them. So a new owner first writes its
 * number (the fencing token), and then copies the files to a new home (home.ts). The old owner may continue later, and
 * reads the number after its next flush:
 *
 * - If the number is still its own, the flush was complete before the copy began. So the copy contains the data.
 * - If the number has changed, the old owner does not report the data as durable.
 */
export class Ownership {
  readonly #handle: SyncHandle;
  readonly #number: number;
  #home: number;

  /**
   * Makes this worker the owner. From then on, other owners cannot report data as durable.
   *
   * The present owner and an earlier one that hangs have the file open at the same time (mode 'readwrite-unsafe'). Some
   * browsers do not have this mode. There a volume cannot be taken from an owner that hangs.
   */
  static async take(directory: Directory): Promise<Ownership> {
    const handle = await openHandle(directory, FILE, true, { mode: 'readwrite-unsafe' });
    try {
      const [before, home] = read(handle);
      const ownership = new Ownership(handle, before + 1, home);
      ownership.#write();
      return ownership;
    } catch (error) {
      handle.close();
      throw error;
    }
  }

  private constructor(handle: SyncHandle, number: number, home: number) {
    this.#handle = handle;
    this.#number = number;
    this.#home = home;
  }

  /** Higher than the numbers of all earlier owners. */
  get number(): number {
    return this.#number;
  }

  /** The number of the owner that has created the present home. 0 for the volume's own folder. */
  get home(): number {
    return this.#home;
  }

  /** Makes the home of this owner the present one. Durable when the method returns. */
  moveHome(): void {
    this.#home = this.#number;
    this.#write();
  }

  isCurrent(): boolean {
    return read(this.#handle)[0] === this.#number;
  }

  close(): void {
    this.#handle.close();
  }

  #write(): void {
    const bytes = new Uint8Array(BYTES);
    const view = new DataView(bytes.buffer);
    view.setFloat64(0, this.#number);
    view.setFloat64(8, this.#home);
    writeAll(this.#handle, bytes, 0);
    this.#handle.flush();
  }
}

/** Returns zeros for a new file. */
function read(handle: SyncHandle): readonly [number: number, home: number] {
  const bytes = readUpTo(handle, 0, BYTES);
  if (bytes.length < BYTES) return [0, 0];
  const view = new DataView(bytes.buffer);
  return [view.getFloat64(0), view.getFloat64(8)];
}
