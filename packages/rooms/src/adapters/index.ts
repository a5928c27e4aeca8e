export type * from '../client/storage/storage.ts';
export { decodeValue, encodeKey, encodeValue } from './encoding.ts';
export { sqliteStorage } from './sqlite-storage.ts';
export type { SqliteConnection } from './sqlite-storage.ts';
