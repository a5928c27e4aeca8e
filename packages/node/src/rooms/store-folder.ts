/** Where a room server keeps its stores. */
import { resolve } from 'node:path';
import type { Logger, Volume } from '@odradek/ports';
import { createMemoryEngine, type Engine } from '@odradek/rooms/store';
import { createMemoryVolume } from '@odradek/storage/memory';
import { DERIVED_FOLDER, openNodeVolume } from '@odradek/storage/node';
import { openAfterHandover, type Handover } from '../handover.ts';
import { createNodeCrc32c, createNodeRandom } from '../host.ts';
import { openSqliteEngine } from './sqlite/engine.ts';
import { createTemporaryFolder, removeTemporaryFolder } from './temporary-folders.ts';

export type StorePlace = { readonly dataDir: string } | 'memory' | 'temporary';

export interface StoreFolder {
  /** Whoever opens a table closes the engine before the folder. */
  readonly engine: Engine;
  /** Holds the folder's lock, and has the index of an earlier version. */
  readonly volume: Volume;
  close(): Promise<void>;
}

export async function openStoreFolder(
  place: StorePlace,
  handover: Handover,
  logger: Logger,
): Promise<StoreFolder> {
  if (place === 'memory') {
    const volume = createMemoryVolume({ random: createNodeRandom() });
    return { engine: createMemoryEngine(), volume, close: () => volume.close() };
  }
  const directory =
    place === 'temporary'
      ? await createTemporaryFolder(logger)
      : resolve(place.dataDir, DERIVED_FOLDER, 'rooms');
  const volume = await openAfterHandover(handover, () => openNodeVolume({ directory }));
  const close = (): Promise<void> =>
    volume.close().finally(async () => {
      if (place === 'temporary') await removeTemporaryFolder(directory);
    });
  try {
    const engine = await openSqliteEngine({ directory, crc32c: createNodeCrc32c(), logger });
    return { engine, volume, close };
  } catch (error) {
    await close();
    throw error;
  }
}
