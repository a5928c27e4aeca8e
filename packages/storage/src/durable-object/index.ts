import type { Volume } from '@odradek/ports';
import { DurableObjectVolume, type DurableObjectVolumeOptions } from './durable-object-volume.ts';
import type { DurableObjectStorageLike } from './sql-storage.ts';

export type { DurableObjectVolumeOptions };
export type { Tables } from './file-tables.ts';
export { HeldTables } from './held-tables.ts';
export type { DurableObjectStorageLike } from './sql-storage.ts';

/**
 * Opens the storage of a Cloudflare Durable Object as a volume, in which a broker stores its files. `storage` is the
 * `ctx.storage` of the Durable Object, which must use SQLite.
 */
export const openDurableObjectVolume = (
  storage: DurableObjectStorageLike,
  options: DurableObjectVolumeOptions = {},
): Volume => new DurableObjectVolume(storage, options);
export { isStorageFull } from './durable-object-file.ts';
