export * from './partition-index.ts';
