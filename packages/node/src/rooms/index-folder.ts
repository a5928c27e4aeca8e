/** Where a room server keeps its index. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Volume } from '@odradek/ports';
import { createMemoryVolume } from '@odradek/storage/memory';
import { DERIVED_FOLDER, openNodeVolume } from '@odradek/storage/node';
import { openAfterHandover, type Handover } from '../handover.ts';
import { createNodeRandom } from '../host.ts';

export type IndexPlace = { readonly dataDir: string } | 'memory' | 'temporary';

export interface IndexFolder {
  readonly volume: Volume;
  close(): Promise<void>;
}

export async function openIndexFolder(place: IndexPlace, handover: Handover): Promise<IndexFolder> {
  if (place === 'temporary') {
    const directory = await mkdtemp(join(tmpdir(), 'odradek-rooms-'));
    const volume = await openNodeVolume({ directory });
    const remove = (): Promise<void> => rm(directory, { recursive: true, force: true });
    return { volume, close: () => volume.close().finally(remove) };
  }
  const volume =
    place === 'memory'
      ? createMemoryVolume({ random: createNodeRandom() })
      : await openAfterHandover(handover, () =>
          openNodeVolume({ directory: join(place.dataDir, DERIVED_FOLDER, 'rooms') }),
        );
  return { volume, close: () => volume.close() };
}
