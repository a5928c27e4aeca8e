/** Decides where a broker stores its data in the browser: in the origin private file system (OPFS) or in IndexedDB. */
import { hasIndexedDbVolume } from '@odradek/storage/find-indexeddb';
import { canTakeOverOpfs, hasOpfs, hasOpfsVolume } from '@odradek/storage/find-opfs';

export type StorageKind = 'opfs' | 'indexeddb';

export interface DataPlace {
  readonly storage: StorageKind;
  /** The name of the folder or of the database. */
  readonly name: string;
}

/** The facts on which the decision depends. */
export interface StorageSupport {
  hasFolder(name: string): Promise<boolean>;
  /** Whether there is a database of this name that a broker has written. */
  hasDatabase(name: string): Promise<boolean>;
  /** Whether the data in a folder can be taken over from a tab that hangs. */
  readonly canTakeOverFolder: boolean;
}

const browserSupport = (): StorageSupport => ({
  hasFolder: async (name) => hasOpfs() && hasOpfsVolume(name),
  hasDatabase: hasIndexedDbVolume,
  canTakeOverFolder: hasOpfs() && canTakeOverOpfs(),
});

/**
 * Returns the place of the data with this name. If there is data, it stays where it is, also when the browser could
 * store it better elsewhere by now. New data is stored in OPFS if another tab can take it over there from a tab that
 * hangs, and otherwise in IndexedDB.
 *
 * @param storage - the storage that the application has chosen
 */
export async function placeOfData(
  name: string,
  storage: StorageKind | undefined,
  support = browserSupport(),
): Promise<DataPlace> {
  const folder: DataPlace = { storage: 'opfs', name };
  if (storage === 'opfs') return folder;
  // The application may have a database of its own with the name of the bus.
  const database: DataPlace = { storage: 'indexeddb', name: `odradek/${name}` };
  const earlierDatabase: DataPlace = { storage: 'indexeddb', name };
  const findDatabase = async (): Promise<DataPlace | undefined> => {
    for (const place of [database, earlierDatabase])
      if (await support.hasDatabase(place.name)) return place;
    return undefined;
  };
  if (storage === 'indexeddb') return (await findDatabase()) ?? database;
  if (await support.hasFolder(name)) return folder;
  if (!support.canTakeOverFolder) return (await findDatabase()) ?? database;
  // OPFS does not need IndexedDB. So an error of IndexedDB does not matter here.
  return (await findDatabase().catch(() => undefined)) ?? folder;
}
