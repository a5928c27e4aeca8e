/** Where a room server keeps its stores. */
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import type { Logger, Volume } from '@odradek/ports';
import type { RoomServerOptions } from '@odradek/rooms/server';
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
  /** Undefined if the stores are in memory. */
  readonly directory?: string;
  /** Whether `close` deletes the stores. */
  readonly isTemporary: boolean;
  close(): Promise<void>;
}

/** Only a broker has its stores in memory. */
export function placeOf(
  { directory, isTemporary }: StoreFolder,
  nodeId: number | undefined,
): RoomServerOptions['place'] {
  const prefix = `${hostname()}:`;
  return {
    name: directory === undefined ? `in broker ${nodeId}` : prefix + directory,
    isTemporary,
    isDeleted: (name) => name.startsWith(prefix) && !existsSync(name.slice(prefix.length)),
  };
}

export async function openStoreFolder(
  place: StorePlace,
  handover: Handover,
  logger: Logger,
): Promise<StoreFolder> {
  if (place === 'memory') {
    const volume = createMemoryVolume({ random: createNodeRandom() });
    return { engine: createMemoryEngine(), volume, isTemporary: true, close: () => volume.close() };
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
    return { engine, volume, directory, isTemporary: place === 'temporary', close };
  } catch (error) {
    await close();
    throw error;
  }
}
