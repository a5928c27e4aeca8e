/**
 * Collections and views of a room. This folder is loaded on demand. It gets what it shares with the rest of the package
 * as arguments, because a bundler would move shared imports into further files, which every page would download.
 */
export { RoomTable } from './room-table.ts';
export { reduceRoom } from './room-view.ts';
