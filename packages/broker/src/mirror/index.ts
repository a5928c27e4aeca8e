/**
 * The entry point for mirroring, which copies topics from another cluster to this one. Programs that do not use
 * mirroring do not load this module.
 */
export { Mirror, type MirrorOptions } from './mirror.ts';
export type * from './mirror-source.ts';
export type { TopicSelection } from './selection.ts';
export type * from './snapshot.ts';
