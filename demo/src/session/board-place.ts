/** Decides where the brokers keep their logs. Each kind of storage has a board of its own. */
export const STORAGES = { indexeddb: 'IndexedDB', opfs: 'OPFS' } as const;

export type StorageKind = keyof typeof STORAGES;

export interface BoardPlace {
  readonly storage: StorageKind;
  /** The name of the bus. Tabs with the same name share their brokers. */
  readonly name: string;
}

export const LOCAL_BOARD = 'board';

/**
 * The default is IndexedDB. But earlier versions of the page have put their board into OPFS in some browsers. Such a board
 * keeps its name, and stays the default.
 */
export async function placeOfBoard(
  server: string | undefined,
  chosen: string | undefined,
): Promise<BoardPlace> {
  if (chosen !== undefined && !Object.hasOwn(STORAGES, chosen))
    throw new RangeError(`the storage must be ${Object.keys(STORAGES).join(' or ')}`);
  const name = server === undefined ? LOCAL_BOARD : `board-${server.replaceAll(/[^\w.-]+/g, '-')}`;
  const usual = (await hasFolder(`${name}-1`)) ? 'opfs' : 'indexeddb';
  const storage = (chosen as StorageKind | undefined) ?? usual;
  return { storage, name: storage === usual ? name : `${storage}-${name}` };
}

async function hasFolder(name: string): Promise<boolean> {
  // Some private windows refuse OPFS, and so have no board there.
  const root = await navigator.storage?.getDirectory?.().catch(() => undefined);
  try {
    return (await root?.getDirectoryHandle(name)) !== undefined;
  } catch (error) {
    if ((error as DOMException).name === 'NotFoundError') return false;
    throw error;
  }
}
