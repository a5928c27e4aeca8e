export * from './open-index-store.ts';
export * from './partition-index.ts';
