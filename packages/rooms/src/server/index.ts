export * from '../index-store/index.ts';
export type * from './api.ts';
