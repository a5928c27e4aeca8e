/**
 * Opens an IndexedDB database as a `Volume`, the interface through which a broker stores its files. Brokers that run in
 * a browser can use this volume.
 */
import type { Volume } from '@odradek/ports';
import { takeWebLock } from '../web-lock.ts';
import { Database, type Durability } from './database.ts';
import { IndexedDbVolume } from './indexeddb-volume.ts';

export { hasIndexedDbVolume } from './has-database.ts';

export interface IndexedDbVolumeOptions {
  /** The name of the database. It is created if it does not exist. */
  readonly name: string;
  /**
   * - 'strict' (default): a commit waits for the disk. The volume's durability is 'disk'.
   * - 'relaxed': a commit waits only for the operating system, which writes to the disk some seconds later. The
   *   durability is 'os': data survives the end of the browser, but not a power failure.
   */
  readonly durability?: Durability;
  /** How long to wait until another owner has closed the volume. Default: 2 s. */
  readonly lockWaitMs?: number;
  /**
   * Takes the volume from its owner. The caller must make sure that the owner hangs. If the old owner continues later,
   * its writes are rejected.
   */
  readonly takeOver?: boolean;
  /** The volume cannot be opened if the browser does not answer within this time. Default: 10 s. */
  readonly openTimeoutMs?: number;
  /**
   * Default: 16,384. IndexedDB itself has no such limit. This option limits the memory for the states of open files.
   */
  readonly openFilesMax?: number;
}

const OPEN_TIMEOUT_MS_DEFAULT = 10_000;

/** Opens a volume, in a page or a worker. Rejects with 'locked' if another page or worker has it open. */
export async function openIndexedDbVolume(options: IndexedDbVolumeOptions): Promise<Volume> {
  const {
    name,
    durability = 'strict',
    openTimeoutMs = OPEN_TIMEOUT_MS_DEFAULT,
    openFilesMax = 16_384,
  } = options;
  const location = `indexeddb:${name}`;
  const lock = await takeWebLock(indexedDbLock(name), location, {
    ...(options.lockWaitMs !== undefined && { waitMs: options.lockWaitMs }),
    ...(options.takeOver === true && { steal: true }),
  });
  try {
    const database = await Database.open({ name, location, durability, openTimeoutMs });
    return new IndexedDbVolume(database, lock, {
      durability: database.durability === 'strict' ? 'disk' : 'os',
      openFilesMax,
      location,
    });
  } catch (error) {
    lock.release();
    throw error;
  }
}

/** The name of the Web Lock that the owner of the volume holds. */
export const indexedDbLock = (name: string): string => `odradek-indexeddb:${name}`;
