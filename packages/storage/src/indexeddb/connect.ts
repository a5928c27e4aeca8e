/**
 * Opens the IndexedDB database in which a broker stores its files. Also creates or upgrades the database's object
 * stores.
 */
import { VolumeError } from '@odradek/ports';
import { openDB, type IDBPDatabase } from 'idb';
import { volumeError } from './errors.ts';
import { stores, type Schema } from './schema.ts';

/** The version of the stores in schema.ts. */
export const SCHEMA_VERSION = 2;

export interface ConnectOptions {
  readonly name: string;
  readonly location: string;
  readonly openTimeoutMs: number;
  /** For tests of upgrades. */
  readonly schemaVersion?: number;
}

/** @param isAbrupt - whether the running transactions cannot finish any more */
export type EndListener = (reason: string, isAbrupt: boolean) => void;

/**
 * Opens the database, or rejects with the reason why that is not possible. A connection that opens after the timeout is
 * closed again. `onEnd` is called with a reason when the browser or another page ends the connection.
 */
export function connect(
  { name, location, openTimeoutMs, schemaVersion = SCHEMA_VERSION }: ConnectOptions,
  onEnd: EndListener,
): Promise<IDBPDatabase<Schema>> {
  return new Promise((resolve, reject) => {
    let hasTimedOut = false;
    let isBlocked = false;
    const timer = setTimeout(() => {
      hasTimedOut = true;
      reject(
        isBlocked
          ? new VolumeError(
              'locked',
              `${location}: another page has an older version of the database open: close or reload that page`,
            )
          : new VolumeError(
              'failed',
              `${location}: IndexedDB did not answer within ${openTimeoutMs} ms: restart the browser`,
            ),
      );
    }, openTimeoutMs);
    const opening = openDB<Schema>(name, schemaVersion, {
      upgrade(db) {
        for (const store of stores)
          if (!db.objectStoreNames.contains(store)) db.createObjectStore(store);
      },
      blocked: () => void (isBlocked = true),
      blocking: () =>
        onEnd('was closed, because another page deletes or upgrades the database', false),
      terminated: () =>
        onEnd('was closed by the browser: the storage was cleared, or its files have failed', true),
    });
    opening.then(
      (db) => {
        clearTimeout(timer);
        if (hasTimedOut) db.close();
        else resolve(db);
      },
      (error: unknown) => {
        clearTimeout(timer);
        reject(volumeError(error, `open of ${location}`));
      },
    );
  });
}
