/**
 * Defines the messages between a page and the worker that tests the browser's storage (storage-worker.ts). The page
 * sends a `StorageTask`, which tells the worker to write to the storage or to check the stored data. The worker answers
 * with a `StorageState`.
 */
export interface StorageTask {
  readonly work: 'write' | 'look' | 'fill';
  readonly storage: 'indexeddb' | 'opfs';
  readonly name: string;
}

/** The number of complete records, and the number that was last written to the small file. */
export interface StorageState {
  readonly records: number;
  readonly vote: number;
  readonly error?: string;
  readonly kind?: string;
}
