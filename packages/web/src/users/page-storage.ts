/** The IndexedDB database with the outbox and the copies of a store's rooms. */
export const roomDatabaseOf = (storageName: string): string => `odradek.rooms/${storageName}`;

/** The IndexedDB database with a store's files. */
export const fileDatabaseOf = (storageName: string): string => `odradek.files/${storageName}`;

/** How the keys in localStorage begin that have writes on their way to that database (rooms/last-writes.ts). */
export const notePrefixesOf = (storageName: string): readonly [running: string, ended: string] => [
  `${roomDatabaseOf(storageName)}#`,
  `${roomDatabaseOf(storageName)}|`,
];

/** The part of localStorage that is used. Its own properties are its keys. */
export interface PageStorage {
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

/** Undefined in a worker, and if the browser forbids it. */
export function storageOfPage(): PageStorage | undefined {
  try {
    return (globalThis as { localStorage?: PageStorage }).localStorage;
  } catch {
    return undefined;
  }
}

/** Whether localStorage has such writes. */
export const hasNotes = (storageName: string): boolean =>
  Object.keys(storageOfPage() ?? {}).some((key) =>
    notePrefixesOf(storageName).some((prefix) => key.startsWith(prefix)),
  );
