/** The entry point `odradek/storage`, without what needs Node. */
import type { DeviceStorage } from '../rooms/page-api.ts';

export * from '@odradek/rooms/adapters';
export { defineStorage } from '../rooms/device-rooms.ts';
export type { DeviceStorage };

/**
 * Keeps the writes and copies of `openRooms` in SQLite files under a folder, in Node and in Electron's main process. Only
 * one process at a time can open the rooms of one `name` there.
 */
export function fileStorage(folder: string): DeviceStorage {
  throw new Error(`only Node can keep rooms in the folder ${folder}: use defineStorage`);
}
