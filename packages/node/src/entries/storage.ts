/** `odradek/storage` in Node. */
import { resolve } from 'node:path';
import { defineStorage, type DeviceStorage } from '@odradek/web/storage';
import { filesIn } from '../rooms/file-storage.ts';

export * from '@odradek/rooms/adapters';
export { defineStorage, type DeviceStorage };

/**
 * Keeps the writes and copies of `openRooms` in SQLite files under a folder, in Node and in Electron's main process. Only
 * one process at a time can open the rooms of one `name` there.
 */
export const fileStorage = (folder: string): DeviceStorage =>
  defineStorage(filesIn(resolve(folder)));
