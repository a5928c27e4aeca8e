export * from './actors.ts';
export * from './digest.ts';
export { withoutHidden } from './hidden-fields.ts';
export * from './keys.ts';
export * from './patch.ts';
export * from './room-record.ts';
export { partitionOfRoom } from './partition.ts';
export * from './updates.ts';
