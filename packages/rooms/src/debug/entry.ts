/** The module `odradek/debug`, for Node and for pages. */
export type { DebugLog } from '../client/api.ts';
export { debugLog } from './debug-log.ts';
export type { DebugOptions } from './debug-log.ts';
